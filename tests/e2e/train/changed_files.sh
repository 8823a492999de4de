#!/usr/bin/env bash
# Files change between two commands: a side table, a training file, a log's columns and a version.
. "${TOP:?}/tests/e2e/lib.sh"

cat >m.yaml <<'YAML'
version: 2
data: {train: log.csv}
features: [{names: [user, item]}]
tasks: {click: {label: click}, like: {label: like}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 128}
cluster: {threads: 1}
YAML
train() { # SENTENCE RUN KEY=VALUE...
    local sentence=$1 dir=$2
    shift 2
    expect_exit 0 "$sentence" "$MTPS" train -c m.yaml --run-dir "$dir" "${@/#/--set=}"
}
said() { same "  says $1 times: $2" "$1" "$(grep -c "$2" "$err")"; }

rows 1 1000 >log.csv
folds() { echo user,fold && seq 0 210 | awk -v n="$1" '{ print "u" $1 "," int($1 / n) % 2 }'; }
folds 1 >users.csv
split=('data.joins=[{files: users.csv, key: user}]' 'data.train.where=fold == 0' 'data.eval={files: log.csv, where: fold == 1}')
train "a split by a side table" first "${split[@]}"
said 0 'have learnt'
folds 2 >users.csv
train "a hot start after the table has changed" second "${split[@]}" hot_start.from=first hot_start.relearn=true
said 1 'may have learnt'

train "a run with a counter" counted 'data.counters=[{name: shown, of: user, time: 1700000000 + day}]' \
    'features=[{name: shown, kind: dense}]'
expect_exit 0 "its export" "$MTPS" export counted -o first-export --with-counters
rows 1 1200 >log.csv
expect_exit 0 "an export after its file has grown" "$MTPS" export counted -o grown --with-counters
said 0 'may lack'
rows 2001 3000 >log.csv
expect_exit 0 "an export after its file was replaced" "$MTPS" export counted -o replaced --with-counters
said 0 'may lack'
expect_exit 0 "an export of an earlier time" "$MTPS" export counted -o earlier --with-counters --counters-before 1700000007
said 1 'may lack the rows of 1 of 1'
rm log.csv
expect_exit 0 "an export without the file" "$MTPS" export counted -o gone --with-counters
same_bytes "  has the checkpoint's counts" first-export/*/model.mtps gone/*/model.mtps
rows 2001 3000 >log.csv

mkdir feed
rows 1 1000 | cut -d, -f1-6 >feed/a.csv
rows 1001 2000 >feed/b.csv
job=('follow={enabled: true, stop_when_idle: 0, complete: rename, publish: versions}' data.train=feed guard.models=off)
train "a followed log whose oldest file lacks a label" job "${job[@]}"
same "  is learnt whole" 2000 "$(json rows <job/result.json)"
said 0 damaged
"$MTPS" predict -q --bundle versions -i log.csv -o sound.csv
for files in 'parts/*.mtps' '*/model.mtps'; do
    find versions -path "versions/$files" -exec truncate -s -100 {} +
    train "a restart without new rows, after damage to $files" job "${job[@]}"
    expect_exit 0 "  leaves a sound version" "$MTPS" predict -q --bundle versions -i log.csv -o again.csv
    same_bytes "  with the same scores" sound.csv again.csv
done
finish

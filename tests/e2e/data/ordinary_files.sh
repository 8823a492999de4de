#!/usr/bin/env bash
# Every source gives the result of the clean file, however a spreadsheet has saved it.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"

mkdir clean
rows 1 200 | cut -d, -f1-3,6 >clean/first.csv
rows 201 400 | cut -d, -f1-3,6 >clean/second.csv
rows 401 500 | cut -d, -f1-3,6 >clean/valid.csv
rows 501 600 | cut -d, -f1-3,6 >clean/test.csv
{ echo item,shelf && seq 0 82 | awk '{ print "i" $1 ",s" $1 % 5 }'; } >clean/items.csv
{ echo user,at && seq 0 3 210 | awk '{ print "u" $1 "," ($1 ? 2 : 0) }'; } >clean/likes.csv
cut -d, -f2,3 clean/test.csv >clean/score.csv
printf 'user,day\nu1,3\nu2,3\n' >clean/users.csv
cat >clean/rank.yaml <<'YAML'
version: 2
data:
  train: [first.csv, second.csv]
  valid: {files: valid.csv}
  eval: test.csv
  time: day + 0
  joins:
    - {files: items.csv, key: item}
    - {files: likes.csv, key: user, events: {time: at + 0, wait: 5, flag: liked}}
features: [{names: [user, item, shelf]}]
tables: {default: {optimizer: adagrad}} # lr's default rate counts a pattern as many features
tasks: {click: {label: click}, like: {label: liked}}
model: {type: lr}
train: {batch_size: 64, lanes: 1}
cluster: {threads: 1}
YAML
cat >clean/follow.yaml <<'YAML'
version: 2
data: {train: log, joins: [{files: items.csv, key: item}]}
features: [{names: [user, item, shelf]}]
tasks: {click: {label: click}}
model: {type: lr}
train: {batch_size: 64, lanes: 1}
cluster: {threads: 1}
guard: {passes: "off", models: "off"}
follow: {complete: rename, stop_when_idle: 0}
YAML
cat >retrieve.yaml <<'YAML'
version: 2
data: {train: clean/first.csv, user: user}
features: [{names: [user, item]}]
tasks: {next: {retrieve: {item: item}}}
train: {epochs: 1}
cluster: {threads: 1}
YAML
expect_exit 0 "a model that recommends" "$MTPS" train retrieve.yaml --run-dir retrieve

semicolons() { tr , ';'; }
tabs() { tr , '\t'; }
capitals() { awk 'NR == 1 { $0 = toupper($0) } 1'; }
title() { echo 'Report of May, by day' && echo && cat; }
padded_title() { awk 'NR == 1 { pad = $0; gsub(/[^,]/, "", pad); print "Report" pad } 1'; }
spreadsheet() { echo 'sep=;' && capitals | sed 's/[^,]*/"&"/g; s/$/\r/' | semicolons; }

results() { # FOLDER: leaves one file there for each kind of source
    (
        cd "$1" && mkdir log && cp first.csv second.csv log || exit
        "$MTPS" train rank.yaml --run-dir rank
        digest rank >log_and_tables
        for part in valid eval; do
            "$MTPS" eval rank --on $part --json | grep -oE '"(auc|logloss)": ?[0-9.]+' >$part
        done
        "$MTPS" predict rank score.csv -o predicted
        "$MTPS" recommend ../retrieve -i users.csv -o recommended
        "$MTPS" train follow.yaml --follow --run-dir job
        "$MTPS" predict job ../clean/score.csv -o followed
    ) >"$1.log" 2>&1 || cat "$1.log"
}
results clean
kinds=(log_and_tables valid eval predicted recommended followed)
for kind in "${kinds[@]}"; do check "the clean files give $kind" test -s "clean/$kind"; done
for variant in semicolons tabs capitals title padded_title spreadsheet; do
    mkdir $variant
    cp clean/*.yaml $variant
    for file in clean/*.csv; do $variant <"$file" >"$variant/${file#*/}"; done
    results $variant
    for kind in "${kinds[@]}"; do
        same_bytes "$variant: $kind" "clean/$kind" "$variant/$kind"
    done
done

cd clean || exit
train=("$MTPS" train rank.yaml --fresh --run-dir other)
expect_exit 0 "the files of one log differ" "${train[@]}" --set 'data.train=[../capitals/first.csv, ../tabs/second.csv]'
same "  and give the same model" "$(digest rank)" "$(digest other)"
awk -F, 'NR > 1 { printf "{\"item\":\"%s\",\"shelf\":\"%s\"}\n", $1, $2 }' items.csv >items.jsonl
expect_exit 0 "JSON Lines are known by their name" "${train[@]}" --set data.joins.0.files=items.jsonl
same "  and give the same model" "$(digest rank)" "$(digest other)"
sed '1s/$/,Shelf/; 2,$s/$/,x/' first.csv >both.csv
expect_exit 0 "the log has Shelf, and a side table shelf" "${train[@]}" --set 'data.train=[both.csv, second.csv]'
same "  which stay two columns" "$(digest rank)" "$(digest other)"
expect_exit 0 "a group of features in capitals" "${train[@]}" --set data.train.files='[../capitals/first.csv, second.csv]' \
    --set 'features=[{names: ["us*", item, shelf]}]'
same "  gives the same model" "$(digest rank)" "$(digest other)"
printf 'user,item,Click\nu1,i1,1\n' >kept.csv
expect_exit 0 "a model without side tables" "${train[@]}" --set data.joins= --set tasks.like= --set 'features=[{name: user}]'
expect_exit 0 "  is exported" "$MTPS" export other -o other-bundle
for model in other other-bundle; do
    same "  $model keeps a column as the file spells it" "Click 1" "$("$MTPS" predict -q $model kept.csv --keep Click | cut -d, -f1 | xargs)"
done

refused() { # SENTENCE CAUSE SETTING...
    local sets=()
    for setting in "${@:3}"; do sets+=(--set "$setting"); done
    expect_exit '64|65' "$1" "${train[@]}" "${sets[@]}"
    check "  with its cause" grep -qE "$2" "$err"
}
refused "a written delimiter is obeyed" "separated by ';'" data.train=../semicolons/first.csv 'data.delimiter=","'
refused "also in a later file" "separated by ';'" 'data.train={files: [../capitals/first.csv, ../semicolons/second.csv], delimiter: ","}'
refused "and in a side table" "separated by tabs" data.joins.0.files=../tabs/items.csv 'data.joins.0.delimiter=","'
refused "so is format: tsv" "separated by ','" data.joins.0.format=tsv
{ echo one && echo two && cat items.csv; } >two_titles.csv
refused "so is skip_lines" "set skip_lines: 2" data.joins.0.files=two_titles.csv data.joins.0.skip_lines=1
tail -n +2 ../tabs/first.csv >bare.csv
refused "a file without a header" 'separates them, set .delimiter' 'data.train={files: bare.csv, columns: [day, user, item, click]}'
{ sed -n 2,4p first.csv && cat first.csv; } >late.csv
refused "rows above a header are no titles" "has the columns 1, " data.train=late.csv
sed '1s/click/Click,CLICK/; 2,$s/$/,0/' first.csv >twice.csv
refused "two names that differ only in capitals" "Click, CLICK" data.train=twice.csv
sed '1s/click/clack/' ../semicolons/first.csv >lacking.csv
refused "a column that is really missing" "hint: did you mean the column .clack" data.train=lacking.csv

expect_exit 0 "a dry run" "$MTPS" train rank.yaml --run-dir dry --dry-run
same "  shows the rows before the training" "rows train" "$(grep -oE '^(rows|train|cluster)\.' "$out" | tr -d . | sed s/cluster/train/ | uniq | paste -sd' ')"
finish

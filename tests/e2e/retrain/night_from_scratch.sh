#!/usr/bin/env bash
# A hot night that would overfit on repeated rows is trained from scratch, unless that would lose something.
# Lost labels and a cut side table stop a night, and a retired column or a shorter list of offers does not.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
unset MTPS_VERBOSE

day() { # NUMBER: only the video decides, and a second epoch memorises the other ids
    awk -v d="$1" 'BEGIN { srand(d); print "time,request,video,click,tab"
        for (n = 0; n < 3000; n++) { v = int(rand() * 20)
            printf "%d,r%d,v%d,%d,t%d\n", 1700006400 + 86400 * (d + n / 3000), 3000 * d + n, v, rand() < 0.1 + v / 25, n % 3 } }'
}
cat >job.yaml <<'YAML'
version: 2
cluster: {threads: 1}
data: {train: log, time: time}
features:
  - {names: [request, video]}
  - {name: a, expr: "time % 3001", kind: id}
  - {name: b, expr: "time % 4001", kind: id}
  - {name: c, expr: "time % 5003", kind: id}
tables: {default: {optimizer: {adam: {lr: 0.05}}}}
tasks: {click: {label: click, present: true}} # so a day without clicks is learnt
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 64, lanes: 2, optimizer: {adam: {lr: 0.02}}, schedule: {decay: {cosine: {}}}}
YAML
night=("$MTPS" retrain -q job.yaml --hot --test test.csv --publish served --runs runs)
restore() { rm -rf runs served log && cp -a saved/* .; }
runs_are() { same "$1" "run-$2 run-$3" "$(readlink runs/served runs/current | xargs)"; } # WHAT SERVED CURRENT
starts_from() { same "$1" "$2" "$("$MTPS" config get runs/current/config.yaml hot_start.from | xargs)"; }
skips() { check "$1" grep -qF "\"rows.skipped\": {\"value\": $2," runs/current/decisions.json; }
scores() { "$MTPS" predict -q served -i test.csv -o - 2>/dev/null | checksum; }
set_clicks() { day "$1" | awk -F, -v OFS=, "NR > 1 { \$4 = $2 } 1"; }

mkdir log saved
day 1 | sed -n 1,200p >log/1.csv && day 2 >log/2.csv && day 3 >log/3.csv && day 4 >test.csv
expect_exit 0 "the first night" "${night[@]}"
run "$MTPS" forget runs/served --id request=r6001
mv test.csv log/4.csv && day 5 >test.csv
cp -a runs served log test.csv saved

set_clicks 4 0 >log/4.csv
expect_exit 1 "a broken day" "${night[@]}"
runs_are "  costs no second training" 1 2
set_clicks 5 0 >test.csv
expect_error 65 'task click has 0% positive labels' "  and does not pass if the test is broken too" "${night[@]}"

day 5 >test.csv
for batch in 58 60 62 62; do expect_exit 1 "  is refused with a batch of $batch" "${night[@]}" --set train.batch_size=$batch; done
runs_are "  of which only the fourth run is repeated from scratch" 1 6
starts_from "  without a hot start" null

# An added feature learns the old rows from scratch, or not at all.
sed -i 's/video]/video, tab]/' job.yaml
restore && rm log/1.csv
expect_exit 0 "a feature is added after a small old file was deleted" "${night[@]}"
starts_from "  which keeps what only the model knows" runs/run-1
skips "  and repeats no row" 6000
whole=$(scores)
restore && rm log/1.csv
expect_exit 75 "  stops on three ranks" ranks 3 "${night[@]}" --servers 1 --until 5
run "${night[@]}"
same "  and resumes to the same scores" "$whole" "$(scores)"
restore && rm log/1.csv
run "${night[@]}" --set data.train=log/4.csv
skips "  learns the whole new day if only that is named" 0
restore && rm log/[14].csv
run "${night[@]}"
skips "  and learns all rows if none is new" 0
for kind in concat:3000 norm:0; do
    blocks=("${night[@]}" --force --set "model={type: blocks, output: [out], blocks: [{name: all, concat: ['*']},
        {name: x, ${kind%:*}: {}}, {name: out, mlp: {layers: [4], out: 1}, for: tasks}]}")
    restore && rm -r runs served
    run "${blocks[@]}" --set 'features=[video]' --set 'data.train=[log/1.csv, log/2.csv]'
    expect_exit 0 "a feature joins a ${kind%:*}" "${blocks[@]}" --set 'features=[video, tab]' --set 'data.train=[log/2.csv, log/3.csv]'
    skips "  and ${kind#*:} rows are skipped" "${kind#*:}"
done
restore && rm log/1.csv
expect_exit 0 "another change of the model is published" "${night[@]}" --set "tables.default.init={normal: 0.011}"
skips "  and repeats no row either" 6000
restore && sed -i 100,199d log/2.csv
run "${night[@]}"
starts_from "  as it does if a few later rows are gone" runs/run-1
restore && sed -i 127,251d log/2.csv
run "${night[@]}"
starts_from "  or a whole hour" runs/run-1
restore && sed -i '100,199s/,0,t/,1,t/' log/2.csv
run "${night[@]}"
starts_from "  but not if they are corrected" null
restore && sed -i '100,199s/,0,t/,1,t/' log/2.csv
run "${night[@]}" --force --set hot_start.relearn=true
run "${night[@]}" --set "tables.default.init={normal: 0.011}"
starts_from "  nor if a hot start has learnt the corrections" null
restore
run "${night[@]}" --set 'tables.video.optimizer={adam: {lr: 0}}'
starts_from "a frozen table needs the hot start" runs/run-1
restore && day 5 | sed -n 1p >test.csv
expect_exit 65 "a training from scratch has an empty test" "${night[@]}"
day 5 >log/5.csv && day 6 >test.csv
run "${night[@]}"
starts_from "  so the next night has another" null
restore
expect_exit 1 "a key under hot_start" "${night[@]}" --set hot_start.relearn=true
starts_from "  is obeyed" runs/run-1

restore
expect_exit 75 "a night with repeats and sound files stops" ranks 3 "${night[@]}" --servers 1 --until 5
check "  and has said how it trains" grep -q 'trained from scratch' "$err"
expect_exit 0 "  and goes on" "${night[@]/#-q/-v}"
runs_are "  in the same run" 2 2
check "  from its checkpoint" grep -q 'resumed from .* at step 5' "$err"
starts_from "  which has no hot start" null
printf 'id\nr6001\nr6002\n' >ids.csv
same "  without the erased id" r6002 "$("$MTPS" ckpt dump runs/served --table request --ids ids.csv 2>/dev/null | grep -o '^r6...')"
expect_exit 0 "  and the same command again" "${night[@]}" --json
same "  finds nothing new" unchanged "$(json outcome <"$out")"
mv test.csv log/5.csv && day 6 >test.csv
expect_exit 0 "  and the next night" "${night[@]}"
starts_from "  starts from that run" runs/run-2

sed -i 's/, tab]/]/' job.yaml
mv test.csv log/6.csv && day 7 | cut -d, -f1-4 >test.csv
expect_exit 0 "a column leaves the log and the model" "${night[@]}"

second=(--set 'model={type: share_bottom, bottom: {layers: [8]}, towers: {layers: [2]}}' --set 'tasks.tap={label: tap}' --runs two --publish two-served)
mkdir taps && for d in 1 2; do day $d | sed '1s/$/,tap/; 2,$s/$/,0/; 2~3s/0$/1/' >taps/$d.csv; done
day 3 | sed '1s/$/,tap/; 2,$s/$/,/' >untapped.csv
second+=(--set data.train=taps --test untapped.csv)
expect_exit 0 "a model with a second task" "${night[@]:0:5}" "${second[@]}"
cp -a two two-served saved
for lack in weight labels; do
    rm -r two two-served && cp -a saved/two* .
    weight=$([[ $lack == weight ]] && echo 0 || echo 1)
    [[ $lack == labels ]] && sed -i '2,$s/,.$/,/' taps/*
    run "${night[@]:0:5}" "${second[@]}" --set seed=5 --set "tasks.tap.weight=$weight"
    same "  is not trained from scratch without its $lack" two/run-1 \
        "$("$MTPS" config get two/current/config.yaml hot_start.from | xargs)"
done

videos() { echo video,topic && seq "$@" | awk '{ print "v" $1 ",t" $1 % 3 }'; } # FIRST LAST
sed -i 's/time: time}/time: time, joins: [{files: videos.csv, key: video}]}/; s/video]/video, topic]/' job.yaml
rm -r runs served log/[1-5].csv && videos 0 39 >videos.csv
expect_exit 0 "a model with a side table" "${night[@]}"
mv test.csv log/7.csv && day 8 >test.csv && videos 0 15 >videos.csv
expect_error 65 'videos.csv: .* may be cut off' "  is not published with a cut one" "${night[@]}"
expect_error 65 'may be cut off' "  also at a second attempt" "${night[@]}" --set guard.tolerance=0.5
rm -r saved/* && cp -a runs served log test.csv saved
mv test.csv log/8.csv && day 9 >test.csv
expect_exit 0 "  unless it stays so for another day" "${night[@]}" --set guard.tolerance=0.5
restore && videos 0 19 >videos.csv
expect_exit 0 "  but without the videos that nobody watches" "${night[@]}" --set guard.tolerance=0.5

sed -i 's/request, //; /name: [abc],/d' job.yaml
tables() { # VIDEOS...: a chain of nights whose table has so many of the 20 videos; prints their exit codes and messages
    local d=0 n
    rm -rf runs served log/*
    for n; do
        day $((++d)) >log/$d.csv && day $((d + 1)) >test.csv && videos 1 "$n" >videos.csv
        "${night[@]}" --set guard.tolerance=0.5 >"$out" 2>"$err"
        echo "$?:$(grep -c 'may be cut off' "$err")"
    done | xargs
}
same "a table that has matched a steady minority loses one night" "0:0 0:0 65:1 0:0" "$(tables 9 9 4 4)"
same "  as does one that has mostly matched over half" "0:0 0:0 65:1" "$(tables 13 16 7)"
same "a list of offers is published, with a warning only after it has matched most rows" "0:0 0:0 0:1 0:0" "$(tables 6 14 8 0)"

# All views stay, but the event log of likes loses its first day. Other initial values are a changed model.
sed -i 's/{files: videos.csv, key: video}/{files: likes, key: request, events: {wait: 10 min, flag: liked}}/; s/, topic]/]/' job.yaml
rm -r runs served && mkdir likes
for d in 1 2 3 4 5; do day $d | awk -F, 'NR == 1 || $4 && NR % 2' | cut -d, -f1,2 >likes/$d.csv; done
liked=("${night[@]}" --set 'model={type: lr}' --set 'tasks.like={label: liked}' --set guard.tolerance=0.5)
expect_exit 0 "a task with labels from an event log" "${liked[@]}"
mv likes/1.csv expired.csv
for run in 1 2; do
    expect_exit 0 "  changes its model after likes have expired" "${liked[@]}" --set "tables.default.init={normal: 0.01$run}"
    check "  says so" grep -q '25% of the labels that task like has learnt are gone' "$err"
    starts_from "  and keeps them" runs/run-$run
    skips "  without learning the zeros before the log's new start" 12000
done
cp test.csv log/5.csv && day 6 >test.csv
liked+=(--set 'features=[{name: tab, dim: 2}, video]')
expect_exit 0 "  gains a feature, before the others and with a table of its own" "${liked[@]}" --set "tables.default.init={normal: 0.012}"
skips "  and learns only the new day" 12000
cp expired.csv likes/1.csv
run "${liked[@]}"
starts_from "  until they are restored" null

rm -r runs served likes/1.csv && mv log/5.csv test.csv
counted=("${night[@]}" --set 'data.counters=[{name: rate, of: video, mean: liked}]' --set 'features=[video, {name: rate, kind: dense}]')
expect_exit 0 "only a counter reads the likes, which begin late" "${counted[@]}"
for d in 5 6 7; do set_clicks $d 0 >log/$d.csv; done && day 8 >test.csv
expect_exit 1 "  and a night is refused" "${counted[@]}" --set "tables.default.init={normal: 0.011}"
run "${counted[@]}" --set "tables.default.init={normal: 0.012}"
starts_from "  so the next one is repeated from scratch" null

# Without times, the place of a row in the log is all that its labels are counted by.
cat >job.yaml <<'YAML'
version: 2
cluster: {threads: 1}
data: {train: log}
features: [request, video]
tasks: {click: {label: click}, like: {label: like}}
model: {type: lr}
guard: {tolerance: 0.5}
YAML
with_likes() { day "$1" | awk -v known="$2" '{ print $0 "," (NR == 1 ? "like" : known ? NR % 2 : "") }'; }
rm -r runs served log/* saved/*
with_likes 1 1 >log/7.csv && with_likes 2 1 >log/8.csv && with_likes 4 1 >test.csv
expect_exit 0 "a log without times" "${night[@]}"
cp -a runs served log saved
with_likes 3 0 >log/10.csv
run "${night[@]}" --set "tables.default.init={normal: 0.011}"
starts_from "  loses no likes when a new file sorts first" null
restore && with_likes 1 0 >log/7.csv && with_likes 3 1 >log/9.csv
run "${night[@]}" --set "tables.default.init={normal: 0.011}"
starts_from "  but does when an old file lacks them" runs/run-1
finish

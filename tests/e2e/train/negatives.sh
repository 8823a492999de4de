#!/usr/bin/env bash
# data.negatives: which rows are kept, what they weigh, and which rows are left alone.
. "${TOP:?}/tests/e2e/lib.sh"

# rare FIRST LAST: about 3 % of the rows are clicks, and a third of those are buys. Every row has
# a watch time.
rare() {
    awk -v first="$1" -v last="$2" 'function uniform() { return (x = x * 48271 % 2147483647) / 2147483647 }
    BEGIN {
        print "row,item,click,buy,watch"
        x = first * 7919 + 1
        for (i = first; i <= last; i++) {
            item = int(uniform() * 20); click = uniform() < 0.003 * (item + 1)
            printf "%d,%d,%d,%d,%.2f\n", i, item, click, click && uniform() < 1 / 3, 1 + 8 * click + uniform()
        }
    }'
}
rare 1 60000 >train.csv
rare 60001 120000 >eval.csv
cat >job.yaml <<'YAML'
version: 2
data: {train: train.csv, eval: eval.csv, negatives: {keep: 10%}}
features: [{name: item}]
tasks: {click: {label: click}, buy: {label: buy}, watch: {label: watch, loss: mse}}
model: {type: esmm, funnel: [click, buy], towers: {layers: [8]}}
train: {batch_size: 256, lanes: 2, epochs: 4, optimizer: {adam: {lr: 0.01}}, schedule: {decay: {cosine: {}}}}
cluster: {threads: 1}
YAML
train=("$MTPS" train -c job.yaml)
trained_rows() { grep -oE '[0-9]+ rows to train on' "$err" | cut -d' ' -f1; }
near() { awk -v a="$1" -v b="$2" -v share="$3" 'BEGIN { exit !(a != "" && a > b * (1 - share) && a < b * (1 + share)) }'; }
column_sum() { awk -F, -v c="$2" 'NR > 1 { s += $c } END { print s }' "$1"; }
metric() { sed "s/.*\"$1\":{\"click\"//" | json "$2"; } # SECTION NAME: of the task click, in JSON on stdin

# Without the weights, the ratios below would be near 8.

# ---- keep

expect_exit 0 "a tenth of the negatives" "${train[@]}" --run-dir tenth --json
clicks=$(column_sum train.csv 3)
check "  leaves all clicks and a tenth of the other rows" near "$(trained_rows)" $((clicks + (60000 - clicks) / 10)) 0.03
same "  evaluates on all rows" "$(metric eval rows <"$out")" 60000
reported=$(metric eval pcoc <"$out")
"$MTPS" predict -q --ckpt tenth -i eval.csv >scores.csv
for task in click:1:3 buy:2:4 watch:3:5; do
    IFS=: read -r name score label <<<"$task"
    check "  predicts as much $name as the full log has" near "$(column_sum scores.csv "$score")" "$(column_sum eval.csv "$label")" 0.2
done
check "  reports the ratio of unweighted sums" near "$reported" \
    "$(awk "BEGIN { print $(column_sum scores.csv 1) / $(column_sum eval.csv 3) }")" 0.001
expect_exit 0 "two workers" ranks 3 "${train[@]}" --run-dir ranks --servers 1 --set data.cache=other
same "  keep the same rows" "$(digest ranks)" "$(digest tenth)"
short=("${train[@]}" --set train.max_steps=1 --set data.eval=)
expect_exit 0 "the sample again" "${short[@]}" --run-dir again
rows=$(trained_rows)
expect_exit 0 "another seed" "${short[@]}" --run-dir seed --set seed=5
check "  keeps other rows" test "$(trained_rows)" != "$rows"
expect_exit 0 "only buys count as positive" "${short[@]}" --run-dir buys --set 'data.negatives.tasks=[buy]'
buys=$(column_sum train.csv 4)
check "  so clicks are sampled too" near "$(trained_rows)" $((buys + (60000 - buys) / 10)) 0.03
expect_exit 0 "validation rows" "${train[@]}" --run-dir valid --set train.epochs=1 --set 'data.valid.where=row > 50000'
same "  are not sampled" "$(grep '"valid"' valid/metrics.jsonl | tail -n 1 | sed 's/.*"click"://' | json rows)" 10000
expect_exit 0 "one pass" "${train[@]}" --run-dir pass --set data.one_pass=true --set train.epochs=1 --set train.batch_size=64 --json
check "  is calibrated too" near "$(metric eval pcoc <"$out")" 1 0.2
expect_error 78 'data.negatives.keep' "a run does not resume with another share" \
    "${train[@]}" --run-dir tenth --set data.negatives.keep=0.2

# ---- sampled: the same as weights written into the file

awk -F, 'NR == 1 { print $0 ",w" } NR > 1 && ($3 || $1 % 8 == 0) { print $0 "," ($3 ? 1 : 8) }' train.csv >sampled.csv
sampled=("${train[@]}" --set data.train=sampled.csv --set data.negatives.keep=1 --set 'data.valid.where=row > 50000' --json)
expect_exit 0 "a file that was sampled already" "${sampled[@]}" --set data.negatives.sampled=0.125 --run-dir told
told=$(metric eval pcoc <"$out")
check "  gives calibrated scores" near "$told" 1 0.2
expect_exit 0 "its weights as a column that the evaluation file lacks" "${sampled[@]}" --run-dir column \
    --set tasks.click.row_weight=w --set tasks.buy.row_weight=w --set tasks.watch.row_weight=w
same "  give the same model" "$(digest column)" "$(digest told)"
same "  and the same unweighted evaluation" "$(metric eval pcoc <"$out")" "$told"
check "  with a note" grep -q "data.eval has no column 'w'" "$err"
last_validation() { grep '"valid"' "$1/metrics.jsonl" | tail -n 1 | sed 's/.*"click"://' | json pcoc; }
same "  validation rows of the sampled file are weighted in both" "$(last_validation told)" "$(last_validation column)"
expect_exit 0 "mtps eval" "$MTPS" eval column --json
same "  does without the column too" "$(sed 's/.*"click"://' "$out" | json pcoc)" "$told"
own=("$MTPS" eval told --json --set)
expect_exit 0 "the sampled file under another name" "${own[@]}" data.eval=./sampled.csv
check "  is weighted too" near "$(sed 's/.*"click"://' "$out" | json pcoc)" 1 0.2
expect_error 64 '1 of its 2 files are training files' "sampled and complete files together" \
    "${own[@]}" 'data.eval=[sampled.csv, eval.csv]'
expect_error 64 "'w'|\"w\"" "training needs the column" "${short[@]}" --run-dir lacking --set tasks.click.row_weight=w

# ---- a hot start whose tasks change which rows count as sampled

alarms() { # RUN KEY=VALUE...
    local dir=$1
    shift
    "${sampled[@]}" --set data.negatives.sampled=0.125 --set hot_start.from=told --set train.max_steps=1 \
        --run-dir "$dir" "${@/#/--set=}" >"$out" 2>"$err" && grep -c ' W .*data.negatives.tasks' "$err"
}
same "the same tasks get no warning" 0 "$(alarms unchanged)"
same "a new binary task gets one" 1 "$(alarms added 'tasks.long.label=watch > 1.5')"
check "  that names the old tasks" grep -qF '[click, buy]' "$err"
same "  unless they are listed" 0 "$(alarms listed 'tasks.long.label=watch > 1.5' 'data.negatives.tasks=[click, buy]')"
same "another label gets one" 1 "$(alarms relabelled 'tasks.click.label=watch > 1.5')"

# ---- a followed log

mkdir logs
rare 1 9000 >logs/a.csv
rare 9001 18000 >logs/b.csv
follow=("${train[@]}" --set data.train=logs --set data.eval= --set train.epochs=1 --set train.schedule=
    --set follow.complete=rename --set follow.stop_when_idle=0)
followed_rows() { cat "$1"/journal/*.jsonl | grep '"kind":"pass"' | grep -oE '"pass":[0-9]+,"rows":[0-9]+' | awk -F: '{ s += $3 } END { print s }'; }
expect_exit 0 "a followed log" "${follow[@]}" --follow --run-dir followed
clicks=$(($(column_sum logs/a.csv 3) + $(column_sum logs/b.csv 3)))
check "  is sampled" near "$(followed_rows followed)" $((clicks + (18000 - clicks) / 10)) 0.06
expect_exit 0 "smaller passes" "${follow[@]}" --follow --run-dir smaller --set follow.pass_rows=2500
same "  keep the same rows" "$(followed_rows smaller)" "$(followed_rows followed)"
rm -r smaller/passes
expect_exit 0 "a replay from the raw files" "${follow[@]}" --replay smaller --run-dir replayed --set follow.pass_rows=2500
same "  gives the same model" "$(digest replayed)" "$(digest smaller)"

# ---- mistakes

expect_error 64 'data.negatives.keep' "a share of 0" "${short[@]}" --set data.negatives.keep=0
expect_error 64 "no task 'clik'" "an unknown task" "${short[@]}" --set 'data.negatives.tasks=[clik]'
expect_error 64 'needs a task with the loss bce' "no binary task" "${short[@]}" --set model.type=lr --set model.funnel= \
    --set tasks.click.loss=mse --set tasks.buy.loss=mse
finish

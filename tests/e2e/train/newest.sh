#!/usr/bin/env bash
# newest() splits any log by time, and a fixed limit that a log has outgrown gets a warning.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"

day() { # DAY: 1,000 rows, newest first, in lists of 8 that do not end with the tenth
    awk -v d="$1" 'BEGIN { srand(d); print "ts,date,list,user,item,click"
        for (n = 999; n >= 0; n--) { i = int(rand() * 30)
            printf "%d,2023-11-%d,%d-%d,u%d,i%d,%d\n", 1700000000 + 86400 * d + n, 10 + d, d, (n + 3) / 8, rand() * 200, i, rand() < i / 40 } }'
}
mkdir log
for d in 1 2; do day $d >log/$d.csv; done
cat >m.yaml <<'YAML'
version: 2
cluster: {threads: 1}
data:
  train: {files: log, where: "not newest(ts, 0.1)"}
  eval: {files: log, where: "newest(ts, 0.1)"}
  valid: {where: "newest(ts, 0.25)"}
features: [{names: [user, item]}]
tasks: {click: {label: click}}
model: {type: lr}
train: {batch_size: 100, lanes: 2}
YAML
train() { "$MTPS" train m.yaml --run-dir "$@"; }
rows_of() { "$MTPS" eval -q "$@" | awk '$1 == "click" { print $NF }'; }
tested() { awk '$1 == "click" { print $NF }' "$out"; }
held=(--set data.eval=null --set data.train.where=null)

expect_exit 0 "a split by newest()" train a
same "  tests on a tenth, and validates on a quarter of the rest" "200 450 1350" \
    "$(tested) $(rows_of a --on valid) $(rows_of a --on train)"
limit=$((1700000000 + 2 * 86400 + 800))
fixed=(--set "data.train.where=ts < $limit" --set "data.eval.where=ts >= $limit" --set "data.valid.where=ts >= $limit - 450")
expect_exit 0 "the same limits by hand" train hand "${fixed[@]}"
same "  get no warning" 0 "$(grep -c 'newest file' "$err")"
for name in a hand; do run "$MTPS" predict $name -o $name.csv; done
same_bytes "  and give the same scores" a.csv hand.csv
own=(--set 'data.valid={files: log/2.csv, where: "newest(ts, 0.25)"}')
expect_exit 75 "validation files of their own" train own "${own[@]}" --until 5
expect_exit 0 "  resume" train own "${own[@]}"
same "  and take their limit from the training files" 500 "$(rows_of own --on valid)"
expect_exit 0 "test files of their own, by a column that nothing else reads" train other --set data.valid=null \
    --set data.train.where=null --set data.eval.files=log/2.csv
same "  take their limit from there too" 200 "$(tested)"
expect_exit 75 "a run is paused" train b --until 5
expect_exit 0 "  and resumes on ranks" ranks 3 "$MTPS" train m.yaml --run-dir b --set data.cache=other
same "  to the same bits" "$(digest a)" "$(digest b)"
run "$MTPS" export a -o bundle
same "a bundle has the run's test rows" 200 "$(rows_of bundle)"
expect_exit 0 "one pass" train pass --set data.one_pass=true
same "  has them too" 200 "$(tested)"
run train lists "${held[@]}" --set 'data.holdout=newest(ts, 0.1, list)'
same "a list on the limit stays whole" 195 "$(tested)"
run train long "${held[@]}" --set 'data.holdout=newest(ts, 0.1, item)'
same "but lists that all span the log are divided" 200 "$(tested)"
run train part "${held[@]}" --set 'data.holdout=newest(ts, 0.1)' --set 'data.train.where=date == "2023-11-11"'
same "the share is of the rows that the filter leaves" 100 "$(tested)"
run train one "${held[@]}" --set 'data.holdout=newest(date, 0.1)' --set 'data.valid.where=newest(date, 0.1)' --set data.train.files=log/1.csv
check "rows of a single date are split by chance" test "$(tested)" -gt 60 -a "$(tested)" -lt 140
expect_error 64 "'10' is not a share" "a percentage" train wrong --set 'data.eval.where=newest(ts, 10)'
expect_error '64|65' 'newest\(\) only splits' "a feature cannot ask for it" train wrong --set 'features=[{name: new, expr: "newest(ts, 0.1)"}]'

added=("${held[@]}" --set data.valid=null --set "tasks.like={label: click, present: ts >= $limit + 80}")
expect_exit 0 "a task with labels only in the newest rows" train added "${added[@]}" --set 'data.holdout=newest(ts, 0.1)'
same "  is tested on half of them" 60 "$(tested)"
run train twice "${added[@]}" --set 'data.holdout=newest(ts, 0.1)' --set hot_start.from=added
same "  a hot start on the same rows warns once" 1 "$(grep -c 'takes no step' "$err")"
check "  and names the key that trains all the same" grep -q 'hot_start.relearn: true' "$err"
expect_exit 0 "if those labels have one date" ranks 3 "$MTPS" train m.yaml --run-dir undivided "${added[@]}" --set 'data.holdout=newest(date, 0.4)'
check "  it is learnt without a test" grep -q 'no held-out metrics' "$err"
expect_exit 0 "so is one whose older labels are all 0" train zeros "${held[@]}" --set data.valid=null \
    --set 'data.holdout=newest(ts, 0.1)' --set "tasks.like.label=click and ts >= $limit"

for d in 3 4; do day $d >log/$d.csv; done
same "a checkpoint keeps its limit when the log grows" 2200 "$(rows_of a)"
expect_error 78 'files have changed' "  and its run names the cause" train a
run train c
same "a new run finds a new limit" 400 "$(tested)"
run train dates "${held[@]}" --set 'data.holdout=newest(date, 0.2)'
same "rows with one date stay together" 1000 "$(tested)"
run train old "${fixed[@]}"
check "a fixed limit now gets a warning" grep -q "data.train.where: .* newest file, log/4.csv" "$err"
finish

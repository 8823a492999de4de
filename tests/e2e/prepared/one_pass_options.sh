#!/usr/bin/env bash
# data.one_pass together with validation, evaluation, side tables, lists, schedules and hot starts.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/prepared/one_pass_lib.sh"
pass_data
validations() { grep -c '"kind":"valid"' "$1/metrics.jsonl"; }
holds() { awk "BEGIN { exit !($1) }"; }

# ---- validation and evaluation
on_any_layout "a fraction of the rows is held out" fraction --set data.valid.fraction=0.2 --set data.eval=later.csv
trained=$(json rows <"$out") auc=$(json auc <"$out")
same "  no row is trained on twice" "$trained" "$(trained_rows fraction | uniq | wc -l)"
check "  the fraction is right" holds "$trained > 15700 && $trained < 16300"
check "  the model has learnt" holds "$auc > 0.8"
same "  it is validated at the end" 1 "$(validations fraction)"
run "$MTPS" eval fraction --json
same "  mtps eval repeats the final evaluation" "$auc" "$(json auc <"$out")"
run "$MTPS" eval fraction --on valid --json
check "  and the validation" holds "($(grep '"kind":"valid"' fraction/metrics.jsonl | json auc) - $(json auc <"$out")) ^ 2 < 1e-20"

on_any_layout "without evaluation rows, and before the end of the pass" brief --set data.valid.fraction=0.2 \
    --set train.max_steps=60
auc=$(json auc <"$out")
run "$MTPS" eval brief --on valid --json
same "  the result has the metrics of the validation rows" "$(json auc <"$out")" "$auc"
run "${train[@]}" --run-dir brief --set data.valid.fraction=0.2 --set train.max_steps=60
check "  which a finished run prints again" grep -qzP "on data.valid:\nclick +auc $(printf %.5f "$auc")" "$out"

expect_exit 0 "users are held out" "${train[@]}" --run-dir by --set 'data.valid={fraction: 0.3, by: user}'
expect_exit 0 "(with prepared data)" "${train[@]}" --run-dir by-prepared --set 'data.valid={fraction: 0.3, by: user}' \
    --set data.one_pass=false
same "  the same ones as with prepared data" "$(trained_rows by | checksum)" "$(trained_rows by-prepared | checksum)"
expect_exit 0 "the last rows are held out" "${train[@]}" --run-dir last --set 'data.valid.where=row > 19000'
trains_once last 'row <= 19000'

# The validation labels are inverted, so that the model only gets worse.
awk -F, -v OFS=, 'NR > 1 { $6 = 1 - $6 } 1' later.csv >inverted.csv
on_any_layout "early stopping on separate files" early --set data.valid.files=inverted.csv --set data.eval=later.csv \
    --set 'train.eval_every=20 steps' --set 'train.early_stop={metric: logloss, patience: 2}'
same "  stops two validations after the best" "true 20 60" \
    "$(json stopped_early <"$out") $(json best_step <"$out") $(json steps <"$out")"
expect_error 66 'absent.csv' "a missing evaluation file is an error" "${train[@]}" --run-dir absent --set data.eval=absent.csv
cut -d, -f1-4,6 later.csv >narrow.csv
expect_error 64 '"price" is not in the data; narrow.csv' "and so is one without a column" \
    "${train[@]}" --run-dir absent --set data.eval=narrow.csv
expect_error 64 'rw' "and a mistake in its filter" \
    "${train[@]}" --run-dir absent --set 'data.eval={files: later.csv, where: rw > 5}'
check "  each before the first step" test -z "$(find absent -name 'step-*')"

# ---- a part of the pass, and schedules
expect_exit 0 "half an epoch" "${train[@]}" --json --run-dir half --set train.epochs=0.5
rows=$(json rows <"$out")
check "  has about half of the rows" holds "$rows > 9000 && $rows < 11000"
same "  and counts them exactly" "$rows" "$(trained_rows half | uniq | wc -l)"
expect_exit 0 "a limit of steps" "${train[@]}" --json --run-dir limited --set train.max_steps=45
same "  is kept" "45 $(trained_rows limited | wc -l)" "$(json steps <"$out") $(json rows <"$out")"
expect_exit 0 "a limit beyond the data" "${train[@]}" --run-dir beyond --set train.max_steps=1000
trains_once beyond

# ---- side tables and lists
seq 0 210 | awk 'BEGIN { print "user,city,seen" } { printf "%d,%d,i%d i%d\n", $1, $1 % 5, $1 % 83, $1 % 7 }' >users.csv
cat >joined.yaml <<'YAML'
include: pass.yaml
data:
  joins:
    - {files: users.csv, key: user}
    - {files: users.csv, key: item, items: {of: seen, name: item, count: n_seen}}
features: [{name: city, key: uint64}, {name: n_seen, kind: dense}]
train: {schedule: {warmup_steps: 5, decay: {cosine: {floor: 0.1}}}}
YAML
train=("$MTPS" train -c joined.yaml)
on_any_layout "side tables, and a cosine schedule" joined
trains_once joined
same "  with each row's city" "$(seq 20000 | awk '{ n[$1 * 7919 % 211 % 5]++ } END { for (c in n) print c "," n[c] }' | sort)" \
    "$("$MTPS" ckpt dump --table city joined | tail -n +2 | cut -d, -f1,2 | sort)"

# Each list has 50 rows, so that passes end in the middle of a list.
awk 'BEGIN { print "user,seen,liked"
    for (u = 0; u < 400; u++) {
        seen = ""
        for (k = 1; k <= 50; k++) seen = seen (k > 1 ? " " : "") u * 50 + k
        printf "%d,%s,%d\n", u, seen, u * 50 + 1
    } }' >lists.csv
cat >lists.yaml <<'YAML'
data:
  train: {files: lists.csv, items: {of: seen, name: row, in: {was_liked: liked}}}
  one_pass: true
  shuffle_window: 1024
features: [{name: row, key: uint64}, {name: user}]
tasks: {click: {label: was_liked}}
model: {type: lr}
train: {batch_size: 128, lanes: 4}
cluster: {threads: 1}
YAML
train=("$MTPS" train -c lists.yaml)
expect_exit 75 "rows from lists stop" "${train[@]}" --run-dir lists --until 70
expect_exit 0 "  and resume" "${train[@]}" --run-dir lists
trains_once lists

# ---- starting from another model
train=("$MTPS" train -c pass.yaml)
log_rows 20001 25000 >next.csv
on_any_layout "a hot start from a finished pass" hot --set hot_start.from=beyond --set data.train=next.csv
same_bytes "  trains on each new row once" <(trained_rows hot) <(seq 25000)
adds=("${train[@]}" --set hot_start.from=hot --set data.train=next.csv --set 'tasks.late={label: click == 0}')
expect_exit 0 "a task is added on learnt rows, and the old one waits for two steps" \
    "${adds[@]}" --run-dir thawed --set hot_start.new_task.only_new=2
check "  with a warning" grep -q "none of the 5000 training rows is new.*frozen for the whole run" "$err"
expect_exit 0 "  or for the whole run" "${adds[@]}" --run-dir frozen --set hot_start.new_task.only_new=40
same "  without one" 0 "$(grep -c overfit "$err")"
cat >pretrained.yaml <<'YAML'
include: pass.yaml
pretrain:
  data: {files: lists.csv, items: {of: seen, name: item, in: {was_liked: liked}}}
  labels: {click: was_liked}
  features: [item]
  epochs: 2
YAML
train=("$MTPS" train -c pretrained.yaml)
on_any_layout "two epochs of pretraining before the pass" pretrained
trains_once pretrained
finish

#!/usr/bin/env bash
# What a file says about its tasks holds: their weights, and which tasks there are.
#
# written_values.tar.gz has two runs of m.yaml that were paused by --until 1. Release 0.7.0 made `weighted`
# with tasks.y.weight=0.5, and release 0.6.0 made `bare` with a further line `like:`.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
unset MTPS_VERBOSE

# The label `amount` has the mean 100 and the variance 400. Only the last tenth of the rows has `young`.
awk 'BEGIN { print "time,id,click,like,amount,young"
    for (n = 0; n < 640; n++) printf "%d,%s,%d,%d,%d,%s\n", 1700000000 + 60 * n, n % 2 ? "a" : "b", n % 3 == 0, n % 5 == 0,
        n % 2 ? 120 : 80, n < 576 ? "" : n % 2 }' >rows.csv
cat >m.yaml <<'YAML'
version: 2
data: {train: {files: [rows.csv]}, shuffle: false}
features: [{name: id}]
model: {type: lr}
tables: {default: {init: zero, optimizer: {sgd: {lr: 0.1}}}}
train: {batch_size: 64, lanes: 2, optimizer: {sgd: {lr: 0.1}}}
cluster: {threads: 1}
tasks:
  click: {label: click}
  y: {label: amount, loss: mse}
YAML
tar -xmf "$TOP/tests/e2e/train/written_values.tar.gz"
train() { # KEY=VALUE...: anew, into `run`
    rm -rf run
    expect_exit 0 "train $*" "$MTPS" train "${file:-m.yaml}" --run-dir run "${@/#/--set=}"
}
near() { check "$1" awk "BEGIN { exit !((($2) / ($3) - 1) ^ 2 < 1e-6) }"; }
score_of_a() { "$MTPS" predict -q "${1:-run}" rows.csv | awk -F, 'NR == 3 { print $NF }'; }
warnings() { grep -cE -e "$1" "$err" || true; }

# ---- weights ----

# Half of a batch has the id a, with an error of 20. One step of SGD so moves its prediction by 2 w, where w is the
# weight of the raw loss. A standardised output moves 400 times as far. With the weight `even`, the amount has the
# gradients of the click, which is 1 in 214 of the 640 rows.
even='sqrt(214*426)/640/(2*400)'
while read -r standardize weight used gain warning; do
    train train.max_steps=1 "tasks.y.standardize=$standardize" "tasks.y.weight=$weight"
    same "  warns of: $warning" "$warning" "$(grep -oE 'drown|little|like a weight of 1' "$err" || echo nothing)"
    near "  trains with the weight $used" "$(score_of_a) - 100" "2 * $gain * $used"
    near "  and records it" "$(jq '.decisions["tasks.y.weight"].value' run/decisions.json)" "$used"
done <<CASES
null 1 $even 400 nothing
null 3 3*$even 400 nothing
null 0.1 $even 400 like a weight of 1
null 0.0001 0.0001 400 nothing
true 0.1 0.1*$even 400 nothing
false 0.01 0.01 1 nothing
false 1 1 1 drown
CASES
factor() { jq '.decisions["tasks.y.weight"].value' run/decisions.json; }
train 'tasks.y.label=amount / 20 - 1'
same "  leaves a rating of 3 or 5 stars as it is" 1 "$(factor)"
for standardize in null true; do
    train tasks.y.loss=log_mse tasks.y.weight=0.1 "tasks.y.standardize=$standardize"
    near "  obeys a weight that was chosen for the raw log_mse" "$(factor)" 0.1
done
train tasks.y.standardize=true tasks.y.weight=0.00001
same "  warns that the task starves" 1 "$(warnings 'task y: .*may learn little')"

light=("$MTPS" train m.yaml --run-dir parts --set tasks.y.weight=0.01)
train tasks.y.weight=0.01
expect_exit 75 "a stopped run" "${light[@]}" --until 3
expect_error 78 'standardize: auto .* true' "  refuses another meaning of its weight" "${light[@]}" --set tasks.y.standardize=true
expect_exit 0 "  and resumes" "${light[@]}"
same "  with its weight" "$(digest run)" "$(digest parts)"
train tasks.y.weight=0.5 tasks.y.standardize=true train.max_steps=1 'hot_start={from: weighted, mode: all}'
near "  halves the scaled loss" "$(score_of_a) - 100.5" "19.5 * 0.1 * 400 * $even / 2"
for step in 2 3; do
    expect_exit 75 "a run of 0.7.0 resumes" "$MTPS" train m.yaml --run-dir weighted --set tasks.y.weight=0.5 --until $step
    near "  with the weight that it began with" "$(score_of_a weighted) - 100" "20 * (1 - 0.975 ^ $step)"
done

# ---- a written weight that is deleted ----

cat >rare.yaml <<'YAML'
version: 2
data: {train: rows.csv, holdout: time >= 1700030000}
features: [{name: id}]
tasks: {click: {label: click}, rare: {label: time % 3000 == 2000}}
model: {type: dnn, bottom: {layers: [4]}}
train: {batch_size: 64, lanes: 2}
cluster: {threads: 1}
YAML
both_digests() { echo "$(digest "$1") $(digest "$1/holdout")"; }
file=rare.yaml train 'tasks.y={label: amount, loss: mse}'
check "  names the rare task with which an amount rises" grep -q 'task y has its loss scaled down.* the rare task rare,' "$err"
file=rare.yaml train
boosted=$(digest run)
file=rare.yaml train tasks.rare.weight=1
different "  which is another model" "$boosted" "$(digest run)"
expect_exit 75 "a stopped run with a written weight" "$MTPS" train rare.yaml --run-dir kept --set tasks.rare.weight=1 --until 3
rm -r kept/holdout
for n in 3 1; do
    expect_exit 0 "  goes on without the key, on $n ranks" ranks $n "$MTPS" train rare.yaml --run-dir kept
    same "  warns" 1 "$(warnings ' W .*keeps the weights.*tasks.rare.weight: 1')"
    same "  keeps the weight, also in a new first training" "$(both_digests run)" "$(both_digests kept)"
    same "  and in config.yaml" 1 "$("$MTPS" config get -c kept/config.yaml tasks.rare.weight)"
done
followed=("$MTPS" train rare.yaml --run-dir followed --follow --set data.holdout=null --set 'follow={stop_when_idle: 0, complete: rename}')
expect_exit 0 "a followed job with a written weight" "${followed[@]}" --set tasks.rare.weight=1
expect_exit 0 "  goes on without the key" "${followed[@]}"
same "  and warns" 1 "$(warnings ' W .*keeps the weights')"
train tasks.y.weight=0.01 tasks.y.standardize=true
expect_exit 0 "  is repeated without standardize" "$MTPS" train m.yaml --run-dir run --set tasks.y.weight=0.01
same "  and warns" 1 "$(warnings ' W .*tasks.y.standardize: true')"
same "the run of 0.7.0 keeps its config.yaml too" 1 "$("$MTPS" config get -c weighted/config.yaml tasks.click.weight)"

# ---- a label that only the newest rows have ----

# The last step has all labels, with errors of 0.5. It makes up for the nine others, and moves the logit of a by 0.25.
for setting in data.one_pass=false data.one_pass=true tasks.y.row_weight=3; do
    train tasks.y.label=young tasks.y.loss=bce "$setting"
    same "  does not warn of the loss" 0 "$(warnings 'no better than')"
    near "  gives the task its weight in the epoch" "$(score_of_a) - 0.5" "1 / (1 + exp(-0.25)) - 0.5"
    near "  and reports the mean loss of its labels" "$(jq -s 'map(.loss.y // empty) | last' run/metrics.jsonl)" "log(2)"
done
expect_exit 0 "two workers" ranks 3 "$MTPS" train run/config.yaml --run-dir young --servers 1
near "  report that loss too" "$(jq -s 'map(.loss.y // empty) | last' young/metrics.jsonl)" "log(2)"

# ---- tasks without a value ----

tasks() { jq -r '[.tasks[].name] | join(" ")' "$1/model.json"; }
for name in like share; do { cat m.yaml && echo "  $name:"; } >"$name.yaml"; done
train 'data.holdout=newest(time, 0.1)'
mv run held
expect_error 64 share "a bare name that is no column is an error" "$MTPS" train share.yaml
file=like.yaml train
same "  a name that is a column is a task" "click y like" "$(tasks run)"
printf 'include: like.yaml\ntasks:\n  y:\n  like: null\n' >over.yaml
file=over.yaml train
same "  only null removes an included task" "click y" "$(tasks run)"
expect_error 78 tasks.like "a bare task that is added to a run is a change" "$MTPS" train like.yaml --run-dir run
expect_exit 0 "a run that 0.6.0 began without its bare task resumes with null" \
    "$MTPS" train like.yaml --run-dir bare --set tasks.like=null
same "  with its tasks" "click y" "$(tasks bare)"

# ---- the test rows of data.holdout serve where those of data.eval do ----

expect_exit 0 "a bundle of a run with data.holdout" "$MTPS" export held -o bundle
expect_exit 0 "  scores without files" "$MTPS" predict bundle --keep time
same_bytes "  the held-out rows" <(tail -n 64 rows.csv | cut -d, -f1) <(tail -n +2 "$out" | cut -d, -f1)
expect_exit 0 "  and is evaluated on them" "$MTPS" eval bundle
same "  with a warning" 1 "$(warnings 'the bundle has learnt them')"

echo '{include: m.yaml, data: {time: time, holdout: "newest(time, 0.1)", counters: [{name: n, of: id}]},
    features: [{name: n, bucketize: 2}], publish: {with_counters: always}}' >counted.yaml
expect_exit 75 "a paused run with counters" "$MTPS" train counted.yaml --until 3
expect_exit 0 "  scores without files" "$MTPS" predict runs/counted --keep time,n
same_bytes "  the same rows, with their counts" <(awk -F, 'NR > 577 { print $1 "," int(NR / 2) - 1 }' rows.csv) <(tail -n +2 "$out" | cut -d, -f1,2)
same "  with a warning" 1 "$(warnings 'may have learnt them')"
expect_exit 0 "  its bundle" "$MTPS" export runs/counted -o counted
expect_exit 0 "  is verified" "$MTPS" verify-export runs/counted --bundle counted
rows_of_run() { jq -r '"\(.rows) \(.eval.click.rows)"' run/result.json; }
file=counted.yaml train 'data.eval.where=time >= 1700030000'
same "  splits the training files" "500 140" "$(rows_of_run)"
file=counted.yaml train 'data.eval.where=time >= 1700030000' 'data.train.where=time < 1700006000'
same "  obeys both conditions" "100 140" "$(rows_of_run)"
finish

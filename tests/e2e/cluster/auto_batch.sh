#!/usr/bin/env bash
# train.batch_size: auto follows the rows and never the ranks. A base batch of 2 makes a small log a long run.
. "${TOP:?}/tests/e2e/lib.sh"
rows 1 66000 >train.csv
rows 66001 68000 >eval.csv
cat >long.yaml <<'YAML'
version: 2
data: {train: train.csv, eval: eval.csv}
features: [{names: [user, item], kind: id}]
tables: {default: {dim: 4, l2: 0.01}}
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [8]}, towers: {layers: []}}
train: {batch_size: auto, base_batch_size: 2}
cluster: {threads: 1, server_threads: 1}
YAML
train() { "$MTPS" train long.yaml --run-dir "runs/$1" "${@:2}"; }
on_two() { ranks 3 "$MTPS" train long.yaml --servers 1 --run-dir "runs/$1" "${@:2}"; }
shape() { awk '$1 ~ /^(batch_size|lanes|staleness|wire):$/ { print $2 }' "runs/$1/config.yaml" | xargs; }
long='16 8 1 bf16'

expect_exit 0 "a long run" train whole
same "has the largest batch that leaves 4,000 steps" "$long" "$(shape whole)"
check "and says so" grep -q 'auto chose 16 rows in 8 lanes' "$err"
check "keeps its network fresh" grep -q 'network_staleness: 0' runs/whole/config.yaml
expect_exit 75 "the same run begins on two workers" on_two moved --until 20
expect_exit 75 "continues in one process" train moved --until 4100
expect_exit 0 "and ends on two workers" on_two moved
check "which both have work" test "$(grep -c 'workers are idle' "$err")" = 0
same "with the same model" "$(digest runs/whole)" "$(digest runs/moved)"
expect_exit 0 "its stored configuration" "$MTPS" train runs/whole/config.yaml --run-dir runs/stored
same "gives that model too" "$(digest runs/whole)" "$(digest runs/stored)"

expect_exit 75 "a resume with more epochs" train moved --set train.epochs=4 --until 4130
same "keeps the shape" "$long" "$(shape moved)"
expect_error 78 'base_batch_size: 2 .checkpoint. != 4' "and refuses another base" train moved --set train.base_batch_size=4
expect_exit 0 "a short run" on_two short --set train.epochs=0.0006
same "has a lane for each worker" '2 2 1 bf16' "$(shape short)"
expect_exit 75 "made longer" train short --until 30
same "it keeps its shape too" '2 2 1 bf16' "$(shape short)"

MTPS_VERBOSE=1 expect_exit 75 "a hot start with another batch" train hot --set 'hot_start={from: runs/whole, mode: all, relearn: true}' \
    --set train.epochs=4 --until 2
same "chooses its own" '128 16 1 bf16' "$(shape hot)"
check "and keeps the optimisers' state as it is" test "$(grep -cE 'converted|reset' "$err")" = 0

rows 70001 70400 >next.csv
next=(--set 'hot_start={from: runs/whole, mode: all}' --set 'data.train=[train.csv, next.csv]')
expect_exit 75 "a hot start that skips the learnt rows" train next "${next[@]}" --until 2
expect_exit 0 "resumes" train next "${next[@]}"
same "and is a short run" '2 1 0 f32' "$(shape next)"

expect_exit 75 "one pass" train pass --set data.one_pass=true --until 2
same "has the same shape" "$long" "$(shape pass)"
piped() { train piped --set data.one_pass=true --set 'data.train="-"' --until 2 < <(cat train.csv); }
expect_exit 75 "one pass over standard input" piped
same "too" "$long" "$(shape piped)"

held=(--set data.eval=null --set 'data.holdout=day > 45')
expect_exit 75 "a run with data.holdout" train held "${held[@]}" --until 5
expect_exit 0 "resumes" train held "${held[@]}"
check "without a second first training" test "$(grep -c 'a first training in' "$err")" = 0
same "and gives the same model" "$(digest runs/whole)" "$(digest runs/held)"

expect_exit 0 "compare" "$MTPS" compare long.yaml --vary train.batch_size=100,auto --seeds 1 --out runs/compared
cell=$(cd runs && echo compared/cells/*auto*/seed-*)
same "trains in the same shape" "$long" "$(shape "$cell")"
expect_exit 0 "a run with its seed" train seeded --seed "${cell##*-}"
same "has the same model" "$(digest runs/seeded)" "$(digest "runs/$cell")"

decayed=(--set train.optimizer.adam.weight_decay=0.1)
expect_exit 0 "a long run with a strong weight decay" train decayed --dry-run -q "${decayed[@]}"
check "is told a value that fits" grep -q 'batches of 16 rows.* --set train.optimizer.adam.weight_decay=0.01$' "$err"
expect_exit 0 "its plan" "$MTPS" plan long.yaml "${decayed[@]}"
check "too" grep -q 'weight_decay=0.01$' "$err"

large=(--dry-run --set train.batch_size=2048 --set train.epochs=200)
expect_exit 0 "a named batch with enough steps" train named "${large[@]}"
same "gets no warning" 0 "$(grep -c 'of AUC' "$err")"
expect_exit 0 "with a stale network" train named "${large[@]}" --set train.staleness=1
check "it is told the cost" grep -q 'a stale network .* of AUC' "$err"
expect_exit 0 "and with few steps" train named "${large[@]}" --set train.epochs=10
check "too" grep -q 'fewer steps than auto .* of AUC' "$err"
finish

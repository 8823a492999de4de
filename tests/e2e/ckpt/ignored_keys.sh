#!/usr/bin/env bash
# A changed key that a run cannot obey gets a warning, and config.yaml still says how the model was trained.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
unset MTPS_VERBOSE
rows 1 600 >log.csv
cat >m.yaml <<'YAML'
version: 2
cluster: {threads: 1}
data: {train: log.csv, valid: {fraction: 0.2}}
features: [{names: [user, item]}]
tables: {default: {dim: 2}}
tasks: {click: {label: click}}
model: {type: share_bottom, bottom: {layers: [4]}, towers: {layers: []}}
train: {batch_size: 64}
YAML
expect_exit 0 "a base model" "$MTPS" train m.yaml --run-dir base
cold=("$MTPS" train m.yaml -q --set tasks.like.label=like)
hot=("${cold[@]}" --set hot_start.from=base --set hot_start.mode=sparse --set hot_start.relearn=true)
expect_exit 0 "a hot start" "${hot[@]}" --run-dir whole
cp whole/config.yaml finished.yaml

# A key, and a value that the run has not had.
changes=$(cat <<'KEYS'
hot_start.from other
hot_start.mode all
hot_start.include [bottom/*]
hot_start.exclude [table/user]
hot_start.rename {task/like: task/click}
hot_start.state.sparse reset
hot_start.state.dense keep
hot_start.perturb {table/user: {shrink: 0.5, noise: 0.1}}
hot_start.freeze [{names: [table/user], until: 3}]
hot_start.lr_scale {table/user: 0.5}
hot_start.relearn false
hot_start.resize pad
hot_start.rows.min_count 2
hot_start.rows.max_age 2
hot_start.new_task.only_new 2
hot_start.new_task.ramp 2
hot_start.new_task.open 2
hot_start.new_task.gate click
hot_start.statistics keep
train.continued_epochs 1
train.table_memory 1MiB
train.precision bf16
train.products blas
train.device cuda
train.eval_every 3 steps
data.optional_columns [like]
KEYS
)
same "every key of hot_start has a line" "none" "none$("$MTPS" config keys | awk -F '\t' '$1 ~ /^hot_start\./ && $2 != "mapping" { print $1 }' |
    sed -E 's/(\.PATTERN|\[\]).*//' | grep -vxFf <(cut -d' ' -f1 <<<"$changes"))"
while read -r key value; do
    run "${hot[@]}" --run-dir whole --set "$key=$value"
    same "a finished run warns of $key" "0 1" "$code $(grep -c " W .*$key" "$err")"
    same_bytes "  and keeps its config.yaml" finished.yaml whole/config.yaml
done <<<"$changes"
expect_exit 0 "the same command" "${hot[@]}" --run-dir whole
check "  gets no such warning" test "$(grep -c 'no effect' "$err")" = 0

expect_exit 75 "a stopped hot start" "${hot[@]}" --run-dir parts --until 2
expect_exit 75 "  goes on with another mode on three ranks" ranks 3 "${hot[@]}" --run-dir parts --set hot_start.mode=all --until 4 --servers 1
check "  and names both" grep -q 'no effect: hot_start.mode: sparse .* all' "$err"
expect_exit 0 "  and then without any hot_start" "${cold[@]}" --run-dir parts
check "  which needs no warning" test "$(grep -c 'no effect' "$err")" = 0
same "  it ends as it would have" "$(digest whole)" "$(digest parts)"
expect_exit 0 "  and its config.yaml trains" "$MTPS" train parts/config.yaml --run-dir anew
same "  the same model" "$(digest whole)" "$(digest anew)"

ftrl=("$MTPS" train m.yaml --run-dir ftrl --set tables.user.optimizer.ftrl.l2=1 --set tables.item.optimizer=ftrl)
expect_exit 75 "a run with FTRL" "${ftrl[@]}" --until 2
expect_exit 75 "  takes a new rate for a table without a penalty" "${ftrl[@]}" --set tables.item.optimizer.ftrl.lr=0.01 --until 3
same "  whose weights stay" 0 "$(grep -c 'makes them jump' "$err")"
expect_exit 0 "  and for one with a penalty" "${ftrl[@]}" --set tables.user.optimizer.ftrl.lr=0.01
check "  with a warning" grep -q 'makes them jump' "$err"
finish

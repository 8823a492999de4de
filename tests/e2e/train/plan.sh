#!/usr/bin/env bash
# What a job needs is told before it runs, and how it is while it runs.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
users=$(cut -d, -f2 train.csv | tail -n +2 | sort -u | wc -l)

expect_exit 0 "plan" "$MTPS" plan -c small.yaml --hosts 2 --cores 4
check "counts the rows of each table" grep -qE "^user +8 +$users " "$out"
check "names checkpoint, step and memory" grep -q '^a checkpoint .*measured in' "$out"
check "finds that a batch is too small for the cores" grep -q 'advice .*4 of 8 cores would be used' "$out"
expect_exit 0 "plan as JSON, with servers of the configuration" "$MTPS" plan -c small.yaml --hosts 2 --set cluster.servers=3 --json
check "has the same rows" grep -qE "\"name\":\"user\",\"dim\":8,\"rows\":$users," "$out"
check "and that layout" grep -q '"servers":3,"workers":2,' "$out"
check "and the time of a step" grep -q '"speed":\[{"set":"","compute_ms":' "$out"
expect_exit 0 "plan for a very slow network" "$MTPS" plan -c small.yaml --hosts 2 --cores 2 --bandwidth 0.00001
check "says what half the bytes gain" grep -q '^+ cluster.wire=bf16' "$out"
check "and that one host is faster" grep -q '^advice .*one host is faster' "$out"
expect_exit 0 "plan with settings" "$MTPS" plan -c small.yaml --cores 8 --set train.batch_size=512 --set "data.cache=it's; here"
check "names the key that gives all cores work" grep -q 'plan again with --set train.lanes=8$' "$out"
expect_exit 0 "its command runs as printed" env "PATH=${MTPS%/*}:$PATH" bash -c "$(sed -n 's/^advice *mtps/mtps/p' "$out")"
check "with those settings" grep -q 'step-000000000008$' "$out"
expect_exit 0 "plan with servers on one of four hosts" "$MTPS" plan -c small.yaml --hosts 4 --bandwidth 0.00001 --set 'cluster.servers_on=[a]'
check "says what servers on all gain" grep -qF '+ cluster.servers_on=[]' "$out"
wide=(plan -c small.yaml --json --set tables.user.dim=64 --set data.train.files=many.csv)
rows 1 40000 | awk -F, -v OFS=, 'NR > 1 { $2 = NR } 1' >many.csv
for limit in train.table_memory=2MiB tables.user.evict.max_rows=4096; do
    check "$limit bounds a checkpoint of 20 MB" test "$("$MTPS" "${wide[@]}" --set $limit 2>"$err" | json checkpoint_bytes)" -lt 3000000
done
expect_error 64 'bandwidth' "a bandwidth with a unit" "$MTPS" plan -c small.yaml --bandwidth 10gbit
expect_error 64 'cores' "cores that are no number" "$MTPS" plan -c small.yaml --cores many

expect_exit 0 "a dry run" ranks 3 "$MTPS" train -c small.yaml --dry-run --run-dir runs/dry
check "says the same of the job's own layout" grep -q '^layout *1 servers, 2 workers' "$out"
check "and trains nothing" test ! -e runs/dry/checkpoints
expect_exit 0 "the job itself follows in the same folder" "$MTPS" train -c small.yaml --run-dir runs/dry
expect_exit 0 "top" "$MTPS" top runs/dry
check "shows the state" grep -q '^state *done' "$out"
check "progress" grep -q 'step 32 of 32 (100%)' "$out"
check "and metrics" grep -qE '^click +auc 0' "$out"
cp runs/dry/status.json before.json
expect_exit 0 "a dry run in the folder of a finished run" "$MTPS" train -c small.yaml --dry-run --run-dir runs/dry
check "leaves its state" cmp -s before.json runs/dry/status.json
mkdir odd
echo '{"state": "failed", "message": "\u001b[2Jgone", "step": 1, "time": 1}' >odd/status.json
expect_exit 0 "top of a message with control characters" "$MTPS" top odd
check "shows them as text" grep -qF '?[2Jgone' "$out"
echo '{"state": ' >odd/status.json
expect_error 65 'odd/status.json:[0-9]*: invalid JSON' "a state that was cut" "$MTPS" top odd
expect_error 66 'not a run directory' "top of another folder" "$MTPS" top .
finish

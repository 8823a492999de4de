#!/usr/bin/env bash
# What a job needs is told before it runs, and how it is while it runs.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
users=$(cut -d, -f2 train.csv | tail -n +2 | sort -u | wc -l)

expect_exit 0 "plan" "$MTPS" plan -c small.yaml --hosts 2 --cores 4
check "counts the rows of each table" grep -qE "^user +8 +$users " "$out"
check "names checkpoint, step and memory" grep -q '^a checkpoint .*measured in' "$out"
check "finds work for all cores in a batch of 128" test "$(grep -c 'cores would be used' "$out")" = 0
planned=$(sed -n 's/^dense parameters  *//p' "$out")
expect_exit 0 "a step of that job" "$MTPS" train -c small.yaml --set train.max_steps=1 --run-dir runs/counted
same "has the planned number of dense parameters" "$planned" "$(sed -n 's/.*, dense parameters //p' "$err")"
expect_exit 0 "plan for more cores" "$MTPS" plan -c small.yaml --hosts 2 --cores 8 --latency 1000000
check "finds the batch too small, and the run too short for a larger one" \
    grep -q 'advice .*8 of 16 cores would be used: plan again with --hosts 1$' "$out"
expect_exit 0 "plan with a large batch for a short run" "$MTPS" plan -c small.yaml --set train.batch_size=2048
check "says what that costs" grep -q '^advice .*fewer than 400 steps' "$out"

# With a delay of a second, fewer steps are faster whatever this machine's speed.
slow=(plan -c small.yaml --hosts 2 --cores 1 --latency 1000000 --set train.batch_size=16 --set train.epochs=200)
expect_exit 0 "plan for a long run with a named batch" "$MTPS" "${slow[@]}"
check "says what the automatic batch gains" grep -q '^+ train.batch_size=auto ' "$out"
check "and its shape" grep -q '^a larger batch  *of 256 rows in 8 lanes' "$out"
check "and that a second host does not pay" grep -q '^hosts that pay  *1;' "$out"
same "without a word of too few steps" 0 "$(grep -c 'fewer than 400 steps' "$out")"
expect_exit 0 "the same plan as JSON" "$MTPS" "${slow[@]}" --json
check "keeps the batch that the optimisers refer to" grep -qF '"with":["train.base_batch_size=16","train.lanes=auto"]' "$out"
same "and has the hosts that pay" 1 "$(json hosts_that_pay <"$out")"
auto=(--set train.epochs=200 --set train.batch_size=auto --set train.base_batch_size=16 --set train.lanes=auto)
expect_exit 0 "training accepts that advice" "$MTPS" train -c small.yaml "${auto[@]}" --dry-run --run-dir runs/larger
check "and takes that shape" grep -q '^steps  *3200 of 256 rows, 8 lanes' "$out"
expect_exit 0 "plan with the automatic batch" "$MTPS" "${slow[@]}" "${auto[@]}" --hosts 7
check "has it too" grep -q '^steps  *3200 of 256 rows, 8 lanes' "$out"
same "and nothing to add to it" 0 "$(grep -cE '^(\+|a larger batch)' "$out")"
for set in train.max_steps=17000 'tables.user.optimizer={sgd: {lr: 0.5}}' train.epochs=30; do
    expect_exit 0 "plan with $set" "$MTPS" "${slow[@]}" --set "$set"
    same "advises no other batch" 0 "$(grep -c 'batch_size=auto' "$out")"
done
check "but staleness, with its cost" grep -q '^cost in quality  *train.network_staleness=1: .* of AUC' "$out"

# Each lane costs a whole dense gradient, and one process has a single lane.
deep=(plan -c small.yaml --json --cores 1 --latency 1000000 --set 'model.experts.layers=[512, 256]' --set train.batch_size=64
    --set cluster.wire=f32 --set train.staleness=0)
alone() { "$MTPS" "${deep[@]}" --hosts 64 --set "train.lanes=$1" 2>"$err" | tee "lanes-$1.json" | sed 's/.*"by_hosts"//' | json rows_per_s; }
one=$(alone auto) all=$(alone 64)
check "64 hosts are compared with one lane, not with 64 ($one, $all rows/s)" awk "BEGIN { exit !($all > 0 && $one > 2 * $all) }"
expect_exit 0 "plan for all those lanes on one host" "$MTPS" "${deep[@]}" --set train.lanes=64
gradients=$((($(json worker_memory <"$out") - $(json worker_memory <lanes-64.json)) / 4 / $(json parameters <"$out")))
check "keeps a gradient for each level of their tree, not for each lane ($gradients more)" test "$gradients" -ge 3 -a "$gradients" -le 12

# ---- the whole job, against what training then does
awk 'BEGIN { srand(1); print "time,user,item,click"
    for (n = 0; n < 30000; n++) printf "%d,u%d,i%d,%d\n", 1740787200 + n, rand() * 500, rand() * 300, rand() < 0.3 }' >pairs.csv
cat >pairs.yaml <<'YAML'
version: 2
data:
  train: pairs.csv
  time: time
  holdout: "time >= 1740787200 + 20000"
  cache: pairs-cache
  join_memory: 100 KiB
  counters: [{name: shown, of: [user, item], gap: 30 d}]
features: [{name: item}, {name: shown, kind: dense, transform: [log1p]}]
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 1000}
checkpoint: {every: 15 steps}
YAML
is_near() { # KEY PATH...: within a factor of 1.5 of their bytes
    find "${@:2}" -type f -printf '%s\n' |
        awk -v planned="$(json "$1" <pairs.json)" '{ n += $1 } END { exit !(planned < 1.5 * n && n < 1.5 * planned) }'
}
expect_exit 0 "plan with counters and a holdout" "$MTPS" plan pairs.yaml --cores 1 --json
cp "$out" pairs.json
expect_exit 0 "(its training)" "$MTPS" train pairs.yaml
same "has the steps of the first training" "20 false" "$(json holdout_steps <pairs.json) $(json was_cached <pairs.json)"
check "the size of a checkpoint" is_near checkpoint_bytes runs/pairs/checkpoints/step-*30
check "that of all checkpoints" is_near run_bytes runs/pairs/{,holdout/}checkpoints
check "that of the cache" is_near cache_bytes pairs-cache
check "and temporary files" test "$(json temporary_bytes <pairs.json)" -gt $((30000 * 8))
check "which are gone before the checkpoints come" test "$(json disk_bytes <pairs.json)" -lt \
    $(($(json cache_bytes <pairs.json) + $(json run_bytes <pairs.json) + $(json temporary_bytes <pairs.json)))
planned() { # CACHE KEY option...: of a plan that prepares the data again
    "$MTPS" plan pairs.yaml --json --set "data.cache=$1" "${@:3}" 2>"$err" | tee "$1.json" | json "$2"
}
check "the shared disk carries the log, the cache and the checkpoints" awk -v planned="$(json traffic_bytes <pairs.json)" \
    -v least="$(find pairs.csv pairs-cache runs/pairs/{,holdout/}checkpoints -type f -printf '%s\n' | awk '{ n += $1 } END { print n }')" \
    'BEGIN { exit !(planned > least / 1.5 && planned < 1.5 * least) }'
# Each of two hosts scores half of the 10,000 rows, in rounds of 2,048 that take two seconds.
scoring=$(planned pairs-cache evaluate_s --hosts 2 --cores 2 --latency 1000000)
check "evaluating waits for the network in each round ($scoring s)" awk "BEGIN { exit !($scoring > 4.8 && $scoring < 6) }"
slow_disk=$(planned slow-disk disk_s --cores 1 --disk 0.001)
check "a slow one adds its time ($slow_disk s)" awk "BEGIN { d = $slow_disk * 1000 / $(json traffic_bytes <slow-disk.json)
    exit !(d > 0.999 && d < 1.001 && $(json total_s <slow-disk.json) > $slow_disk) }"
serial=$(planned many-cores serial_s --cores 64)
check "cores do not share the serial work of preparing" awk "BEGIN { exit !($serial > 0 && $(json prepare_s <many-cores.json) > $serial) }"
expect_exit 0 "the same plan again" "$MTPS" plan pairs.yaml --cores 1
check "says why preparing is short" grep -q '^  preparing .*already has the data' "$out"

# The catalogue has 19,000 items that the log lacks.
(echo item,shelf && seq -f 'new%g,1' 19000 && tail -n +2 train.csv | cut -d, -f3 | sort -u | sed 's/$/,2/') >items.csv
items=$(($(wc -l <items.csv) - 1))
cat >retrieve.yaml <<'YAML'
version: 2
data: {train: train.csv, user: user, joins: [{files: items.csv, key: item}]}
features: [{names: [user, item]}]
tasks: {next: {retrieve: {item: item, catalogue: table, negatives: all}}}
tables: {default: {dim: 16}}
train: {batch_size: 16, lanes: 1}
YAML
expect_exit 0 "plan with the whole catalogue as negatives" "$MTPS" plan -c retrieve.yaml --cores 1 --json
check "gives every item an embedding row" grep -qF "\"name\":\"item\",\"dim\":16,\"rows\":$items," "$out"
check "and moves each row and its gradient in a step" test "$(json step_bytes <"$out")" -gt $((items * 2 * 16 * 4))
expect_exit 0 "plan with 100 negatives" "$MTPS" plan -c retrieve.yaml --cores 1 --json --set tasks.next.retrieve.negatives=100
check "moves only those" test "$(json step_bytes <"$out")" -lt $((1000 * 2 * 16 * 4))

expect_exit 0 "plan with the lanes left open" "$MTPS" plan -c small.yaml --hosts 2 --cores 1 --set train.lanes=auto --json
same "has one for each host" 2 "$(json lanes <"$out")"

# Both numbers of cores exceed the one that plan may use, so both times are critical paths.
on_cores() { # N
    taskset -c "$(taskset -cp $$ | sed -E 's/.*: ([0-9]+).*/\1/')" "$MTPS" plan -c small.yaml --json --cores "$1" --set train.lanes=1 \
        --set train.batch_size=1024 --set 'model.experts.layers=[256, 128]' 2>"$err" </dev/null
}
on_cores 2 >2.json
on_cores 32 >32.json
few=$(json compute_ms <2.json) many=$(json compute_ms <32.json)
check "cores that this machine lacks shorten the step ($few, $many ms)" awk "BEGIN { exit !($many > 0 && $many < $few / 2) }"
check "a worker's memory includes the activations of 1,024 rows and their gradients" \
    test "$(json worker_memory <32.json)" -gt $((2 * 1024 * 4 * (256 + 128) * 4))
check "and grows with the threads" test "$(json worker_memory <32.json)" -gt "$(json worker_memory <2.json)"
expect_exit 0 "plan as JSON, with servers of the configuration" "$MTPS" plan -c small.yaml --hosts 2 --set cluster.servers=3 --json
check "has the same rows" grep -qE "\"name\":\"user\",\"dim\":8,\"rows\":$users," "$out"
check "and that layout" grep -q '"servers":3,"workers":2,' "$out"
check "and the time of a step" grep -q '"speed":\[{"set":"","compute_ms":' "$out"
expect_exit 0 "plan for a very slow network" "$MTPS" plan -c small.yaml --hosts 2 --cores 2 --bandwidth 0.00001 --set cluster.wire=f32
check "says what half the bytes gain" grep -q '^+ cluster.wire=bf16' "$out"
check "and that one host is faster" grep -q '^advice .*one host is faster' "$out"
expect_exit 0 "plan with settings" "$MTPS" plan -c small.yaml --hosts 8 --cores 1 --bandwidth 0.00001 --set train.lanes=1 --set train.batch_size=512 --set "data.cache=it's; here"
check "names the key that gives all hosts work" grep -q 'plan again with --set train.lanes=8$' "$out"
expect_exit 0 "its command runs as printed" env "PATH=${MTPS%/*}:$PATH" bash -c "$(sed -n 's/^advice *one host is faster: //p' "$out")"
check "with those settings" grep -q 'step-000000000008$' "$out"
# The tables need the memory of a few hosts, and on this network more never pay.
rows 1 300000 | awk -F, -v OFS=, 'NR > 1 { $2 = NR } 1' >users.csv
expect_exit 0 "plan for far too many hosts" "$MTPS" plan -c small.yaml --hosts 64 --cores 1 --memory 1 --latency 1000000 \
    --set data.train.files=users.csv --set tables.user.dim=512 --set train.lanes=16 --set cluster.servers=64
check "asks for no lanes for hosts that do not pay" grep -q 'plan again with --hosts [2-8]$' "$out"
check "and leaves the fewer hosts their workers" grep -q '^advice  *use [2-8] of the 64 hosts: .* --set cluster.servers=auto' "$out"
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
expect_exit 0 "top --json" "$MTPS" top runs/dry --json
same "has the state" "done" "$(json state <"$out")"
same "and the checkpoint" 32 "$(json checkpoint_step <"$out")"
expect_exit 0 "report --json" "$MTPS" report runs/dry --json
same "names the page" runs/dry/report.html "$(json page <"$out")"
cp runs/dry/status.json before.json
expect_exit 0 "a dry run in the folder of a finished run" "$MTPS" train -c small.yaml --dry-run --run-dir runs/dry
check "leaves its state" cmp -s before.json runs/dry/status.json
mkdir odd
echo '{"state": "failed", "message": "\u001b[2Jgone", "step": 1, "time": 1}' >odd/status.json
expect_exit 0 "top of a message with control characters" "$MTPS" top odd
check "shows them as text" grep -qF '?[2Jgone' "$out"
echo '{"state": "idle", "step": 12, "time": 1}' >odd/status.json
echo '{"kind": "train", "step": 5}' >odd/metrics.jsonl
check "top has the last step of an idle job" grep -q '^progress  *step 12 ' <("$MTPS" top odd)
echo '{"state": ' >odd/status.json
expect_error 65 'odd/status.json:[0-9]*: invalid JSON' "a state that was cut" "$MTPS" top odd
expect_error 66 'not a run directory' "top of another folder" "$MTPS" top .
finish

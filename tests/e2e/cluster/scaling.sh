#!/usr/bin/env bash
# Several workers on a host, and servers with unequal loads: the model is that of one process.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/lib/hosts.sh"
small_data
SLOTS=4 hosts_up 3
find_hosts_mpirun node
mpi() { # RANKS mtps-arguments...: ranks are dealt to the hosts in turn
    on_host 1 "${mpirun[@]}" -n "$1" "$MTPS" "${@:2}"
}
# Ten ids with wide rows are in every batch, and do not spread evenly over three servers.
sed -i 's/day % 7/length % 10 + 11/' small.yaml
job=(-c small.yaml --set tables.day.dim=4096 --set model.type=share_bottom --set 'model.bottom={layers: [2], activation: tanh}'
    --set train.lanes=8 --set train.fresh_steps=3 --set cluster.threads=1 --set tables.user.admit.min_count=8)
saves=(--set 'checkpoint.every=[5 steps]' --set checkpoint.increments=4 --set checkpoint.keep=9)

for options in "" "train.staleness=1 cluster.wire=bf16" "train.staleness=3 tasks.click.own_dim=4" \
    "train.staleness=1 train.network_staleness=0 train.base_batch_size=64 cluster.wire=bf16"; do
    sets=()
    for option in $options; do sets+=(--set "$option"); done
    rm -rf one many
    expect_exit 0 "${options:-plain steps} in one process" "$MTPS" train "${job[@]}" "${sets[@]}" --run-dir one
    MTPS_VERBOSE=1 expect_exit 0 "on hosts with three, two and two workers" mpi 10 train "${job[@]}" "${sets[@]}" "${saves[@]}" --run-dir many
    check "buckets move" grep -q 'rebalancing embedding rows between servers: the busiest server' "$err"
    check "a line says what workers wait for" grep -qE 'workers wait [0-9]+% of their time' "$err"
    same "the model is the same" "$(digest one)" "$(digest many)"
    rm -r many/checkpoints/step-00000000003?
    expect_exit 0 "a checkpoint after the move is whole" "$MTPS" ckpt verify many
    expect_exit 0 "one process goes on from it" "$MTPS" train "${job[@]}" "${sets[@]}" --run-dir many
    same "to the same model" "$(digest one)" "$(digest many)"
done
same "metrics have the load of each server" 3 \
    "$(grep -m 1 '"servers"' many/metrics.jsonl | grep -oE '"bytes_per_s":[1-9][^}]*"keys_per_s":[1-9]' | wc -l)"

mkdir profile
expect_exit 0 "threads pack the messages, and the progress thread sends them" on_host 1 "${mpirun[@]}" -n 6 \
    env "MTPS_PROFILE=$PWD/profile" "$MTPS" train "${job[@]}" "${sets[@]}" "${saves[@]}" --run-dir beside \
    --set cluster.threads=2 --set cluster.server_threads=2
same "to the same model" "$(digest one)" "$(digest beside)"
same "each rank has a profile with its bytes" 6 "$(grep -l '"sent_bytes": [1-9]' profile/*.jsonl | wc -l)"
same "the dense parameters are updated before the rows come" 3 "$(grep -l '"apply dense"' profile/server-*.jsonl | wc -l)"
same "and the account of its whole process, with work in pools" 6 \
    "$(cat profile/node[123].processes | grep -cE '"pooled_s": [0-9.]*[1-9]')"
expect_exit 0 "the benchmark reads them" python3 "$TOP/tests/bench/scaling/large_hosts.py" profile
check "as three hosts" grep -q '^| 3 |' "$out"
expect_exit 0 "a profile without a folder stops nothing" env MTPS_PROFILE=absent "$MTPS" train "${job[@]}" \
    --set train.max_steps=1 --run-dir unprofiled
check "but warns" grep -q 'the profile absent/worker-0.jsonl cannot be written' "$err"

expect_exit 0 "workers that sleep instead of computing" mpi 9 bench cluster -q -c small.yaml --compute 1 --slow node2:20 --steps 3 --json
same "are six" 6 "$(json workers <"$out")"
check "and add rows at the servers" grep -q '"rows":[1-9]' "$out"
expect_error 64 "no worker runs on 'node9'" "a slow host that is none" mpi 2 bench cluster -c small.yaml --slow node9:5
expect_error 64 "one process" "no cluster" "$MTPS" bench cluster -c small.yaml
finish

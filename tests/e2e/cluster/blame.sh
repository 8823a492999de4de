#!/usr/bin/env bash
# Whatever fails, attempts.jsonl and status.json never send the operator to a healthy rank.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/lib/hosts.sh"
small_data
hosts_up 3 # each has a worker and then a server

start() { # RUN [FAULTS]
    in_background on_host 1 env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS="${2:-}" \
        "$MTPS" launch --hosts hosts --retries 0 train -c small.yaml --run-dir "$1" --set train.epochs=100000 \
        --set 'log.every=5 steps' --set 'checkpoint.every=20 steps' --set cluster.threads=1 \
        --set 'cluster.deadline=4 s' --set 'cluster.storage_deadline=4 s'
    until_true grep -q '"kind":"train"' "$1/metrics.jsonl"
}
process() { # RANK
    local pid
    for pid in $(host_pids $(($1 / 2 + 1))); do
        if grep -qszxE "(OMPI_COMM_WORLD|PMI)_RANK=$1" "/proc/$pid/environ"; then echo "$pid"; fi
    done
}
blames() { # RUN PATTERN: the pattern matches the start of the recorded reason
    local file reason wrong
    wait "$job" || true
    for file in attempts.jsonl status.json; do
        reason=$(json message <"$1/$file") wrong=0
        [[ $reason =~ ^(checkpoint[^:]*:)?($2) ]] || wrong=1
        verdict "$wrong" "$1/$file: $reason" "expected $2"
    done
}

for rank in 0 4 3; do # the leader, a worker, a server
    start "stopped-$rank"
    kill -STOP "$(process "$rank")"
    blames "stopped-$rank" "[^:]*rank $rank [^:]*: no heartbeat"
    start "killed-$rank"
    kill -KILL "$(process "$rank")"
    blames "killed-$rank" "[^:]*rank $rank [^:]*: its process has ended|a rank was killed"
done
for rank in 0 3; do
    start "blocked-$rank" "fsync tmp-step 60000 $rank 0;"
    blames "blocked-$rank" "[^:]*rank $rank [^:]*: it is blocked"
done
for loss in kill cut; do
    start "host-$loss"
    "host_$loss" 3
    blames "host-$loss" "[^:]*node3|the connection to a host was lost|mpirun exited"
    host_mend 3
done
finish

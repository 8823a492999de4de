#!/usr/bin/env bash
# On hosts with 32 cores, a step wakes only the threads that it has work for.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
need cc pgrep
if ldd "$MTPS" | contains 'lib[at]san'; then skip "sanitizers must be the first preloaded library"; fi
cc -D_GNU_SOURCE -shared -fPIC -o more_cores.so "$TOP/tests/bench/scaling/more_cores.c" -ldl
awk 'BEGIN { print "a,b,c,d,click"; for (n = 0; n < 8192; n++) print "a" n ",b" n ",c" n ",d" n "," n % 2 }' >log.csv
cat >m.yaml <<YAML
version: 2
data: {train: log.csv}
features: [{names: [a, b, c, d]}]
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [8]}}
train: {epochs: 100000, lanes: 1, clip_norm: 0.01}
log: {every: 5 steps}
YAML

# A thread goes to sleep at least once for each step that it takes part in.
sleeps() { { cat /proc/"$1"/task/*/status 2>/dev/null || true; } | awk '/^Name:/ { name = $2 } /^Pid:/ { id = $2 } /^voluntary/ && name == "compute" { print id, $2 }'; }
has_reports() { [ "$(grep -sc '"kind":"train"' "$1/metrics.jsonl")" -ge "$2" ] 2>/dev/null; }
woken() { # RUN RANK: its threads that work within some steps, with the main one
    local pid
    pid=$(rank_pid "$job" "$2")
    sleeps "$pid" >before
    until_true has_reports "$1" $(($(grep -c '"kind":"train"' "$1/metrics.jsonl") + 2))
    sleeps "$pid" >after
    awk 'NR == FNR { old[$1] = $2; next } $1 in old && $2 > old[$1] + 2 { n++ } END { print n + 1 }' before after
}
start() { # BATCH
    train=("$MTPS" train m.yaml --set "train.batch_size=$1")
    in_background "$TOP/launch/local.sh" 2 env LD_PRELOAD="$PWD/more_cores.so" SEEN_CORES=32 "${train[@]}" --run-dir "$1"
    until_true has_reports "$1" 1
}
stop() { # BATCH
    kill -USR2 "$job"
    run wait "$job"
    run "${train[@]}" --set cluster.threads=1 --set "train.max_steps=$(json step <"$1/status.json")" --run-dir "$1.alone"
    same "  and the model is that of one thread" "$(digest "$1.alone")" "$(digest "$1")"
}

start 64
grep -q 'with 32 threads' "$err" || skip "the limits of this machine allow fewer than 32 cores"
same "a small batch wakes 16 threads of the worker, and 8 of the server" "16 8" "$(woken 64 0) $(woken 64 1)"
stop 64
start 8192
same "a large batch wakes all threads of the worker" 32 "$(woken 8192 0)"
check "  and more of the server" test "$(woken 8192 1)" -gt 12
stop 8192
finish

#!/usr/bin/env bash
# Usage: check-cluster.sh HOSTS GBIT
# Checks that a cluster trains the same model as one host, and measures its speed (docs/train/cluster.md).
# Run it on one of the hosts, in a shared folder. It writes about 1 GB into a new folder check-*.
#
#   HOSTS  a file that lists idle hosts of one type, one on each line
#   GBIT   the network's speed in Gbit/s
#
# A job trains on this host, and on all hosts with a stop and a resume. Then both models get a new task.
# The job has the settings of a long run, and more steps on more cores. It repeats its log, so its losses mean nothing.
#
# The exit code is 0 if the check passes, 1 if the report says FAILED, and otherwise one of mtps.
# mtps must be in the PATH.
set -eu

usage() {
    printf 'error: check-cluster: %s\nhint: see %q --help\n' "$1" "$0" >&2
    exit 64
}

write_job() {
    mtps data synth tasks -o log --rows 1048576 --eval-rows 131072 --id-features 16 --ids 100000 --interaction 0
    cat >job.yaml <<END
data: {train: log/train.csv}
features: [{names: [id0..15]}]
tables: {default: {dim: 16}}
tasks: {click: task1, like: task2}
model: {type: mmoe, experts: {count: 4, layers: [256, 128]}}
train: {batch_size: 65536, base_batch_size: 1024, lanes: 64, staleness: 1,
        network_staleness: 0, epochs: 1000, max_steps: $((20 * cores))}
cluster: {wire: bf16}
END
}

on_one() { mtps train job.yaml "$@"; }
on_all() { mtps launch --hosts "$hosts" --retries 0 train job.yaml "$@"; }

train_models() {
    local code=0 added=(--set tasks.share=task3 --set data.train=log/eval.csv --set train.max_steps=2)
    on_one --run-dir one
    on_all --run-dir all --until 12 || code=$?
    [ "$code" = 0 ] || [ "$code" = 75 ] || exit "$code" # a stopped run ends with 75
    on_all --run-dir all --resume require
    on_one --run-dir one-added --set hot_start.from=one "${added[@]}"
    on_all --run-dir all-added --set hot_start.from=all "${added[@]}"
}

same() { # WHAT EXPECTED FOUND
    if [ -n "$2" ] && [ "$2" = "$3" ]; then
        echo "ok      $1: $2"
    else
        echo "FAILED  $1: $3, not $2"
        failed=1
    fi
}

speed() { # RUN HOSTS
    awk -v n="$2" '/samples_per_s/ {speed = $2} $1 == n && $2 ~ /^host/ {
        printf "rows/s on %d %s: %d measured, %d planned\n", n, $2, speed, $(NF-1)}' "$1/result.json" plan.txt
}

report() {
    local text failed=0
    echo "==== Report: $n hosts, $cores cores each, $gbit Gbit/s"
    mtps version | grep -E '^(build|MPI|CPU)'
    for text in 'the transport' 'workers wait'; do grep -oh "$text .*" all/logs/* | tail -n 1; done
    same "hosts of each launch" "$n $n $n" "$(awk -F '"ranks":' '{print $2 / 2}' all{,-added}/attempts.jsonl | xargs)"
    same "digest after the resume" "$(mtps ckpt digest one)" "$(mtps ckpt digest all)"
    same "digest with the new task" "$(mtps ckpt digest one-added)" "$(mtps ckpt digest all-added)"
    speed one 1
    speed all "$n"
    return "$failed"
}

case "${1:-}" in
-h | --help) exec sed -n '2,/^set /s/^# \?//p' "$0" ;;
esac
[ $# = 2 ] || usage "expected a file of hosts, and the network's speed in Gbit/s"
[ -f "$1" ] || usage "'$1' is not a file; expected a file with one host on each line"
n=$(grep -c '^[[:space:]]*[^#[:space:]]' <"$1") || usage "'$1' lists no host"
[[ $2 =~ ^[0-9]*\.?[0-9]+$ && $2 =~ [1-9] ]] || usage "expected a speed in Gbit/s, such as 10, but found '$2'"
command -v mtps >/dev/null || usage "mtps is not in the PATH"
hosts=$(realpath -- "$1") gbit=$2 cores=$(env -u OMP_NUM_THREADS nproc)

folder=$(mktemp -d check-XXXX)
cd "$folder"
write_job
mtps plan job.yaml --hosts "$n" --cores "$cores" --bandwidth "$gbit" >plan.txt
train_models
report

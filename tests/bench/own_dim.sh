#!/usr/bin/env bash
# What one and three added tasks cost with their own embeddings of the default width, over the same
# tasks with `own_dim: 0`. A drafted model learns a generated log, and a hot start adds the tasks.
#
#   time     the mean processor time of a step on one thread, as the median of ROUNDS ratios (default: 3)
#   traffic  the bytes that one worker and one server send each other
#   memory   the bytes of the tables, once the added tasks have seen all ids
#
#   MTPS=PROGRAM tests/bench/own_dim.sh [ROUNDS]
#
# It takes about a minute, and needs jq and mpirun.
set -euo pipefail
top=$(realpath "$(dirname "$0")/../..")
mtps=$(realpath "${MTPS:-$top/build/release/bin/mtps}")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

quietly() { "$@" &>log || { cat log >&2 && exit 1; }; }

# A small network on many rare ids is the worst case, because much of its time goes into the tables.
awk 'function skewed(id, salt, n) { return int(n * ((id * salt) % 100003 / 100003) ^ 2) }
    BEGIN { srand(1); print "user_id,video_id,author_id,music_id,tag_id,city_id,device_id,click,finish,like,share,follow"
    for (n = 0; n < 150000; n++) {
        u = int(200000 * rand() ^ 3.5); v = int(400000 * rand() ^ 4)
        printf "%d,%d,%d,%d,%d,%d,%d,%d,%d,%d,%d,%d\n", u, v, skewed(v, 7919, 50000), skewed(v, 6007, 40000),
            skewed(v, 4999, 300), skewed(u, 7919, 400), skewed(u, 6007, 3000), rand() < 0.2 + u % 4 / 10,
            rand() < 0.1 + v % 4 / 10, rand() < 0.06, rand() < 0.04, rand() < 0.02 } }' >log.csv
quietly "$mtps" init --quick --data log.csv --label click finish -o draft.yaml
cat >old.yaml <<'YAML'
version: 2
include: draft.yaml
data: {eval: null, valid: null, cache: cache}
train: {epochs: 1, early_stop: null, batch_size: 512}
cluster: {threads: 1}
checkpoint: {every: never}
YAML
quietly "$mtps" train old.yaml --run-dir old

add() { # TASKS OWN-DIM COMMAND...: trains, and leaves a profile of the steps
    local task sets=(--set 'hot_start={from: old, mode: all, relearn: true}')
    for task in $1; do sets+=(--set "tasks.$task={label: $task, own_dim: $2}"); done
    rm -rf run profile
    mkdir profile
    MTPS_PROFILE=$work/profile quietly "${@:3}" -c old.yaml --run-dir run "${sets[@]}"
}

step_time() { # TASKS OWN-DIM: prints microseconds, and notes the tables' bytes
    add "$@" "$mtps" train
    jq -s 'map(.tables.bytes // empty) | last' run/metrics.jsonl >"bytes-$2"
    jq -s '.[1:] | map(.serial_us + ([.phases[].total_us] | add)) | add / length' profile/worker-0.jsonl
}

traffic() { # TASKS OWN-DIM: prints the bytes for each example
    add "$@" "$top/launch/local.sh" 2 "$mtps" train --servers 1 --set train.max_steps=64
    jq -s 'map(select(.servers)) | last | .servers[0].bytes_per_s / .rows_per_s' run/metrics.jsonl
}

ratio() { # MEASURE TASKS
    { "$@" auto && "$@" 0; } | jq -s '.[0] / .[1]'
}

echo "| added tasks | time | traffic | memory |"
echo "| --- | --- | --- | --- |"
for tasks in like "like share follow"; do
    for ((round = 0; round < ${1:-3}; round++)); do ratio step_time "$tasks"; done >ratios
    sent=$(ratio traffic "$tasks")
    LC_ALL=C printf '| %d | %.2f | %.2f | %.2f |\n' "$(wc -w <<<"$tasks")" "$(jq -s 'sort[length / 2 | floor]' ratios)" \
        "$sent" "$(jq -s '.[0] / .[1]' bytes-auto bytes-0)"
done

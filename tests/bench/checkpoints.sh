#!/usr/bin/env bash
# The cost of checkpoints, at one size of the data and at ten times that. Times are seconds.
#
#   tests/bench/checkpoints.sh [ROWS] [DIR]    (default: 300000 rows, then 3000000; DIR gets about 6 GB, default: /tmp)
#
# A training writes a checkpoint after its first epoch and continues:
#   pause   how much longer than the median the longest step took, in percent of the time of writing
#   lost    how much longer all steps took until it was written; cost: that in percent of the default interval
#   save    a checkpoint at the end;  load: that one, with an evaluation of 1,000 rows
#   chain   the same after increments that come close to checkpoint.increments_share
#
# MTPS names the program, and DATA a folder that keeps the generated data for the next time. Nothing else
# should run. Needs jq.
set -euo pipefail
shopt -s inherit_errexit
export LC_ALL=C
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
command -v jq >/dev/null || { echo "checkpoints.sh: jq is missing" >&2; exit 69; }
sizes=("${1:-300000}" $((10 * ${1:-300000})))
batch=4096 ids=8 links=8
if ((sizes[0] < 4 * batch)); then
    echo "checkpoints.sh: timing steps around a checkpoint takes $((4 * batch)) rows or more" >&2
    exit 64
fi
interval=600 # the default of checkpoint.every
mtps=$(realpath "${MTPS:-build/release/bin/mtps}")
work=$(mktemp -d "${2:-/tmp}/mtps-checkpoints-XXXXXX")
[ -n "${KEEP:-}" ] || trap 'rm -rf "$work"' EXIT

calc() { jq -n "$1"; }

quietly() { # command...: it ends, or stops as it was asked to
    "$@" >"$work/log" 2>&1 || [ $? = 75 ] || { cat "$work/log" >&2; return 1; }
}

least() { # SECONDS command...: the less of these and its wall time
    local start=$EPOCHREALTIME
    quietly "${@:2}"
    calc "[$1, $EPOCHREALTIME - $start] | min"
}

use_data() { # ROWS: sets $data and $options
    data=${DATA:-$work}/$1
    [ -f "$data/config.yaml" ] || quietly "$mtps" data synth tasks -n "$1" --eval-rows 1000 --id-features $ids \
        --ids "$1" --zipf 0.6 --dense 4 -o "$data"
    options=(-q -c "$data/config.yaml" --set "vars.dir=$data" --set "data.cache=$data/cache"
        --set tables.default.dim=16 --set "train.batch_size=$batch")
}

figures() { # RUN: last step, table rows, bytes a row, pause, lost, save. A step's record is written at its end.
    jq -rs '
        map(select(.kind == "train")) as $steps
        | map(select(.kind == "checkpoint")) as [$during, $last]
        | [range(1; $steps | length) | {step: $steps[.].step, since: $steps[. - 1].t, s: ($steps[.].t - $steps[. - 1].t)}] as $took
        | ($took | map(select(.step <= $during.step).s) | sort | .[length / 2 | floor]) as $median
        | ($took | map(select(.step > $during.step and .since <= $during.t) | .s - $median)) as $longer
        | $steps[-1]
        | [.step, .tables.rows, .tables.bytes / .tables.rows, 100 * ($longer | max) / $during.seconds,
           ($longer | add) + ([$during.t - .t, 0] | max), $last.seconds] | @tsv' "$1/metrics.jsonl"
}

checkpoints_of() { # ROWS
    local run=$work/run step rows bytes pause lost save every full chain load=infinite restore=infinite
    local train=("$mtps" train "${options[@]}" --run-dir "$run" --set checkpoint.keep=2)
    quietly "${train[@]}" --set train.epochs=1.6 --set 'log.every=1 steps' --set 'checkpoint.every=1 epochs'
    read -r step rows bytes pause lost save < <(figures "$run")
    full=$run/checkpoints/$(cat "$run/checkpoints/LATEST")
    every=$(calc "[0.2 * $rows / $links / $ids / $batch | floor, 1] | max")
    quietly "${train[@]}" --set train.epochs=100 --set checkpoint.increments=$links --set checkpoint.increments_share=10 \
        --set "checkpoint.every=$every steps" --until $(((step / every + links) * every))
    chain=("$run"/checkpoints/step-*)
    while [ "${chain[0]}" != "$full" ]; do # an older full one is no part of it
        rm -r "${chain[0]}"
        chain=("${chain[@]:1}")
    done
    for _ in 1 2; do
        load=$(least "$load" "$mtps" eval -q "$full")
        restore=$(least "$restore" "$mtps" eval -q "${chain[-1]}")
    done
    printf '| %d | %d | %.1f | %.1f | %.2f | %.2f | %d | %.2f | %.2f | %d | %d | %.2f |\n' "$1" "$rows" "$bytes" \
        "$pause" "$lost" "$(calc "100 * $lost / $interval")" "$(du -sm "$full" | cut -f 1)" "$save" "$load" \
        $((${#chain[@]} - 1)) "$(du -sm "$run/checkpoints" | cut -f 1)" "$(calc "$restore / $load")"
    rm -rf "$run"
}

echo "| rows | table rows | bytes a row | pause, % | lost | cost, % | MiB | save | load | increments | chain MiB | chain / load |"
echo "| --- | --- | --- | --- | --- | --- | --- | --- | --- | --- | --- | --- |"
for n in "${sizes[@]}"; do
    use_data "$n"
    checkpoints_of "$n"
done

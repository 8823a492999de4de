#!/usr/bin/env bash
# What model.members costs on one thread: time of a step, bytes of a checkpoint and of a
# bundle, and microseconds a scored row, alone and in a batch of 256. One member and K
# take turns for ROUNDS=5 rounds. Prints the medians of each and of their ratio, and the
# ratio's range. Needs jq. Rows are scored from prepared keys and from texts; for another
# CONFIG, ROWS names a csv file without quotes, or there are keys alone.
#
#   tests/bench/members.sh [K] [CONFIG]      (default: 4 configs/kuairand-best.yaml)
#
# BUILD names a build with -DMTPS_TESTS=ON. Nothing else should run.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
members=${1:-4}
config=${2:-configs/kuairand-best.yaml}
steps=100
bin=${BUILD:-build/tests}/bin
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
rows=${ROWS:-/dev/null}
if [ $# -lt 2 ]; then
    rows=$work/rows.csv
    zstd -dcq datasets/kuairand-pure/log_standard*.csv.zst | tr -d '"' | awk 'NR <= 20000' >"$rows"
fi

train() { # MEMBERS: milliseconds a step
    rm -rf "$work/$1/run"
    "$bin/mtps" train -c "$config" --json --run-dir "$work/$1/run" --set log.level=error \
        --set "model.members=$1" --set cluster.threads=1 --set data.eval=null \
        --set "train.max_steps=$steps" |
        jq -c --argjson members "$1" '{$members, step_ms: (1000 * .rows / .steps / .samples_per_s)}'
}

sizes() { # MEMBERS: exports the last training
    local dir=$work/$1
    "$bin/mtps" export --ckpt "$dir/run" -o "$dir/plain" --version 1 --without-joins --without-counters >/dev/null
    "$bin/mtps" export --ckpt "$dir/run" -o "$dir/joined" --version 1 --with-joins >/dev/null
    jq -nc --argjson members "$1" --argjson bundle "$(stat -c %s "$dir/plain/1/model.mtps")" \
        --argjson checkpoint "$(du -sb "$dir/run/checkpoints" | cut -f1)" \
        '{$members, checkpoint_mb: ($checkpoint / 1e6), bundle_mb: ($bundle / 1e6)}'
}

score() { # MEMBERS: microseconds a row
    "$bin/bench_infer" "$work/$1/joined/1/model.mtps" <"$rows" | jq -sc --argjson members "$1" '
        def a_row($from; $n): .[] | select(.name == "infer.\($from).batch\($n)").value / $n;
        {$members, row_us: a_row("keys"; 1), row_in_batch_us: a_row("keys"; 256)}
        + ({text_row_us: a_row("texts"; 1), text_row_in_batch_us: a_row("texts"; 256)} // {})'
}

# What a ratio compares runs back to back: a shared machine's speed drifts within a minute.
in_turn() { # FUNCTION ROUNDS
    for _ in $(seq "$2"); do
        "$1" 1
        "$1" "$members"
    done
}

{
    in_turn train "${ROUNDS:-5}"
    in_turn sizes 1
    in_turn score "${ROUNDS:-5}"
} | jq -sr '
    def median: sort | .[length / 2 | floor];
    group_by(.members) as $runs
    | (reduce .[] as $line ({}; . + $line) | keys_unsorted[]) as $key
    | [$runs[0, -1] | map(.[$key] | numbers)] | (transpose | map(.[1] / .[0])) as $ratios
    | [$key, ((.[] | median), ($ratios | median, min, max) | . * 100 | round / 100)] | @tsv'

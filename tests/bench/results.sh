#!/usr/bin/env bash
# Measures the speeds of training, counters, scoring, serving and publishing on this machine, and prints their tables.
#
#   tests/bench/results.sh [ROUNDS] [DIR]        peers/rounds.sh has the settings
#
# It builds build/release unless MTPS names the program. It needs wrk and curl, and nothing else should run.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
rounds=${1:-5}
dir=$(realpath -m "${2:-build/peers}")
python=${PYTHON:-python3}
[ -n "${MTPS:-}" ] || launch/build.sh build/release -DCMAKE_BUILD_TYPE=Release -DMTPS_TESTS=ON -- mtps bench_infer
MTPS=$(realpath "${MTPS:-build/release/bin/mtps}")
export MTPS PRECISIONS=f32

section() { # TITLE command...: prints the tables and the description of the machine, without the single rounds
    printf '\n### %s\n\n' "$1"
    "${@:2}" | grep -E '^(\||medians|resident)|^[a-z]+ [0-9]+\.[0-9]'
}
section Training tests/bench/peers/training.sh "$rounds" "$dir"
section "Models from blocks" tests/bench/peers/blocks.sh "$rounds" "$dir"
section "Large networks" "$python" tests/bench/peers/in_turn.py --dir "$dir"
printf '\n### Counters\n\n'
"$python" tests/bench/counters.py "$MTPS" --rounds "$rounds"
section Scoring tests/bench/peers/scoring.sh "$rounds" "$dir"
section Serving tests/bench/serve_speed.sh 5
section "Serving with --project" env PROJECT=1 tests/bench/serve_speed.sh 5
section "From a file to a served score" "$python" tests/bench/publish.py latency
section "From a file to changed features" "$python" tests/bench/publish.py counters
[ -f "$dir/hours/lr.yaml" ] || "$python" tests/bench/peers/click_log.py "$dir/hours" --rows 1000000 --files 8
section "Following with lr" "$python" tests/bench/publish.py throughput "$dir/hours" --model lr --rounds "$rounds"
section "Following with dnn" "$python" tests/bench/publish.py throughput "$dir/hours" --model dnn --rounds 1

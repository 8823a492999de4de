#!/usr/bin/env bash
# long_run.sh [ARGUMENT...]: the processor time of training and scoring while a strong weight decay
# takes unused weights to 0. The arguments go to `mtps train`. MTPS names the program.
# Only a processor that is slow on subnormal numbers, such as Intel's, shows a difference.
set -euo pipefail
mtps=$(realpath "${MTPS:-build/release/bin/mtps}")
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"

rows() {
    awk -v rows="$1" 'BEGIN {
        srand(1); print "user,video,click,like"
        for (n = 0; n < rows; n++) {
            u = int(rand() * 500); v = int(rand() * 300)
            printf "u%d,v%d,%d,%d\n", u, v, rand() < v / 600 + u / 2000, rand() < v / 3000
        }
    }'
}
rows 20000 >log.csv
rows 100000 >requests.csv
cat >model.yaml <<'YAML'
version: 2
data: {train: log.csv, cache: cache}
features: [{names: [user, video]}]
tasks: {click: click, like: like}
model: {type: mmoe, experts: {count: 4, layers: [64]}, towers: {layers: [32], activation: silu}}
train: {epochs: 40, batch_size: 64, optimizer: {adam: {lr: 0.01, weight_decay: 3}}}
cluster: {threads: 1}
YAML

seconds() {
    local TIMEFORMAT=%U
    { time "$@" >out 2>&1; } 2>&1 || grep -q '^stopped at step' out || { cat out >&2 && exit 1; }
}

echo "until step, seconds for these 500 steps, seconds to score 100,000 rows"
for step in $(seq 500 500 4000); do
    training=$(seconds "$mtps" train model.yaml --run-dir run --until "$step" "$@")
    "$mtps" export run -o "bundle-$step" >/dev/null 2>&1
    scoring=$(seconds "$mtps" predict --bundle "bundle-$step" -i requests.csv -o "scores-$step.csv")
    echo "$step $training $scoring"
done

#!/usr/bin/env bash
# What one task's own embeddings cost at dim 16: the processor time of a training, as the least of
# ROUNDS (default: 5), and the bytes of the tables in its checkpoint, each over those without them.
#
#   MTPS=PROGRAM tests/bench/own_dim.sh [ROUNDS]
set -euo pipefail
cd "$(dirname "$0")/../.."
mtps=${MTPS:-build/release/bin/mtps}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# A small network on many rare ids is the worst case, because its time goes into the tables.
awk 'BEGIN { srand(1); print "user,item,shop,hour,click,is_like"
    for (n = 0; n < 400000; n++)
        printf "%d,%d,%d,%d,%d,%d\n", 200000 * rand() ^ 2, 100000 * rand() ^ 3, 5000 * rand() ^ 2, n % 24,
            rand() < 0.3, rand() < 0.1 }' >"$work/ids.csv"
cat >"$work/rare-ids.yaml" <<YAML
version: 2
data: {train: $work/ids.csv}
features: [{names: [user, item, shop, hour]}]
tasks: {click: {label: click}}
model: {type: mmoe, experts: {count: 4, layers: [32]}, towers: {layers: [32]}}
train: {batch_size: 1024}
YAML

measure() { # CONFIG OWN-DIM EPOCHS: prints that dim, seconds and bytes
    local TIMEFORMAT='%U %S' times
    rm -rf "$work/run"
    times=$({ time "$mtps" train -c "$1" --run-dir "$work/run" --set cluster.threads=1 \
        --set "data.cache=$work/cache" --set data.eval=null --set tables.default.dim=16 \
        --set checkpoint.every=never --set "train.epochs=$3" \
        --set "tasks.like={label: is_like, own_dim: $2}" &>"$work/log"; } 2>&1) || { cat "$work/log" >&2 && exit 1; }
    echo "$2 $times $(cat "$work"/run/checkpoints/step-*/sparse* | wc -c)"
}

echo "| model | time | bytes |"
echo "| --- | --- | --- |"
for config in configs/kuairand-hot-base.yaml "$work/rare-ids.yaml"; do
    measure "$config" 0 0.01 >/dev/null # fills the cache
    for ((round = 0; round < ${1:-5}; round++)); do
        measure "$config" 0 2
        measure "$config" 1 2
    done | awk -v name="$(basename "$config" .yaml)" '
        { if (!($1 in time) || $2 + $3 < time[$1]) time[$1] = $2 + $3; bytes[$1] = $4 }
        END { printf "| %s | %.2f | %.2f |\n", name, time[1] / time[0], bytes[1] / bytes[0] }'
done

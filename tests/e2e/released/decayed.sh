#!/usr/bin/env bash
# Long runs, and what 0.8.0 stored after one, do not compute with subnormal numbers. Those are slow only on
# some processors, so they are counted.
#
# stored/decayed.tar.zst has a run of 0.8.0, two bundles of it and its scores. Weight decay has made weights
# and states subnormal, and the table `city` began so. This script writes that archive to FILE with the
# arguments `record FILE`, when MTPS is that release.
# shellcheck disable=SC2154 # err: lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

awk 'BEGIN { print "user,video,city,click"
    for (n = 0; n < 640; n++) {
        u = n * 7 % 20; v = (n * 5 + int(n / 31)) % 12
        printf "u%d,v%d,c%d,%d\n", u, v, n % 3, n * 37 % 101 < 7 * v + u
    } }' >log.csv
head -n 41 log.csv >requests.csv
cat >model.yaml <<'YAML'
version: 2
data: {train: log.csv, cache: cache}
features: [{names: [user, video, city]}]
tables:
  default: {dim: 8, optimizer: {adam: {lr: 0.02}}}
  city: {init: {normal: 1e-40}, optimizer: {sgd: {lr: 0}}}
tasks: {click: click}
model: {type: share_bottom, bottom: {layers: [16]}, towers: {layers: [8]}}
train: {epochs: 600, batch_size: 64, optimizer: {adam: {lr: 0.05, beta1: 0.5, beta2: 0.8, weight_decay: 0.6}}}
cluster: {threads: 1}
checkpoint: {keep: 1}
YAML
train=("$MTPS" train model.yaml)

if [ "${1:-}" = record ]; then
    "${train[@]}" --run-dir old --until 4000 || true
    "$MTPS" export old -o plain && "$MTPS" export old --project -o projected &&
        "$MTPS" predict --bundle plain -i requests.csv -o scores.csv &&
        tar --zstd --owner 0 --group 0 -cf "$2" old/checkpoints old/config.yaml plain projected scores.csv
    exit
fi
tar --zstd -xf "$TOP/tests/e2e/released/stored/decayed.tar.zst"
python=$(python_with ctypes) || skip "no Python"
export PYTHONPATH=$TOP/serve/python:$TOP/tests/e2e/export PYTHONDONTWRITEBYTECODE=1
export MTPS_INFER_LIBRARY=${BUILD:?}/serve/libmtps_infer.so
probe=("$python" "$TOP/tests/e2e/released/decayed.py")

for bundle in plain projected; do
    different "the $bundle bundle of 0.8.0 has subnormal numbers" 0 "$("${probe[@]}" count "$bundle")"
    expect_exit 0 "  and gives its scores without computing with them" "${probe[@]}" score "$bundle"
done
expect_exit 0 "its checkpoint is exported" "$MTPS" export old --project -o again
same "  without subnormal numbers" 0 "$("${probe[@]}" count again)"
expect_exit 0 "  and with the same scores" "${probe[@]}" score again

# The score is 2e12 sigmoid(w z) for some weight w, so gates below 2^-50 give the scores below 0.0018.
awk 'BEGIN { print "z,ms,y"; for (z = -1000; z < 1000; z++) print z / 2 ",1e12," z % 2 }' >gates.csv
cat >gates.yaml <<'YAML'
version: 2
data: {train: gates.csv, cache: cache}
features: [{names: [z, ms], kind: dense, transform: []}]
tasks: {y: {label: y, loss: mse}}
model: {type: blocks, blocks: [{name: gated, gate: {by: z, layers: []}, of: ms}], output: gated}
train: {max_steps: 1, optimizer: {sgd: {lr: 0}}}
cluster: {threads: 1}
YAML
expect_exit 0 "a gate scales a huge input" "$MTPS" train gates.yaml --run-dir gates
expect_exit 0 "  and is scored" "$MTPS" predict gates gates.csv -o gated.csv
different "  also where it is tiny" 0 "$(awk 'NR > 1 && $1 > 0 && $1 < 1e-6' gated.csv | wc -l)"

need h5dump
subnormals() { # RUN
    local last file
    last=$1/checkpoints/$(cat "$1/checkpoints/LATEST")
    for file in "$last"/dense.h5 "$last"/sparse-*.h5; do
        h5dump -m %g "$file" || echo "unreadable e-40"
    done | { grep -cE 'e-(39|4[0-9])' || true; }
}
different "its checkpoint has subnormal numbers" 0 "$(subnormals old)"
hot=("${train[@]}" --set 'hot_start={from: old, mode: all, relearn: true}')
expect_exit 0 "a hot start from it is frozen" "${hot[@]}" --run-dir frozen --set train.max_steps=2 \
    --set 'hot_start.freeze=[{names: ["table/*", "bottom/*"]}]'
same "  and has none" 0 "$(subnormals frozen)"
expect_exit 0 "another decays at a scaled rate" "${hot[@]}" --run-dir scaled --set train.max_steps=1200 \
    --set 'hot_start.lr_scale={"*": 0.5}' --set train.optimizer.adam.weight_decay=4
same "  and has none" 0 "$(subnormals scaled)"
run "${train[@]}" --run-dir old --until 4001
check "the run resumes for one step" grep -q 'committed step=4001 ' "$err"
same "  and has none" 0 "$(subnormals old)"

expect_exit 0 "a new run is as long" "${train[@]}" --run-dir new --set train.max_steps=4000
same "  and has none" 0 "$(subnormals new)"
# Weights pass the limit after about 1,100 steps. On x86, the parts use different instruction sets.
for part in 1100:-AVX512F 1200:-AVX512F,-AVX2,-FMA 4000:; do
    GLIBC_TUNABLES=glibc.cpu.hwcaps=${part#*:} expect_exit 0 "another goes on to step ${part%:*}" \
        "${train[@]}" --run-dir resumed --set "train.max_steps=${part%:*}"
done
same "  and ends with the same bits" "$(digest new)" "$(digest resumed)"
finish

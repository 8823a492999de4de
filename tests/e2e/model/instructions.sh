#!/usr/bin/env bash
# Training in f32 gives one model with AVX-512, AVX2 and plain C. OpenBLAS gives nearly the same.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
# Layers are wide enough that products skip the zeros of ReLU.
common=(-c small.yaml --set data.eval=null --set data.cache=cache --set train.max_steps=6 --set train.batch_size=256
    --set train.lanes=1 --set 'model.experts={count: 2, layers: [72, 64]}' --set cluster.threads=1)
attention='features.tags.pool={attention: {target: item, layers: [20, 8]}}'
declare -A without=([avx2]=-AVX512F [plain]='-AVX512F,-AVX2,-FMA')

restricted() { # SET command...
    GLIBC_TUNABLES=glibc.cpu.hwcaps=${without[$1]} "${@:2}"
}

sets=(plain)
if grep -qw avx2 /proc/cpuinfo; then sets+=(avx2); fi

one_model() { # NAME --set...
    local name=$1 set
    shift
    expect_exit 0 "$name: a run" "$MTPS" train "${common[@]}" "$@" --run-dir "runs/$name"
    for set in "${sets[@]}"; do
        expect_exit 0 "$name: with $set" restricted "$set" "$MTPS" train "${common[@]}" "$@" --run-dir "runs/$name-$set"
        check "$name: the log names $set" grep -qE "lanes?  $set\$" "$err"
        same "$name: the same bits" "$(digest "runs/$name")" "$(digest "runs/$name-$set")"
    done
}

one_model attention --set "$attention" --set train.form=gather --set model.members=2
one_model project --set train.form=project --set model.balance=pcgrad --set tables.default.optimizer=ftrl \
    --set train.clip_norm=0.1
one_model norms --set model.experts.norm=layer --set model.experts.dropout=0.2 --set model.experts.activation=gelu \
    --set model.towers.activation=silu --set model.cross.layers=1 --set model.balance=uncertainty
one_model deepfm --set model.type=deepfm --set tables.default.optimizer=adam

blas=(--set "$attention" --set train.form=gather --set model.members=2 --set train.products=blas)
for threads in 1 3; do
    expect_exit 0 "OpenBLAS with $threads threads" "$MTPS" train "${common[@]}" "${blas[@]}" \
        --set "cluster.threads=$threads" --run-dir "runs/blas-$threads"
done
check "the log names OpenBLAS" grep -q 'OpenBLAS' "$err"
same "threads do not change its bits" "$(digest runs/blas-1)" "$(digest runs/blas-3)"
for run in attention blas-1; do
    expect_exit 0 "$run is scored" "$MTPS" predict --ckpt "runs/$run" --set 'data.eval.files=[eval.csv]' -o "$run.csv"
done
difference=$(paste -d, attention.csv blas-1.csv | awk -F, 'NR > 1 { for (i = 1; i <= NF / 2; i++) {
    d = $i - $(i + NF / 2); if (d * d > most) most = d * d } } END { print (NR > 1000 ? sqrt(most) : 1) }')
check "its scores agree with those of the own kernels ($difference)" awk -v d="$difference" 'BEGIN { exit !(d < 1e-4) }'
finish

#!/usr/bin/env bash
# Training in f32 gives the golden digests with AVX2, in plain C and with another C library.
# OpenBLAS gives nearly the same models.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/model/golden_models.sh"

find_lesser_sets
for set in "${lesser_sets[@]}"; do
    MTPS_VERBOSE=1 golden_everywhere "with $set" restricted "$set" "$MTPS"
    check "the log names $set" grep -qE "lanes?  $set\$" "$err"
    trains_golden bf16 "with $set" restricted "$set" "$MTPS"
done
golden_everywhere "with another qsort and libm" env "LD_PRELOAD=$BUILD/tests/libmtps_other_libc.so" \
    "ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0" "$MTPS"

expect_exit 0 "the own kernels" "$MTPS" train -c mmoe.yaml --run-dir runs/own
for threads in 1 3; do
    MTPS_VERBOSE=1 expect_exit 0 "OpenBLAS with $threads threads" "$MTPS" train -c mmoe.yaml --set train.products=blas \
        --set "cluster.threads=$threads" --run-dir "runs/blas-$threads"
done
check "the log names OpenBLAS" grep -q 'OpenBLAS' "$err"
same "threads do not change its bits" "$(digest runs/blas-1)" "$(digest runs/blas-3)"
for run in own blas-1; do
    expect_exit 0 "$run is scored" "$MTPS" predict --ckpt "runs/$run" --set data.eval=golden.csv -o "$run.csv"
done
difference=$(paste -d, own.csv blas-1.csv | awk -F, 'NR > 1 { for (i = 1; i <= NF / 2; i++) {
    d = $i - $(i + NF / 2); if (d * d > most) most = d * d } } END { print (NR > 1000 ? sqrt(most) : 1) }')
check "its scores agree with those of the own kernels ($difference)" awk -v d="$difference" 'BEGIN { exit !(d < 1e-4) }'
finish

#!/usr/bin/env bash
# This build trains the golden models to their digests, and so gives the same bits as every other.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/model/golden_models.sh"

golden_everywhere "in one process" "$MTPS"

run restricted avx2 "$MTPS" train -c bf16.yaml --run-dir runs/bf16
if grep -qE 'products use (amx|avx512_bf16)' "$err"; then
    skip_cases "bf16 by f32 vectors, which this C library cannot select"
else
    same "bf16 has its digest without bf16 instructions" "$(digest runs/bf16)" "${golden[bf16]}"
fi
finish

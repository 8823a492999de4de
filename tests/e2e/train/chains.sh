#!/usr/bin/env bash
# Random chains of nightly hot starts lose no label, and learn no unchanged period twice.
# MTPS_CHAINS=200 runs more of them.
. "${TOP:?}/tests/e2e/lib.sh"

expect_exit 0 "every chain agrees with an independent count" \
    python3 "$TOP/tests/e2e/train/chains.py" "$MTPS" 0 "${MTPS_CHAINS:-16}"
finish

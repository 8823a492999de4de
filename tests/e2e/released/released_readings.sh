#!/usr/bin/env bash
# Counters beside a decimal comma, and the requests to a model of JSON Lines, in this release and in models of 0.13.0.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/released/released_lib.sh
. "$TOP/tests/e2e/released/released_lib.sh"
python=$(python_with json) || skip "there is no Python"
export PYTHONPATH=$TOP/serve/python MTPS_INFER_LIBRARY=$BUILD/serve/libmtps_infer.so PYTHONDONTWRITEBYTECODE=1

unpack readings
expect_exit 0 "stored models keep their scores or warn, and counters keep their values" \
    "$python" "$TOP/tests/e2e/released/released_readings.py" "$MTPS"
finish

#!/usr/bin/env bash
# A start carries all that was learnt, and nothing that was erased. The arguments name classes of carried.py.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
python=$(python_with pandas) || skip "no Python has pandas"
export MTPS_PYTHON=$python MTPS_PROGRAM=$MTPS PYTHONPATH=$TOP/serve/python MTPS_INFER_LIBRARY=$BUILD/serve/libmtps_infer.so
for subject in "$@"; do
    expect_exit 0 "$subject" "$python" -B "$TOP/tests/e2e/hot/carried.py" "$subject"
done
finish

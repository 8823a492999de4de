#!/usr/bin/env bash
# Hot starts that grow a model, switch the tables' optimiser, or begin from `lr` (growth.py).
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/retrain/night_lib.sh
. "$TOP/tests/e2e/retrain/night_lib.sh"
python=$(python_with h5py) || skip "no Python with h5py"
for d in 1 2 3 4; do day $d 500 >$d.csv; done
expect_exit 0 "learnt rows are skipped, sums of squares carry over, and hints lead on" "$python" -B "$TOP/tests/e2e/hot/growth.py"
finish

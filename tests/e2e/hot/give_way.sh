#!/usr/bin/env bash
# A hot start that would be worse than a training from scratch gives way to one (give_way.py).
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
python=$(python_with h5py) || skip "no Python with h5py"
expect_exit 0 "a changed model is trained from scratch, unless that would lose something" "$python" -B "$TOP/tests/e2e/hot/give_way.py"
finish

#!/usr/bin/env bash
# A hot start goes by block: edits of a trained graph keep its scores and its optimiser state, and
# what has another meaning is restarted.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with json) || skip "no Python"
expect_exit 0 "each edit keeps what it should" "$python" "$TOP/tests/e2e/hot/hot_blocks.py"
finish

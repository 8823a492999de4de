#!/usr/bin/env bash
# A hot start across a change of each key that shapes a feature or a task (hot_meaning.py).
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with json) || skip "no Python"
expect_exit 0 "every change is refused, or is no worse than a cold start" \
    "$python" "$TOP/tests/e2e/hot/hot_meaning.py"
finish

#!/usr/bin/env bash
# What a hot start does to the optimisers' state, to padded vectors and to repeated keys (hot_optimizer.py).
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with json) || skip "no Python"
expect_exit 0 "the loaded state fits the new run" "$python" -B "$TOP/tests/e2e/hot/hot_optimizer.py"
finish

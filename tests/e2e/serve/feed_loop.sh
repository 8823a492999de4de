#!/usr/bin/env bash
# docs/serve/impressions.md: simulated users with known tastes reach a feed only over HTTP and through files.
. "${TOP:?}/tests/e2e/lib.sh"
need_server

python=$(python_with numpy) || skip "it needs NumPy"
expect_exit 0 "the loop gives more true likes than events alone, and a good new item rises" \
    "$python" -B "$TOP/tests/e2e/serve/feed_loop.py"
finish

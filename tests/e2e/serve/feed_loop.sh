#!/usr/bin/env bash
# docs/impressions.md: simulated users with known tastes reach a feed only over HTTP and through files.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"

python3 -c 'import numpy' 2>/dev/null || skip "it needs NumPy"
expect_exit 0 "the loop gives more true likes than events alone, and a good new item rises" ask feed_loop.py
finish

#!/usr/bin/env bash
# docs/serve/impressions.md: simulated users with known tastes reach a feed only over HTTP and through files.
# With the argument `whole`, the loop runs for ten days, and is compared with a feed that learns from events alone.
. "${TOP:?}/tests/e2e/lib.sh"
need_server

python=$(python_with numpy) || skip "it needs NumPy"
sentence="a feed goes over to its own impressions, and explores as its draft says"
[ "${1:-}" != whole ] || sentence="the loop gives more true likes than events alone, and a good new item rises"
expect_exit 0 "$sentence" "$python" -B "$TOP/tests/e2e/serve/feed_loop.py" "$@"
finish

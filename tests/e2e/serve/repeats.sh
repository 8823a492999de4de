#!/usr/bin/env bash
# The figures of "buy again" and "discover" are those of real requests, and of rivals that a script computes.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"

for case in blended unseen_only no_seen_items named_list hot_start no_repeats; do
    expect_exit 0 "$case" ask repeats.py "$case"
done
finish

#!/usr/bin/env bash
# The weights of a feed are those that a script fits, and a draft's weights do not know its test rows.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"

for case in fitted drafted; do
    expect_exit 0 "$case" ask feed_weights.py "$case"
done
finish

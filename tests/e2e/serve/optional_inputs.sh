#!/usr/bin/env bash
# A request may bring the columns of side tables, and may ask for the values of its features.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"
# shellcheck source=tests/e2e/serve/rank_data.sh
. "$TOP/tests/e2e/serve/rank_data.sh"
expect_exit 0 "a model" "$MTPS" train -c rank.yaml
expect_exit 0 "a bundle with its side tables" "$MTPS" export runs/rank -o bundle --with-joins
expect_exit 0 "and one without" "$MTPS" export runs/rank -o bare --without-joins
ask_server "all forms of requests give the scores of rows that were joined before" bundle optional_inputs.py
finish

#!/usr/bin/env bash
# configs/kuairand-histories.yaml, served from ids and the user's latest events, gives the scores
# that its checkpoint gives the same rows in the whole log.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"
small_kuairand
finish

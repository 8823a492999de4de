#!/usr/bin/env bash
# Explored lists, further pages and related items, in the server, the library and the command.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"

expect_exit 0 "a log and a table of items" ask feed_lists.py data
expect_exit 0 "a model that reads histories" "$MTPS" train -c history.yaml
expect_exit 0 "its bundle" "$MTPS" export runs/history -o history --with-counters
expect_exit 0 "a model that reads users' ids, and has other items in another order" "$MTPS" train -c ids.yaml
expect_exit 0 "its bundle" "$MTPS" export runs/ids -o ids --with-counters
ask_server "the lists are those that the scores and the files call for" history feed_lists.py check
finish

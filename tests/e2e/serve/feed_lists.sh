#!/usr/bin/env bash
# Explored lists, further pages and related items, in the server, the library and the command.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"

expect_exit 0 "a log and a table of items" ask feed_lists.py data
expect_exit 0 "a model that reads histories" "$MTPS" train -c history.yaml
expect_exit 0 "its bundle" "$MTPS" export runs/history -o history --with-counters
expect_exit 0 "a model that reads users' ids, and has other items in another order" "$MTPS" train -c ids.yaml
expect_exit 0 "its bundle" "$MTPS" export runs/ids -o ids --with-counters --item-vectors items.csv
expect_exit 0 "explored lists of a file" "$MTPS" recommend history -i users.csv --top-k 5 --explore --new-share 0.5 --explore-seed 3 -o explored.csv
expect_exit 0 "with one thread" "$MTPS" recommend history -i users.csv --top-k 5 --explore --new-share 0.5 --explore-seed 3 --set cluster.threads=1 -o one.csv
check "have the same bytes" cmp explored.csv one.csv
expect_exit 0 "with another seed" "$MTPS" recommend history -i users.csv --top-k 5 --explore --new-share 0.5 -o other.csv
different "differ" "$(cat explored.csv)" "$(cat other.csv)"
expect_exit 64 "a share without --explore" "$MTPS" recommend history -i users.csv --new-share 0.5
expect_exit 64 "a share above 1" "$MTPS" recommend history -i users.csv --explore --new-share 2
expect_exit 0 "related items of a file" "$MTPS" recommend history -i given.csv --similar --top-k 5 -o related.csv
expect_exit 0 "users need no columns for a counter that only a label reads" "$MTPS" recommend ids -i users.csv
expect_exit 0 "nor do items" "$MTPS" recommend ids -i items.csv --similar --top-k 1
expect_exit 64 "a file without items" "$MTPS" recommend history -i users.csv --similar
ask_server "the lists are those that the scores and the files call for" history feed_lists.py check
finish

#!/usr/bin/env bash
# From a user's id to a list: the server, the library and the command agree with sorting all items.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"

expect_exit 0 "a log and its side tables" ask recommend.py data
expect_exit 0 "a model" "$MTPS" train -c feed.yaml
expect_exit 0 "one with data.group alone" "$MTPS" train -c feed.yaml --run-dir runs/grouped --set data.user=null --set data.group=user
expect_exit 0 "a bundle without histories" "$MTPS" export runs/feed -o bare --without-joins --without-counters --item-vectors items.csv
check "is exported with a warning" grep -q "remove --without-counters" "$err"
expect_exit 0 "it has the scores of the checkpoint" "$MTPS" verify-export runs/feed --bundle bare
check "also in its lists" grep -q "lists out of 300 items" "$out"

# After training, an item leaves the table, one joins it, and one comes with an invalid price.
sed -i '/^i5,/d' items.csv
printf '%s\n' new,3,10,1 broken,3,cheap,1 >>items.csv
expect_exit 0 "a bundle with histories" "$MTPS" export runs/feed -o bundle --with-counters --with-joins
expect_exit 0 "lists of the run" "$MTPS" recommend runs/feed -i users.csv --top-k 7 -o run.csv
check "which name the item that is never recommended" grep -q "1 of the 301 items.*item broken" "$err"
expect_exit 0 "lists of the bundle" "$MTPS" recommend bundle -i users.csv --top-k 7 --by next \
    --filter 'price < 20' --max-per brand=2 --set cluster.threads=2 -o bundle.csv
ask_server "all lists are those of sorting every item" bundle recommend.py check

expect_exit 0 "one thread" "$MTPS" recommend runs/feed -i users.csv --top-k 7 --set cluster.threads=1 -o one.csv
check "gives the same bytes" cmp run.csv one.csv
expect_exit 0 "data.group stands in for data.user" "$MTPS" recommend runs/grouped -i users.csv --top-k 7 -o grouped.csv
check "and gives the same lists" cmp run.csv grouped.csv
expect_exit 64 "a misspelt column" "$MTPS" recommend bundle -i users.csv --filter 'prize < 2' -o run.csv
check "leaves the earlier file" cmp run.csv one.csv
expect_exit 64 "a file without users" "$MTPS" recommend bundle -i items.csv
expect_exit 73 "the input as the output" "$MTPS" recommend bundle -i users.csv -o users.csv

expect_exit 0 "a catalogue of the log" "$MTPS" train -c log.yaml --publish published
expect_exit 0 "its published version recommends" ask recommend.py published
finish

#!/usr/bin/env bash
# list_log.sh [store]: the log of served lists in a folder, or at an address.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"

if [ "${1:-}" = store ]; then
    why=$(python3 "$TOP/tests/lib/store.py" missing)
    [ -z "$why" ] || skip "$why"
fi
expect_exit 0 "a log, and three models of it" ask list_log.py models
if [ "${1:-}" = store ]; then
    expect_exit 0 "a store that fails, is down or sees kills gets each row at most once" ask list_log.py store
    finish
    exit
fi
expect_exit 0 "the rows of each model are those of its answers" ask list_log.py rows
expect_exit 0 "the model gives a logged row its logged scores, whatever its texts are" ask list_log.py values
expect_exit 0 "a column has one type, whatever the route and the spelling" ask list_log.py types
expect_exit 0 "the model's columns keep their names and their unit of time" ask list_log.py names
expect_exit 0 "a followed job learns all rows, also when a version adds inputs and scores" ask list_log.py follow
expect_exit 0 "20 kills of two replicas break and double no row" ask list_log.py kills
expect_exit 0 "a full disk fails no request, and each row is written or counted" ask list_log.py full_disk
expect_exit 0 "a hung disk delays no request, and does not keep the server from stopping" ask list_log.py hung_disk
touch file
expect_exit 73 "a place that is no folder is refused at the start" "$MTPS" serve --bundle feed --port 0 --log-lists file/lists
check "with a hint" grep -q -- "--log-lists" "$err"
expect_exit 64 "so is an address of an unknown kind" "$MTPS" serve --bundle feed --port 0 --log-lists ftp://localhost/lists
finish

#!/usr/bin/env bash
# mtps init --from-feed: feeds of several forms go on with their own logs of lists.
. "${TOP:?}/tests/e2e/lib.sh"
need_server

form() { python3 -B "$TOP/tests/e2e/init/from_feed.py" "$1"; }
expect_exit 0 "odd names and kinds, a side table, and displays" form odd
expect_exit 0 "short-lived items without kinds, and events in JSON Lines" form news
expect_exit 0 "a feed without times or a header line" form untimed
expect_exit 0 "conditions that were written by hand" form by_hand

cd by_hand || exit 1
step() { "$MTPS" init --from-feed "$1" --data "$2" --actions "${@:3}"; }
expect_error 64 "server's log of lists" "the lists alone are refused" "$MTPS" init --data served/feed
check "and the hint names the option" grep -q -e --from-feed "$err"
expect_error 64 "needs three options" "the events are needed" "$MTPS" init --from-feed feed.yaml --data served/feed
expect_error 64 "no event names its list" "events without a request's id" step feed.yaml served/feed events
expect_error 64 "already has ranking tasks" "a second step" step next/step.yaml served/feed actions
expect_error 64 "not a server's log" "other rows than lists" step feed.yaml ../news/actions actions
expect_error 73 "includes this file" "the feed's file is kept" step feed.yaml served/feed actions -o feed.yaml --force
sed -i 1s/stars/points/ actions/0.csv
expect_error 64 "feed.yaml:.*stars >= 4" "a condition without its column" step feed.yaml served/feed actions
finish

#!/usr/bin/env bash
# The rules of a request: filters on lists and counters, several limits, the limit on work, and
# what the server says about requests that differ from training.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"

expect_exit 0 "a log and its items" ask request_rules.py data
expect_exit 0 "a model" "$MTPS" train -c feed.yaml --run-dir run
expect_exit 0 "its bundle" "$MTPS" export run -o bundle --with-counters --with-joins
expect_exit 0 "filters read lists and counters" ask request_rules.py filters
expect_exit 0 "several limits give the lists of a plain search in rounds" ask request_rules.py limits
expect_exit 0 "too much work is refused, whatever is cached" ask request_rules.py work
expect_exit 0 "also in batches" ask request_rules.py work --batch-rows 64
expect_exit 0 "health checks are answered during a long request" ask request_rules.py health
expect_exit 0 "lists, users and events are watched" ask request_rules.py watching

expect_exit 0 "a model that knows users by their history" "$MTPS" train -c history.yaml --run-dir history
expect_exit 0 "its bundle without counters" "$MTPS" export history -o bare --without-counters
check "names what requests must send" grep -q "each request must send.*history" "$err"
expect_exit 0 "and a request with an id names what it lacks" ask request_rules.py bare
finish

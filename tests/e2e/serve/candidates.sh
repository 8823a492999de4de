#!/usr/bin/env bash
# retrieve.candidates, retrieve.keep_seen and drop_seen: lists have the items that the log calls for.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"
retrieve=tasks.next.retrieve

expect_exit 0 "a shop's log" ask candidates.py data
expect_exit 0 "a model" "$MTPS" train -c shop.yaml --run-dir run
expect_exit 0 "its bundle" "$MTPS" export run -o shop --with-counters
expect_exit 0 "an export without both keys" "$MTPS" export run -o plain --with-counters \
    --set $retrieve.candidates=null --set $retrieve.keep_seen=false
expect_exit 0 "one with a list that nothing else reads" "$MTPS" export run -o bought --with-counters \
    --set "$retrieve.candidates=[bought]"
expect_exit 0 "one without states" "$MTPS" export run -o bare --without-joins --without-counters
check "is exported with a warning" grep -q "retrieve.candidates adds no items" "$err"
expect_exit 0 "a model without seen items" "$MTPS" train -c shop.yaml --run-dir none --set $retrieve.seen=none \
    --set $retrieve.candidates=null
expect_exit 0 "its bundle" "$MTPS" export none -o unseen --with-counters
expect_exit 0 "new items from the command" "$MTPS" recommend shop -i users.csv --drop-seen -o new.csv
ask_server "the lists are those of the log" shop candidates.py check

expect_exit 64 "both flags" "$MTPS" recommend shop -i users.csv --drop-seen --keep-seen
expect_exit 0 "new items by a short history" "$MTPS" recommend unseen -i users.csv --drop-seen
check "come with a warning" grep -q "others may be repeated" "$err"
expect_exit 0 "a model without any list" "$MTPS" train -c shop.yaml --run-dir ids --set data.counters=null \
    --set ranking=null --set 'features=[{names: [user, item]}]' --set $retrieve.seen=none --set $retrieve.candidates=null
expect_exit 64 "cannot give new items" "$MTPS" recommend ids -i users.csv --drop-seen
check "and says what to do" grep -q "retrieve.keep_seen: true in place of seen: none" "$err"
expect_exit 0 "both keys may change on resume" "$MTPS" train -c shop.yaml --run-dir run --resume require \
    --set train.epochs=2 --set $retrieve.keep_seen=false --set "$retrieve.candidates=[demand]"

refuses() { # MESSAGE SETTING
    expect_exit 64 "$2 is refused" "$MTPS" train -c shop.yaml --run-dir refused --set "$retrieve.$2"
    check "with its reason" grep -q "$1" "$err"
}
refuses "'demnd' is not in data.counters" "candidates=[demnd]"
refuses "'had' is not a count, sum or mean of the item" "candidates=[had]"
refuses "'shelves' is not a list of the user's items" "candidates=[shelves]"
refuses "because retrieve.seen is set" seen=none
finish

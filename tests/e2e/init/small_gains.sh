#!/usr/bin/env bash
# Trials that have all rows of a large log keep the counters whose gain is small, but beyond the noise.
. "${TOP:?}/tests/e2e/lib.sh"

# Users are a little tired of an item that they were shown before, which only a counter can tell.
awk 'BEGIN { srand(1); file = "train.csv"; header = "request_id,time,user_id,item_id,click"
    print header >file; print header >"test.csv"
    for (n = 0; n < 180000; n++) {
        if (n == 120000) file = "test.csv"
        if (n % 6 == 0) { list++; user = int(500 * rand()) }
        item = int(300 * rand()); logit = item % 10 / 3 - 1.5 - 0.34 * (shown[user, item]++ > 0)
        printf "%d,%d,u%d,i%d,%d\n", list, 1700000000 + 60 * list, user, item, (rand() < 1 / (1 + exp(-logit))) >file } }'
expect_exit 0 "a draft with trials" "$MTPS" init --data train.csv --eval test.csv --label click -o draft.yaml
check "  counts what each user was shown" grep -q 'name: pair_shown,' draft.yaml
expect_exit 0 "  and trains" "$MTPS" train draft.yaml --json
drafted=$(json list_auc <"$out")
sed '/kind: dense/d' draft.yaml >without.yaml
expect_exit 0 "the same model without its counters" "$MTPS" train without.yaml --json
check "  orders the test's lists worse" awk "BEGIN { exit !($drafted > $(json list_auc <"$out")) }"
finish

#!/usr/bin/env bash
# A test with late rows makes mtps count the log a second time. A warning about the log's rows still counts each once.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/retrain/night_lib.sh
. "$TOP/tests/e2e/retrain/night_lib.sh"
warned_rows() { grep -oP '[0-9]+(?= rows get no labels from the event log)' "$err" | paste -sd ' '; }

model | sed 's/^  time: ts/&\n  joins: [{files: buys.csv, key: user, events: {wait: 1 min, flag: bought}}]/
             s/mean: click/mean: bought/; s/^tasks: {/&buy: {label: bought, loss: bce}, /' >job.yaml
mkdir log && day 1 1500 >log/1.csv && day 2 1500 >test.csv
# The purchases begin with the 600th row of the log.
awk -F, 'BEGIN { print "user,ts" } FNR > 1 && NR >= 600 && NR % 3 == 0 { print $2 "," $1 + 5 }' log/1.csv test.csv >buys.csv

expect_exit 0 "a night has a test of later rows" "$MTPS" retrain job.yaml --test test.csv --publish a --runs a-runs
unlabelled=$(warned_rows)
check "  and warns once of the log's first rows" test "$unlabelled" -gt 500

awk -F, -v OFS=, 'NR == 1400 { $2 = "late"; print }' log/1.csv >>test.csv
expect_exit 0 "another's test has a late row" "$MTPS" retrain job.yaml --test test.csv --publish b --runs b-runs
same "  and its only warning has the same count" "$unlabelled" "$(warned_rows)"
finish

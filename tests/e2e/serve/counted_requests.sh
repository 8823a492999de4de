#!/usr/bin/env bash
# A bundle with counters answers requests that have only ids, a time and the user's latest events.
# The argument says whether the run is `finished` or `followed`.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"
expect_exit 0 "a log" ask counted_requests.py make

if [ "$1" = finished ]; then
    expect_exit 0 "a finished run" "$MTPS" train -c counted.yaml --run-dir run
    expect_exit 0 "its bundle" "$MTPS" export run -o bundle --with-joins --with-counters
else
    expect_exit 0 "a followed job publishes" "$MTPS" train -c counted.yaml --run-dir run --follow --publish bundle \
        --set follow.stop_when_idle=0s --set follow.pass_rows=500 --set publish.with_counters=true \
        --set guard.passes=off --set guard.models=off
    check "several versions" test "$(find bundle -name model.mtps | wc -l)" -gt 1
fi
expect_exit 0 "the same model without states" "$MTPS" export run -o bare --without-joins --without-counters
ask_server "all forms of requests get the values of the definitions" bundle counted_requests.py check bundle

expect_exit 0 "a file needs only ids and times" "$MTPS" predict bundle -i later.csv -o scores.csv
check "and gets no warning about counters but their age" test "$(grep -v 'is stale' "$err" | grep -c counter)" = 0
expect_exit 0 "its rows are scored as requests" ask counted_requests.py file scores.csv
expect_exit 0 "counters are kept" "$MTPS" predict bundle -i later.csv -o kept.csv --keep shown,since,video_rate,video_trend,clicked
expect_exit 0 "with the values that the model got" ask counted_requests.py kept kept.csv
expect_exit 0 "rows that the bundle has taken in" "$MTPS" predict bundle -i held.csv -o scores.csv
check "get a warning" grep -q "the bundle's counters already cover" "$err"
finish

#!/usr/bin/env bash
# Rows in a weekly silence of the event log keep their labels. They get a warning if only some weeks are silent.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

# Three weeks, with a view every 5 minutes. Every second view leads to a purchase.
write() { # DAYS-WITHOUT-EVENTS DAYS-WITHOUT-ROWS, as patterns
    mkdir -p views buys
    awk -v lost="^($1)\$" -v closed="^($2)\$" 'BEGIN { print "user,item,t" >"views/a.csv"; print "user,t" >"buys/a.csv"
        for (n = 0; n < 21 * 288; n++) { t = 1767571200 + 300 * n; day = int(n / 288)
            if (day < 18 && day !~ closed) printf "u%d,i%d,%d\n", n, n % 7, t >"views/a.csv"
            if (n % 2 && day !~ lost) printf "u%d,%d\n", n, t >"buys/a.csv" } }'
}
cat >job.yaml <<'YAML'
version: 2
data: {train: views, time: t, joins: [{files: buys, key: user, events: {wait: 2 d, flag: bought}}]}
features: [{names: [item]}]
tasks: {buy: {label: bought}}
model: lr
cluster: {threads: 1}
follow: {complete: rename, settle: 0, min_rows: 1, stop_when_idle: 0}
YAML
doubted() { sed -En 's/(^|.* )([0-9]+) rows fall into a silence of the event log .*buys.*heartbeats.*/\2/p' "$err"; }
stats() { expect_exit 0 "$1" "$MTPS" data stats -q job.yaml --json; }

write '3|10' none
stats "two days are lost, a week apart"
same "  all rows keep their labels" $((18 * 288)) "$(python3 -c 'import json, sys; print(json.load(sys.stdin)["tasks"]["buy"]["rows"])' <"$out")"
# Each silence holds 289 views, of which 19 at each end are nearer to it than the time of ten events.
n=$((2 * (289 - 2 * 19)))
same "  with a warning" $n "$(doubted)"
stats "from the cache"
same "  it comes again" $n "$(doubted)"
expect_exit 0 "on two workers" ranks 3 "$MTPS" train -q job.yaml --servers 1 --set data.cache=other
same "  it comes once" $n "$(doubted)"
expect_exit 0 "a followed job" "$MTPS" train -q job.yaml --follow --run-dir followed
same "  warns too" $n "$(doubted)"

write '3|10|17' none
stats "no order is booked on that day of any week"
check "  which needs no warning" test -z "$(doubted)"
write '3|10' '3|10'
stats "the shop was closed on both days"
check "  which needs none either" test -z "$(doubted)"
finish

#!/usr/bin/env bash
# A hot start's report counts each id of a long log once, however many threads share the rows.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
# Row i has the ids i % 1000 and i % 1500, and both features share one table.
log() { awk -v n="$1" 'BEGIN { print "a,b,click"; for (i = 0; i < n; i++) print i % 1000 "," i % 1500 "," (i % 7 == 0) }'; }
log 600 >first.csv
log 150000 >next.csv
cat >m.yaml <<'YAML'
version: 2
data: {train: first.csv}
features: [{names: [a, b], kind: id, table: ids}]
tasks: {click: {label: click}}
model: {type: lr}
YAML
expect_exit 0 "a model of 600 ids" "$MTPS" train m.yaml --run-dir first
for threads in 1 4; do
    expect_exit 0 "a hot start on 1,500 ids, with cluster.threads=$threads" "$MTPS" train m.yaml --run-dir "next-$threads" \
        --set data.train=next.csv --set 'hot_start={from: first, relearn: true}' --set "cluster.threads=$threads"
    same "  reports the ids and look-ups of both features and their table" \
        '[[1000,600,150000,90000],[1500,600,150000,60000],[1500,600,300000,150000]]' \
        "$(jq -c '.coverage | [.features.a, .features.b, .tables[] | [.distinct, .distinct_found, .lookups, .lookups_found]]' "next-$threads/hot_start.json")"
done
finish

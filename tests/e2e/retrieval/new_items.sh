#!/usr/bin/env bash
# The guard publishes a catalogue's table that gains items, but not one that spoils the old ones.
. "${TOP:?}/tests/e2e/lib.sh"

mkdir log
awk 'BEGIN { srand(1); for (n = 0; n < 10000; n++) {
    if (n % 1000 == 0) print "user,item,time" >(file = "log/" n / 1000 ".csv")
    user = int(rand() * 100); print "u" user ",i" user % 5 + 5 * int(rand() * 20) "," 1700000000 + 60 * n >file } }'
mv log/9.csv .
printf 'user\nnobody\n' >stranger.csv
cat >job.yaml <<'YAML'
version: 2
data: {train: log, user: user, time: time, joins: [{files: items.csv, key: item}]}
features: [{names: [user, item, genre]}]
tables: {default: {dim: 8}}
tasks: {next: {retrieve: {item: item, catalogue: table, seen: none, item_side: {of: [genre]}}}}
train: {batch_size: 64}
cluster: {threads: 1}
follow: {complete: rename, settle: 0, min_rows: 1, pass_rows: 1000, stop_when_idle: 0}
YAML
deliver() { # SENTENCE ITEMS SHIFT: a table whose genres are shifted by so much
    awk -v n="$2" -v s="$3" 'BEGIN { print "item,genre"; for (i = 0; i < n; i++) print "i" i ",g" (i + s) % 5 }' >next.csv
    mv next.csv items.csv
    expect_exit 0 "$1" "$MTPS" train -c job.yaml --run-dir run --follow --publish versions
}
served() { "$MTPS" recommend versions -i stranger.csv --top-k 1000 2>/dev/null | tail -n +2 | wc -l; }

deliver "a table of 100 items" 100 0
same_count "  is served" 100 "$(served)"
deliver "one with 60 more" 160 0
same_count "  is served without a pass" 160 "$(served)"
mv 9.csv log
deliver "one that comes with rows of the old items" 260 0
same_count "  is served too" 260 "$(served)"
deliver "one with new items and wrong genres" 300 1
same_count "  is kept back" 260 "$(served)"
finish

#!/usr/bin/env bash
# The comparison with the served version has the late labels of all deliveries that follow.min_rows has merged into a
# pass, although the job keeps only the events of the last one in memory.
. "${TOP:?}/tests/e2e/lib.sh"

hours() { # HOUR...: each has 120 rows, of which every fourth is liked
    for hour in "$@"; do
        seq 0 119 | awk -v t=$((1700000000 + 3600 * hour)) 'BEGIN { print "user,item,t" } { print "u" $1 "," $1 % 8 "," t + 30 * $1 }' >"log/$hour.csv"
        awk -F, -v OFS=, 'NR > 1 { $3 += 5 } NR % 4 == 1' "log/$hour.csv" >"likes/$hour.csv"
    done
}
cat >job.yaml <<'YAML'
version: 2
data: {train: log, time: t, joins: [{files: likes, key: [user, item], events: {wait: 10 s, timeout: 10 min, flag: liked}}]}
features: [{names: [item]}]
tasks: {like: {label: liked}}
model: {type: lr}
cluster: {threads: 1}
follow: {complete: rename, settle: 0, min_rows: 400, stop_when_idle: 0}
YAML
follow() { "$MTPS" train -c job.yaml --follow --publish out --run-dir "$@"; }
compared_rows() { cat "$1"/journal/*.jsonl | grep '"kind":"contest"' | json rows; }

mkdir log likes
hours 10 11 12 13 14
expect_exit 0 "a job publishes a version" follow first
rm log/*
hours 15 16 17 18 19
expect_exit 0 "another job merges four hours into a pass" follow second
same "  and compares it with that version on all rows" 480 "$(compared_rows second | cut -d. -f1)"
same "  without a warning about labels" 0 "$(grep -c 'get no labels' "$err")"
finish

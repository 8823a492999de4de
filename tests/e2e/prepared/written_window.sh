#!/usr/bin/env bash
# A written data.shuffle_window holds for any number of lanes. Release 0.7.0 divided it among more than 8.
#
# written_window.tar.gz has checkpoints of that release. This script writes it to FILE with the arguments
# `record FILE`, when MTPS is that release.
. "${TOP:?}/tests/e2e/lib.sh"

# The pair of ids names a row, and each id is in 64 rows.
seq 0 4095 | awk 'BEGIN { print "high,low,click" } { print int($1 / 64) "," $1 % 64 "," ($1 % 3 == 0) }' >log.csv
cat >m.yaml <<'YAML'
version: 2
data: {train: log.csv, shuffle_window: 96}
features: [{names: [high, low], key: uint64}]
tasks: {click: {label: click}}
model: {type: lr}
train: {batch_size: 128, base_batch_size: 8, lanes: 16}
cluster: {threads: 1}
YAML
train() { "$MTPS" train m.yaml --set "data.one_pass=$pass" --run-dir "$@"; }
counts() { for table in high low; do "$MTPS" ckpt dump --table $table "$1" | sed 1d | cut -d, -f2; done | uniq -c | xargs; }
steps() { for table in high low; do "$MTPS" ckpt dump --table $table "$1" | cut -d, -f1-3; done | checksum; }

if [ "${1:-}" = record ]; then
    for pass in false true; do train "released-$pass" --until 9 || [ $? = 75 ]; done
    tar --owner=0 --group=0 --numeric-owner --mtime=@0 -czf "$2" released-*/checkpoints
    exit
fi

tar -xzmf "$TOP/tests/e2e/prepared/written_window.tar.gz"
for pass in false true; do
    expect_exit 0 "one_pass $pass: a run with 16 lanes" train "whole-$pass"
    expect_exit 75 "  is stopped" train "parts-$pass" --until 9
    expect_exit 75 "  as is one whose batch is its base batch" train "plain-$pass" --until 9 --set train.base_batch_size=128
    same "  after the same rows" "$(steps "plain-$pass")" "$(steps "parts-$pass")"
    expect_exit 0 "  and resumes" train "parts-$pass"
    same "  with the same bits" "$(digest "whole-$pass")" "$(digest "parts-$pass")"
    expect_exit 75 "a released run resumes" train "released-$pass" --until 11
    check "  with the written window" grep -q 'shuffles the 96 rows.* step 9 it shuffled 48' "$err"
    expect_exit 0 "  and ends" train "released-$pass"
    same "  with each row trained once" "128 64" "$(counts "released-$pass")"
done
expect_exit 0 "the default window" train default --set data.shuffle_window=null
check "  is shared by the lanes" grep -qF '"train.window_rows": {"value": 32768,' default/decisions.json
finish

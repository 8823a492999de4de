#!/usr/bin/env bash
# Threads share the search for learnt rows, by the record of files and by the sample of rows.
. "${TOP:?}/tests/e2e/lib.sh"

rows 1 50000 >grown.csv
head -n 40001 grown.csv >log.csv
awk '{ print (NR == 1 ? "share" : NR % 2) "," $0 }' grown.csv >wider.csv
cat >m.yaml <<'YAML'
version: 2
data: {train: {files: [log.csv], where: "day > 1"}}
features: [{names: [user, item]}]
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 1024}
YAML

learnt() { "$MTPS" eval run "$1" --set "cluster.threads=$2" 2>&1 | grep -o 'has learnt [0-9]* of these 50000' | sort -u; }

expect_exit 0 "a training" "$MTPS" train -c m.yaml --run-dir run
n=$(awk -F, 'NR > 1 && $1 > 1' log.csv | wc -l)
same "three threads find the learnt rows of a grown file" "has learnt $n of these 50000" "$(learnt grown.csv 3)"
alone=$(learnt wider.csv 1)
check "one thread finds learnt rows in a rewritten file" test -n "$alone"
same "  and three find as many" "$alone" "$(learnt wider.csv 3)"
finish

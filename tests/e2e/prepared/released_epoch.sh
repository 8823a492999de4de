#!/usr/bin/env bash
# Checkpoints that 0.2.0 wrote in the middle of an epoch resume without losing or repeating rows.
#
# released_epoch.tar.gz has these checkpoints, and how often 0.2.0 had trained on each id at the
# end of the same runs. This script writes it to FILE with the arguments `record FILE`, when MTPS
# is that release. The data must not change, because the checkpoints have its digest.
. "${TOP:?}/tests/e2e/lib.sh"

# 50,000 rows in three files. The pair of ids `high` and `low` names a row.
log() { # FIRST LAST
    awk -v first="$1" -v last="$2" 'BEGIN { print "high,low,user,time,click"
        for (i = first; i <= last; i++)
            printf "%d,%d,%d,%d,%d\n", int(i / 223), i % 223, i * 7919 % 101, 1650000000 + i * 7, i * 31 % 17 < 5 }'
}
log 0 20999 >1.csv
log 21000 21499 >2.csv
log 21500 49999 >3.csv
seq 0 100 | awk 'BEGIN { print "user,city" } { print $1 "," $1 % 5 }' >users.csv
cat >shuffled.yaml <<'YAML'
data:
  train: {files: [1.csv, 2.csv, 3.csv], where: "user % 7 != 3"}
  valid: {fraction: 0.1}
  shuffle_window: 5000
features: [{names: [high, low], key: uint64}]
tasks: {click: {label: click}}
model: {type: lr}
train: {batch_size: 256, lanes: 4, epochs: 2}
cluster: {threads: 1}
YAML
cat >ordered.yaml <<'YAML'
include: shuffled.yaml
data:
  shuffle: false
  joins: [{files: users.csv, key: user, where: "city > 0"}]
  counters: [{name: visits, of: user, time: time}]
features: [{name: city}, {name: visits, kind: dense, transform: [log1p, standardize]}]
YAML
runs=(shuffled ordered)
counts() { # RUN: the count of each id, and the last step that had it
    local table
    for table in high low; do "$MTPS" ckpt dump --table $table "$1" | cut -d, -f1-3; done
}

if [ "${1:-}" = record ]; then
    for run in "${runs[@]}"; do
        "$MTPS" train -c "$run.yaml" --run-dir "$run" --until 67 || [ $? = 75 ]
        "$MTPS" train -c "$run.yaml" --run-dir "$run-whole"
        counts "$run-whole" >"$run.counts"
    done
    tar --owner=0 --group=0 --numeric-owner --mtime=@0 -czf "$2" "${runs[@]/%//checkpoints}" ./*.counts
    exit
fi

tar -xzmf "$TOP/tests/e2e/prepared/released_epoch.tar.gz"
cp -r shuffled changed
mkdir moved && cp [123].csv moved
for run in "${runs[@]}"; do
    expect_exit 75 "$run: two workers resume the checkpoint on moved files" ranks 3 "$MTPS" train -c "$run.yaml" --run-dir "$run" \
        --servers 1 --until 100 --set data.train.files=moved
    check "  from its step" grep -qE 'resum.*step-0*67\b' "$err"
    expect_exit 0 "  and one process ends the run" "$MTPS" train -c "$run.yaml" --run-dir "$run"
    same_bytes "  with the rows that the release trained on" "$run.counts" <(counts "$run")
done
sed -i '100s/^94,/95,/' 2.csv
expect_error 78 'the files have changed' "one changed row is noticed" "$MTPS" train -c shuffled.yaml --run-dir changed
finish

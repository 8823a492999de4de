#!/usr/bin/env bash
# data.shuffle: false. Training meets the rows as the files have them.
. "${TOP:?}/tests/e2e/lib.sh"

# Taste turns round on the third day. The last batch of an epoch leaves two lanes empty.
for day in 1 2 3 4; do
    awk -v day=$day 'BEGIN { srand(day); print "kind,click"
        for (i = 0; i < 3018; i++) {
            kind = int(rand() * 8)
            printf "%d,%d\n", kind, rand() < 0.15 + (day < 3 ? kind : 7 - kind) / 10
        } }' >day$day.csv
done
cat >order.yaml <<'YAML'
data:
  train: {files: [day1.csv, day2.csv, day3.csv]}
  eval: {files: day4.csv}
  shuffle: false
features: [{name: kind}]
tasks: {click: {label: click}}
tables: {default: {optimizer: {sgd: {lr: 2}}}}
model: {type: lr}
train: {batch_size: 64, lanes: 4, epochs: 2}
cluster: {threads: 1}
YAML
train=("$MTPS" train -c order.yaml)

expect_exit 0 "shuffled rows" "${train[@]}" --json --run-dir shuffled --set data.shuffle=true
shuffled=$(json auc <"$out")
expect_exit 0 "rows in order" "${train[@]}" --json --run-dir plain
check "teach the taste of the last day" awk "BEGIN { exit !($(json auc <"$out") > 0.7 && $shuffled < 0.6) }"

stopped=("${train[@]}" --run-dir stopped --set data.shuffle_window=200)
expect_exit 75 "two threads with small windows stop" "${stopped[@]}" --until 70 --set cluster.threads=2
expect_error 78 'data.shuffle' "another order cannot go on" "${stopped[@]}" --set data.shuffle=true
expect_exit 0 "three workers go on" ranks 4 "${stopped[@]}" --servers 1
same "to the bits of one thread" "$(digest plain)" "$(digest stopped)"
finish

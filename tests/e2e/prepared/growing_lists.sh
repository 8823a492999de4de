#!/usr/bin/env bash
# Lists that are far longer than the statistics suggest: the trainer enlarges its buffers while
# messages are on their way, and the model is the same on every layout and after a resume.
. "${TOP:?}/tests/e2e/lib.sh"

# Two stretches of rows have long lists. They lie between the rows whose ids are sampled.
awk 'BEGIN { print "user,seen,click"
    for (i = 0; i < 2048; i++) {
        n = i % 128 < 16 ? 1 : int(i / 128) == 4 ? 12 : int(i / 128) == 10 ? 150 : 1
        printf "%d,", i % 23
        for (j = 0; j < n; j++) printf "%s%d", j ? " " : "", (i * 151 + j) % 9973
        printf ",%d\n", i % 23 % 3 == 0 } }' >log.csv
cat >c.yaml <<'YAML'
version: 1
name: c
data: {train: {files: [log.csv]}, shuffle: false, shuffle_window: 256}
features: [{name: user}, {name: seen, split: " ", pool: mean}]
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 64, epochs: 1, lanes: 4, fresh_steps: 0}
YAML

for staleness in 0 2; do
    train=(train -c c.yaml -q --set "train.staleness=$staleness")
    runs=runs/$staleness
    expect_exit 0 "staleness $staleness" "$MTPS" "${train[@]}" --run-dir "$runs/alone"
    want=$(digest "$runs/alone")
    expect_exit 0 "one server and two workers" ranks 3 "$MTPS" "${train[@]}" --run-dir "$runs/ranks"
    same "train the same bits" "$want" "$(digest "$runs/ranks")"
    # The first batches after this step are long, so the buffers grow before it trains.
    expect_exit 0 "a run that stops among the long lists" "$MTPS" "${train[@]}" --run-dir "$runs/parts" \
        --set train.max_steps=21
    expect_exit 0 "and resumes" "$MTPS" "${train[@]}" --run-dir "$runs/parts"
    same "has them, too" "$want" "$(digest "$runs/parts")"
done
finish

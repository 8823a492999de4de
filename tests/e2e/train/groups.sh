#!/usr/bin/env bash
# Metrics by request and by session, in train, eval, compare and a followed job. groups.py computes them from the scores.
. "${TOP:?}/tests/e2e/lib.sh"
need python3
groups() { python3 "$TOP/tests/e2e/train/groups.py" "$@"; }
groups write
cat >job.yaml <<'YAML'
version: 2
name: job
data:
  train: train.csv
  eval: eval.csv
  time: time
  counters: [{name: visit, of: user, gap: 30 min, gives: session}]
  group: [user, request-id]
features: [{names: [user, video]}]
tasks: {click: {label: click}}
model: {type: lr}
train: {batch_size: 1024, lanes: 2, optimizer: {adam: {lr: 0.03}}}
YAML
agrees() { # SENTENCE GROUPING JSON: the last gauc in that file is the one of scores.csv
    cp "$3" got.json
    expect_exit 0 "$1" groups check "$2" got.json
}

expect_exit 0 "a list of columns groups a training" "$MTPS" train -c job.yaml --json
cp "$out" train.json
expect_exit 0 "its scores" "$MTPS" predict runs/job -o scores.csv
agrees "by request" request train.json
expect_exit 0 "an evaluation by a counter" "$MTPS" eval runs/job --set 'data.group=[user, visit]' --json
agrees "is by session" session "$out"
expect_exit 0 "one by an expression" "$MTPS" eval runs/job --set 'data.group=concat(user, " ", floor(time / 3600))' --json
agrees "is by hour" hour "$out"
expect_exit 0 "a bundle" "$MTPS" export runs/job -o bundle
expect_exit 0 "is evaluated" "$MTPS" eval bundle eval.csv --json
agrees "by request" request "$out"
expect_exit 0 "a comparison" "$MTPS" compare -c job.yaml --set 'data.group=[user, visit]' --vary model.type=lr --seeds 1 -o compared
agrees "is by session" session compared/compare.json

expect_error 64 'usr' "an unknown column of the list is named" "$MTPS" train -c job.yaml --set 'data.group=[usr, visit]' --run-dir bad
expect_error 64 'name of a column' "a list has only names" "$MTPS" train -c job.yaml --set 'data.group=[[user]]' --run-dir bad

# The second pass is one step, so its scores are those of the first pass's model.
mkdir logs
follow=(train -c job.yaml --set data.train=logs --set data.eval= --set 'data.group=[user, visit]' --set guard.passes=off
    --set cluster.wire=f32 --follow --set follow.stop_when_idle=0 --run-dir followed)
cp train.csv logs/1.csv
expect_exit 0 "a followed job" "$MTPS" "${follow[@]}"
expect_exit 0 "scores the next file" "$MTPS" predict followed --data eval.csv -o scores.csv
cp eval.csv logs/2.csv
expect_exit 0 "and learns it on three ranks" ranks 3 "$MTPS" "${follow[@]}"
grep '"kind": \?"pass"' followed/metrics.jsonl >passes.json
agrees "with the pass's metrics by session" session passes.json
check "which Prometheus gets too" grep -q '^mtps_follow_gauc{.*task="click"' followed/metrics.prom
finish

#!/usr/bin/env bash
# A followed job rebalances its servers like any other, which changes neither its model nor its versions.
. "${TOP:?}/tests/e2e/lib.sh"

# Ten ids with wide rows are in every batch, and do not spread evenly over two servers.
cat >job.yaml <<'YAML'
version: 2
data: {train: logs}
features: [{name: hot, dim: 4096}, {name: user, dim: 2}]
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [2], activation: tanh}}
train: {batch_size: 64, lanes: 2, fresh_steps: 1}
checkpoint: {every: 4 steps, increments: 4, keep: 9}
cluster: {threads: 1, server_threads: 1}
guard: {passes: "off", models: "off"}
follow: {complete: rename, stop_when_idle: 0}
YAML
log() { # FILES ROWS: in each of them
    rm -rf logs one many served-*
    mkdir logs
    for file in $(seq "$1"); do
        awk -v first=$((file * $2)) -v n="$2" 'BEGIN { print "hot,user,click"
            for (i = first; i < first + n; i++) printf "a%d,u%d,%d\n", i % 10, i * 7 % 500, i % 3 == 0 }' >"logs/$file.csv"
    done
}
scores() { "$MTPS" predict -q --bundle "$1" -i logs/1.csv -o -; }

try() { # WHEN OPTION...
    local job=("$MTPS" train -c job.yaml --follow "${@:2}")
    expect_exit 0 "one process" "${job[@]}" --run-dir one --publish served-one
    MTPS_VERBOSE=1 expect_exit 0 "two servers" ranks 4 "${job[@]}" --servers 2 --run-dir many --publish served-many
    check "are rebalanced $1" grep -q 'rebalancing embedding rows between servers' "$err"
    same "the model is the same" "$(digest one)" "$(digest many)"
    same "and so is the newest version" "$(scores served-one)" "$(scores served-many)"
    expect_exit 0 "the checkpoints after the move are whole" "$MTPS" ckpt verify many
}
log 4 384
try "within a pass, with late updates" --set train.staleness=1
log 20 64
try "between passes of one step"
finish

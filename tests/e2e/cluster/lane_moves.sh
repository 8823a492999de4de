#!/usr/bin/env bash
# Lanes move between workers during a run, and the model stays that of one process.
. "${TOP:?}/tests/e2e/lib.sh"

small_data
train=("$MTPS" train -c small.yaml --set data.eval=null --set data.cache=cache --set train.lanes=8
    --set cluster.threads=1 --set cluster.server_threads=1 --set 'log.every=5 steps')
# Each worker is without lanes for a while. An epoch has 32 steps.
shares=5,1,2/3:0,1,2/9:1,0,0/16:1,6,1/23:3,0,5/31:1/40:1,2

progress() { # RUN: the rows of each report
    grep '"kind": *"train"' "$1/metrics.jsonl" | while read -r line; do json rows <<<"$line"; done
}

n=0
while read -r -a options; do
    n=$((n + 1)) sets=()
    for option in "${options[@]}"; do sets+=(--set "$option"); done
    run "${train[@]}" "${sets[@]}" --run-dir "one-$n"
    MTPS_LANE_SHARES=$shares run ranks 5 "${train[@]}" "${sets[@]}" --servers 2 --run-dir "moved-$n"
    same "${options[*]}: the same model" "$(digest "one-$n")" "$(digest "moved-$n")"
    same "  and the same counts of rows" "$(progress "one-$n")" "$(progress "moved-$n")"
    check "  after its lanes have moved" grep -q '"lanes": *8' "moved-$n/metrics.jsonl"
done <<'CASES'
train.epochs=2 data.shuffle_window=64 model.balance.dwa.window=5 tables.default.admit.min_count=3
train.epochs=2 train.staleness=2 train.fresh_steps=8 cluster.wire=bf16 tables.default.evict.each_epoch=true
data.shuffle=false train.staleness=1 train.network_staleness=3 train.fresh_steps=0
data.one_pass=true data.shuffle_window=64 train.staleness=1 train.fresh_steps=2
data.one_pass=true train.staleness=3 train.network_staleness=0 train.base_batch_size=64 train.fresh_steps=2 cluster.threads=3
CASES

# These are the keys that the advice about waiting names.
reshaped=(--set train.epochs=2 --set train.batch_size=256 --set train.lanes=16 --set train.staleness=2
    --set train.network_staleness=1 --set cluster.wire=bf16 --set data.cache=other --set cluster.server_threads=2)
for name in one moved; do run "${train[@]}" --set train.epochs=2 --set train.fresh_steps=0 --until 8 --run-dir "$name"; done
run "${train[@]}" "${reshaped[@]}" --set train.fresh_steps=0 --run-dir one
MTPS_LANE_SHARES=$shares expect_exit 0 "lanes move after a resume with another shape" \
    ranks 4 "${train[@]}" "${reshaped[@]}" --set train.fresh_steps=0 --run-dir moved
same "  and give the same model" "$(digest one)" "$(digest moved)"

MTPS_LANE_SHARES=1,x expect_error 64 'MTPS_LANE_SHARES, character 3' "malformed shares are refused" \
    ranks 3 "${train[@]}" --run-dir malformed

# shellcheck source=tests/e2e/follow/follow_lib.sh
. "$TOP/tests/e2e/follow/follow_lib.sh"
for i in 0 1 2 3; do deliver "$i.csv" $((i * 600 + 1)) $((i * 600 + 600)); done
catch_up+=(--set follow.pass_rows=400 --set model.balance.dwa.window=3)
run "${catch_up[@]}" --run-dir followed-one
MTPS_LANE_SHARES=1/2:0,1/12:3,1 run ranks 3 "${catch_up[@]}" --set 'log.every=1 steps' --run-dir followed
check "the lanes of a followed job move" grep -q '"lanes": *3' followed/metrics.jsonl
same "  and give the same model" "$(digest followed-one)" "$(digest followed)"
finish

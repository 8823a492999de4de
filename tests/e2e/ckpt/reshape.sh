#!/usr/bin/env bash
# A run resumes with another batch size, lanes, staleness or wire. Each row has an embedding of its own,
# whose count tells how often it was learnt.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/prepared/one_pass_lib.sh
. "$TOP/tests/e2e/prepared/one_pass_lib.sh"
pass_data
sed -i 's/batch_size: 128, lanes: 4/fresh_steps: 2/; s/one_pass: true, //' pass.yaml

shape() { # BATCH LANES STALENESS WIRE: sets $shape
    shape=(--set "train.batch_size=$1" --set "train.lanes=$2" --set "train.staleness=$3" --set "cluster.wire=$4")
}

counts() { # RUN: the number of rows with each count
    "$MTPS" ckpt dump --table row "$1" | awk -F, 'NR > 1 { n[$2]++ } END { for (c in n) print n[c] " x " c }'
}

# changes RUN option...: four shapes in the first epoch. The run RUN-ranks makes the last two changes on
# several workers, and is interrupted once more, right after a change.
changes() {
    local run=$1 command=("${train[@]}" "${@:2}")
    shape 100 1 0 f32
    expect_exit 75 "$run: a start with one lane" "${command[@]}" --run-dir "$run" "${shape[@]}" --until 13
    shape 512 8 1 bf16
    expect_exit 75 "  a larger batch" "${command[@]}" --run-dir "$run" "${shape[@]}" --until 18
    cp -r "$run" "$run-ranks"
    shape 512 8 3 f32
    expect_exit 75 "  other staleness and wire" "${command[@]}" --run-dir "$run" "${shape[@]}" --until 23
    expect_exit 75 "  (one step of them)" "${command[@]}" --run-dir "$run-ranks" "${shape[@]}" --until 19
    expect_exit 75 "  (and the others)" "${command[@]}" --run-dir "$run-ranks" "${shape[@]}" --until 23
    shape 300 4 2 f32
    expect_exit 0 "  a smaller batch, on three workers whose lanes move" \
        ranks 4 env MTPS_LANE_SHARES=2,1,1/29:0,1,3 "${command[@]}" --servers 1 --run-dir "$run-ranks" "${shape[@]}"
    expect_exit 0 "  and in one process" "${command[@]}" --json --run-dir "$run" "${shape[@]}"
    same "  with the same bits" "$(digest "$run")" "$(digest "$run-ranks")"
}

changes epochs --set train.epochs=2 --set train.schedule.decay=cosine --set 'checkpoint={every: 1 epochs, keep: 9}' \
    --set model.balance.dwa.window=4 --set 'tasks.cheap={label: "user < 50"}' --set model.type=share_bottom
check "the log names the change" grep -q 'train.batch_size changes from 512 to 300 at step 23' "$err"
same "  and not what stays" 0 "$(grep -c 'cluster.wire) changes' "$err")"
same "the result counts all rows" "$(json rows <"$out")" 40000
# 13 * 100 + 10 * 512 rows leave 13,580 for 46 steps, and the next epoch takes 67.
same "the first epoch ends with a checkpoint of each row once" "$(counts epochs/checkpoints/step-000000000069)" "20000 x 1"
same "and the second with each twice" "$(counts epochs/checkpoints/step-000000000136)" "20000 x 2"
expect_exit 0 "a copy of the checkpoint" "$MTPS" ckpt merge epochs -o copy
same "  lists the shapes" "$("$MTPS" ckpt show copy | grep '^from step')" "from step 0: batch_size 100, lanes 1, staleness 0, wire f32
from step 13: batch_size 512, lanes 8, staleness 1, wire bf16
from step 18: batch_size 512, lanes 8, staleness 3, wire f32
from step 23: batch_size 300, lanes 4, staleness 2, wire f32"

changes pass --set data.one_pass=true --set data.group='floor(row / 5)' --set tasks.click.list_weight=1
trains_once pass

sampled=(--set data.shuffle=false --set data.negatives.keep=0.5 --set data.valid.fraction=0.1)
changes sampled "${sampled[@]}"
expect_exit 0 "(a run of one shape)" "${train[@]}" --run-dir plain "${sampled[@]}" "${shape[@]}"
same_bytes "  it has learnt the same sample" <(trained_rows sampled) <(trained_rows plain)

before=$(digest plain)
expect_error 78 'already finished with batch_size 300' "a finished run refuses another batch" "${train[@]}" --run-dir plain "${sampled[@]}" --set train.batch_size=64
same "  and keeps its model" "$(digest plain)" "$before"

# The rest of the first epoch takes as many steps as a whole one, but is no new epoch.
emptied=("${train[@]}" --run-dir emptied --set tables.row.evict.each_epoch=true)
expect_exit 75 "a table that each epoch empties" "${emptied[@]}" --set train.batch_size=100 --until 3
for epochs in 1 2; do
    expect_exit 0 "  goes on with a larger batch" "${emptied[@]}" --set train.batch_size=4000 --set train.epochs=$epochs
    same "  and has the rows of epoch $epochs" "$(counts emptied)" "20000 x 1"
done

# With SGD and a fixed bias, a row's weight is proportional to the learning rate of its step.
decayed=("${train[@]}" --set 'features=[{name: row, key: uint64}]' --set 'model={type: lr}' --set data.shuffle=false
    --set 'tables={default: {init: zero, optimizer: {sgd: {lr: 1}}}}' --set 'train.optimizer={sgd: {lr: 1e-9}}'
    --set 'train.schedule={warmup_steps: 100, decay: cosine}' --set train.batch_size=50)
expect_exit 0 "a schedule" "${decayed[@]}" --run-dir steady
expect_exit 75 "  that is paused in its warm-up" "${decayed[@]}" --run-dir grown --until 60
expect_exit 0 "  and goes on with four times the batch" "${decayed[@]}" --run-dir grown --set train.batch_size=200
check "  with a warning" grep -q 'sgd adds up the updates of 4 base batches' "$err"
# The warm-up rises by 3 % of the full rate within one large batch, and the decay falls by less.
same "  gives each row the same rate" "$(paste -d, <("$MTPS" ckpt dump --table row steady) <("$MTPS" ckpt dump --table row grown) |
    awk -F, 'NR > 1 { d[NR] = ($(NF / 2) - $NF) ^ 2; if ($NF ^ 2 > most) most = $NF ^ 2 }
        END { for (i in d) n += d[i] < 0.031 ^ 2 * most; print n }')" 20000

# A first batch of 1 makes this a long run.
log_rows 20001 40000 100 >more.csv
for pass in false true; do
    long=("${train[@]}" --run-dir "auto-$pass" --set "data.one_pass=$pass" --set 'data.train.files=[logs, more.csv]')
    expect_exit 75 "a run with a named batch (one_pass: $pass)" "${long[@]}" --set train.batch_size=1 --until 7
    expect_exit 75 "  resumes with auto" "${long[@]}" --set train.batch_size=auto --until 9
    expect_exit 0 "  and then without any option" "${long[@]}"
    same "  which keeps the change" "$("$MTPS" ckpt show "auto-$pass" | grep '^from step [^0]')" \
        "from step 7: batch_size 8, lanes 8, staleness 1 (network 0), wire bf16"
    same "  and learns each row once" "$(counts "auto-$pass")" "40000 x 1"
done

long=("${train[@]}" --set train.batch_size=auto --set train.base_batch_size=2 --set train.epochs=4 --set train.max_steps=20)
expect_exit 75 "a long run begins in one process" "${long[@]}" --run-dir eight --until 9
MTPS_VERBOSE=1 expect_exit 0 "  and resumes on eight workers" ranks 9 "${long[@]}" --servers 1 --run-dir eight
check "  which have a lane each" grep -q '8 workers with .*, 8 lanes' "$err"
expect_exit 0 "  (and the same in one process)" "${long[@]}" --run-dir one
same "  with the same bits" "$(digest eight)" "$(digest one)"

# Each kill comes soon after a change of shape, with or without a checkpoint of the new one.
killed=("${train[@]}" --run-dir killed --set 'checkpoint={every: 3 steps, increments: 2, increments_share: 10}')
for size in 32 8 64 16; do
    shape $size $((size / 8)) $((size % 3)) bf16
    in_background "${killed[@]}" "${shape[@]}" --set train.epochs=1000
    until_true grep -qE "committed step|batch_size changes from [0-9]+ to $((size & 8)) at" "$err"
    kill -KILL "$job"
    wait "$job" 2>/dev/null || true
done
epochs=$("$MTPS" ckpt show killed | awk '/^step/ { print int($6) + 1 }')
expect_exit 0 "a run that was killed in four shapes ends its epoch" \
    "${train[@]}" --run-dir killed --set train.batch_size=500 --set train.lanes=2 --set "train.epochs=$epochs"
same "  and has learnt each row as often" "$(counts killed)" "20000 x $epochs"
finish

#!/usr/bin/env bash
# data.one_pass stops, resumes on another layout, survives a kill, and notices files that change.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/prepared/one_pass_lib.sh"
pass_data
train+=(--set train.staleness=2 --set train.fresh_steps=5 --set data.valid.fraction=0.1
    --set 'train.schedule.decay={cosine: {floor: 0.1}}' --set 'train.early_stop={patience: 100}')

expect_exit 0 "an uninterrupted pass" "${train[@]}" --json --run-dir whole \
    --set 'checkpoint={every: 1 steps, keep: 1000}' --set 'log.every=1 steps'
want=$(digest whole) steps=$(json steps <"$out") rows=$(json rows <"$out")
ends_alike() { # RUN: after a command that printed its result
    same "  with the bits, steps and rows of the uninterrupted pass" "$want $steps $rows" \
        "$(digest "$1") $(json steps <"$out") $(json rows <"$out")"
}

# The progress of each step shows where the first pass ends: its last batch is not full.
edge=$(grep '"kind":"train"' whole/metrics.jsonl | grep -oE '"rows":[0-9]+' | awk -F: '$2 % 128 && !n++ { print NR }')
check "(it has several passes)" test "$edge" -lt $((steps / 2))
for step in $((edge - 1)) "$edge" $((edge + 1)); do
    expect_exit 75 "a run stops at step $step, around the end of a pass" "${train[@]}" --run-dir stopped --until "$step"
done
expect_exit 75 "three workers resume it" ranks 4 "${train[@]}" --servers 1 --run-dir stopped --until 100
expect_exit 75 "two threads resume it" "${train[@]}" --run-dir stopped --set cluster.threads=2 --until $((steps - 1))
expect_exit 0 "two servers and two workers take the last step" ranks 4 "${train[@]}" --json --servers 2 --run-dir stopped
ends_alike stopped

work_done() { find stopped/checkpoints -name '*.h5' -printf '%p %T@\n' | sort && grep -c '"kind":"valid"' stopped/metrics.jsonl; }
before=$(work_done)
expect_exit 0 "the finished run is started again" "${train[@]}" --json --run-dir stopped
ends_alike stopped
same "  and neither saves nor validates" "$before" "$(work_done)"

# held RUN STEP command...: starts a run that waits at the checkpoint of STEP while `hold` exists.
held() {
    local run=$1 name
    name=$(printf 'tmp-step-%012d' "$2")
    shift 2
    touch hold
    in_background "$@" env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS="fsync $name hold -1 0;" \
        "${train[@]}" --run-dir "$run" --set 'checkpoint.every=10 steps'
    until_true compgen -G "$run/checkpoints/.$name*"
}
held killed 80
kill -KILL "$job"
wait "$job" 2>/dev/null || true
expect_exit 0 "two workers resume a run that was killed" ranks 3 "${train[@]}" --json --servers 1 --run-dir killed
check "  from its last checkpoint" grep -qE 'resum.*step-0*70\b' "$err"
ends_alike killed

# ---- files that change
expect_exit 75 "(a stopped run)" "${train[@]}" --run-dir other --until 20
expect_error 78 'one_pass' "does not resume with prepared data" "${train[@]}" --run-dir other --set data.one_pass=false
expect_error 78 'shuffle_window' "nor with other passes" "${train[@]}" --run-dir other --set data.shuffle_window=512
cp later.csv logs/e.csv
expect_exit 0 "but leaves a new file out" "${train[@]}" --run-dir other --json
ends_alike other
rm logs/e.csv

train+=(--set data.shuffle=false)
changes() { # SENTENCE RUN FILE [launcher...]: FILE is overwritten with as many bytes at step 10
    local sentence=$1 run=$2 file=$3
    shift 3
    held "$run" 10 "$@"
    printf 9 | dd of="$file" bs=1 seek=36 conv=notrunc status=none
    touch -d tomorrow "$file"
    rm hold
    code=0
    wait "$job" || code=$?
    same "$sentence" "66 1" "$code $(grep -c "^error: .*$file: the file \(changed\|differs\)" "$err")"
}
log_rows 20001 40000 >logs/e.csv
changes "a file that changes before its turn is an error" changed logs/e.csv "$TOP/launch/local.sh" 3
rm logs/{a,b,c,d}*
changes "and so is one that changes while it is read" open logs/e.csv
finish

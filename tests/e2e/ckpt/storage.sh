#!/usr/bin/env bash
# What storage and batch systems of clusters do: locks that are missing, files that cannot be
# removed, errors of one rank, folders that are not shared, raw data that the leader alone sees.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/lib/hosts.sh"
small_data
faults=$BUILD/tests/libmtps_faults.so
common=(-c small.yaml --set data.eval=null --set 'cluster.deadline=30 s')
expect_exit 0 "(one process)" "$MTPS" train "${common[@]}" --run-dir runs/want
want=$(digest runs/want)

faulty() { # RULES RUN [option...]
    local rules=$1 run_dir=$2
    shift 2
    ranks 3 env LD_PRELOAD="$faults" FAULTS="$rules" "$MTPS" train "${common[@]}" --servers 1 --run-dir "$run_dir" "$@"
}

# ---- locks
expect_exit 0 "a file system without locks" faulty 'flock * ENOSYS 0 0;' runs/unlocked
check "is warned of" grep -q 'has no locks' "$err"
same "the model is the same" "$want" "$(digest runs/unlocked)"
expect_exit 0 "HDF5's own locks stay off, whatever the environment says" \
    env HDF5_USE_FILE_LOCKING=TRUE LD_PRELOAD="$faults" FAULTS='flock .h5 ENOSYS 0 0;' "$MTPS" ckpt verify runs/unlocked

# ---- errors of one rank
expect_exit 0 "(prepared data)" "$MTPS" train "${common[@]}" --run-dir runs/cache --set data.cache=.cache/eio
kept=$(ls .cache/eio/*.segment)
expect_exit 74 "a worker that cannot read prepared data ends the job" \
    faulty 'read .cache/eio EIO 1 0;' runs/eio --set data.cache=.cache/eio
same "but the file stays for the others" "$kept" "$(ls .cache/eio/*.segment)"

# ---- a preparation that was killed
LD_PRELOAD=$faults FAULTS='write .segment. 60000 0 1;' "$MTPS" train "${common[@]}" --run-dir runs/killed --set data.cache=.cache/killed >"$out" 2>"$err" </dev/null &
pid=$!
children+=("$pid")
until_true bash -c 'ls .cache/killed/*.tmp'
kill -KILL "$pid"
wait "$pid" 2>/dev/null || true
expect_exit 0 "the next start prepares again" "$MTPS" train "${common[@]}" --run-dir runs/killed --set data.cache=.cache/killed
check "and removes what was left" bash -c '! ls .cache/killed/*.tmp'
same "the model is the same" "$want" "$(digest runs/killed)"

# ---- retention
many=(--set 'checkpoint.every=8 steps' --set checkpoint.keep=2)
expect_exit 0 "old files that cannot be removed (.nfs...) do not fail a save" \
    faulty 'unlink .trash EBUSY 0 0;' runs/busy "${many[@]}"
same "all steps are there" "$want" "$(digest runs/busy)"

# ---- signals
touch hold
LD_PRELOAD=$faults FAULTS='fsync dense hold 0 1;' "$MTPS" train "${common[@]}" --set train.epochs=100000 \
    --set 'log.every=20 steps' --run-dir runs/twice >"$out" 2>"$err" </dev/null &
pid=$!
children+=("$pid")
until_true grep -q '"kind":"train"' runs/twice/metrics.jsonl
kill -TERM "$pid"
until_true grep -q saving runs/twice/status.json
kill -TERM "$pid"
rm hold
code=0
wait "$pid" || code=$?
same "a second SIGTERM does not keep the checkpoint from being written" 75 "$code"

# ---- training goes on while a checkpoint is written
often=(--set 'checkpoint.every=8 steps' --set 'log.every=1 steps')
LD_PRELOAD=$faults FAULTS='fsync tmp-step-000000000016 600000 -1 0;' \
    "$MTPS" train "${common[@]}" "${often[@]}" --run-dir runs/slow >"$out" 2>"$err" </dev/null &
pid=$!
children+=("$pid")
trained() { grep -q '"kind":"train".*"step":23,' runs/slow/metrics.jsonl; }
until_true trained
check "steps go on while a slow disk takes a checkpoint" trained
kill -KILL "$pid"
wait "$pid" 2>/dev/null || true
same "a loss then leaves the one before" step-000000000008 "$(basename -a runs/slow/checkpoints/step-*)"
expect_exit 0 "from which it goes on" "$MTPS" train "${common[@]}" "${often[@]}" --run-dir runs/slow
same "to the same bits" "$want" "$(digest runs/slow)"
expect_exit 0 "(the same on two servers and two workers)" ranks 4 env LD_PRELOAD="$faults" \
    FAULTS='fsync tmp-step-000000000016 300 -1 0;' "$MTPS" train "${common[@]}" "${often[@]}" --servers 2 --run-dir runs/late
for run in slow late; do
    rm -r runs/$run/checkpoints/step-0000000000{24,32}
    expect_exit 0 "(from step 16)" "$MTPS" train "${common[@]}" --run-dir runs/$run
    same "a checkpoint written during later steps is that of its own step" "$want" "$(digest runs/$run)"
done

for file in sparse-0 dense.h; do
    run=runs/full-${file%%[-.]*}
    expect_exit 0 "a disk that has no room for one file ($file)" faulty "fsync $file ENOSPC -1 1;" "$run" "${often[@]}"
    check "is said" grep -q 'checkpoint at step 8 failed, training continues: .*No space left' "$err"
    same "and training goes on" "$want" "$(digest "$run")"
    same "without a leftover" 0 "$(find "$run/checkpoints" -name '.tmp-*' | wc -l)"
done

# ---- launchers
expect_error 64 'srun started 3 independent processes' "srun without PMI is noticed" \
    env SLURM_PROCID=0 SLURM_STEP_NUM_TASKS=3 "$MTPS" train "${common[@]}" --run-dir runs/strangers

# ---- folders, on hosts
mkdir -p raw && mv train.csv raw/
hosted=("${common[@]}" --servers 1 --set 'data.train={files: [raw/train.csv]}')
on_hosts() { # [option...]: a rank on each; the clock of node3 is a minute ahead
    find_hosts_mpirun node
    on_host 1 "${mpirun[@]}" -n 3 \
        env LD_PRELOAD="$faults" FAULTS='clock * 60000 2 0;' "$MTPS" train "${hosted[@]}" "$@"
}
if ! unshare -m true 2>/dev/null; then
    skip_cases "folders that one host does not see (no mount namespace can be made here)"
    finish
fi
HIDE="3 $work/raw" hosts_up 3 # node2 is the server
expect_exit 0 "raw data that rank 0's host alone sees" on_hosts --run-dir runs/leader
same "gives the model of one process" "$want" "$(digest runs/leader)"
check "a clock that differs is warned of" grep -qE 'clock of host node3 is (59|60|61) s ahead of that of node1' "$err"
hosts_down
mkdir -p runs/unshared
HIDE="3 $work/runs/unshared" hosts_up 3
expect_error 73 'runs/unshared: the run directory is not shared with host node3' \
    "a run directory that is not shared is told at the start" on_hosts --run-dir runs/unshared
finish

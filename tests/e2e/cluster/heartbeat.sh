#!/usr/bin/env bash
# A rank that works is never taken for a lost one: with a deadline of a second, jobs whose disk,
# reads or hashing take three at a time end with the same model.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
faults=$BUILD/tests/libmtps_faults.so
check "the preloaded library is built" test -e "$faults"

slow() { # RULES RUN [option...]: a job of three ranks
    local rules=$1 run_dir=$2
    shift 2
    ranks 3 env LD_PRELOAD="$faults" FAULTS="$rules" "$MTPS" train -c small.yaml --servers 1 --run-dir "$run_dir" \
        --set 'cluster.deadline=1 s' --set "data.cache=.cache/$run_dir" "$@"
}

expect_exit 0 "a job without faults" slow '' runs/plain --set train.epochs=2
want=$(digest runs/plain)

expect_exit 0 "slow syncs: of a server's file, of the leader's, of a folder" \
    slow 'fsync sparse 3000 2 1; fsync dense 3000 0 1; fsync checkpoints 3000 0 1;' runs/sync --set train.epochs=2
same "leave the model as it is" "$want" "$(digest runs/sync)"

expect_exit 0 "slow reads of raw files, and of prepared data for the statistics of another worker" \
    slow 'read train.csv 3000 0 1; read .cache 3000 1 1;' runs/read --set train.epochs=1
expect_exit 0 "slow hashing at a resume and at a save" \
    slow 'hash * 3000 0 1; hash * 3000 2 1; read sparse 3000 2 1;' runs/read --set train.epochs=2
same "leave the model as it is, too" "$want" "$(digest runs/read)"

expect_exit 0 "a log that hangs" slow 'write logs/rank 3000 0 1;' runs/log --set train.epochs=2
same "leaves it, too" "$want" "$(digest runs/log)"

expect_exit 76 "a disk that does not come back ends the job" \
    slow 'fsync sparse 60000 2 1;' runs/hang --set 'cluster.storage_deadline=2 s'
check "stderr says what the job waited for" grep -q 'a file read, write or sync has been blocked' "$err"
same "status.json says failed" failed "$(json state <runs/hang/status.json)"
check "and names the blocked rank" grep -q 'server 0 (rank 2 [^:]*: it is blocked' runs/hang/status.json
finish

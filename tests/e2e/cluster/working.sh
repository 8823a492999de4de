#!/usr/bin/env bash
# The work of any thread keeps a job alive, and threads that only keep time do not.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/retrain/night_lib.sh"

hasty() { # RULES command...: on two ranks, which give up 2 s after the last progress
    ranks 2 env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS="$1" "$MTPS" "${@:2}" -c job.yaml \
        --set 'cluster.deadline=1 s' --set 'cluster.storage_deadline=1 s'
}

mkdir log
model >job.yaml
day 1 600 >log/1.csv && day 2 600 >test.csv
expect_exit 0 "the main thread waits for a version whose many writes are slow" \
    hasty 'write /slow/ 300 0 16;' retrain --test test.csv --publish slow
check "  and the version is there" test -e slow/1/model.mtps
expect_exit 76 "one write of a version that hangs ends the job" \
    hasty 'write model.mtps 60000 0 1;' retrain --runs hung --test test.csv --publish stuck
expect_exit 76 "so does a write while another thread watches the log" \
    hasty 'write metrics.jsonl 30000 0 1;' train --follow --run-dir followed --set 'follow.stop_when_idle=20 s'

night=(retrain -c job.yaml --runs erased --test test.csv --publish reissued --set 'cluster.deadline=1 s')
run "$MTPS" "${night[@]}"
run "$MTPS" forget erased/served --id user=u7
expect_exit 0 "launch waits for removals that are published after the run is done" \
    with_faults 'fsync /reissued/ 7000 0 1;' "$MTPS" launch --retries 0 "${night[@]}"
check "  and they are there" grep -q 'published again.* as version 2' "$out"
finish

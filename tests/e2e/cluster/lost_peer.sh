#!/usr/bin/env bash
# A rank that dies, hangs or differs ends the whole job: nothing hangs.
. "${TOP:?}/tests/e2e/lib.sh"
need pgrep
small_data
endless=(-c small.yaml --set train.epochs=100000 --set data.eval=null --set 'cluster.deadline=3 s' --set 'log.every=20 steps')

start_job() { # RUN: three ranks; pid of their launcher in $job
    in_background "$TOP/launch/local.sh" 3 "$MTPS" train "${endless[@]}" --servers 1 --run-dir "$1"
    until_true grep -q '"kind":"train"' "$1/metrics.jsonl"
}
ended() { # exit code in $code; one that has not ended in time hangs
    local deadline=$((SECONDS + patience))
    while kill -0 "$job" 2>/dev/null && [ $SECONDS -lt $deadline ]; do sleep 0.1; done
    if kill -0 "$job" 2>/dev/null; then
        code=none
        kill -KILL "$job"
        return
    fi
    code=0
    wait "$job" || code=$?
}

# State and start of a process: other ones get its number soon on a busy machine.
life() { awk '{ print $3, $22 }' "/proc/$1/stat" 2>/dev/null || true; }
stop_rank() { # RANK: its process in $pid, when it began in $birth
    pid=$(rank_pid "$job" "$1")
    kill -STOP "$pid"
    birth=$(life "$pid" | cut -d' ' -f2)
}
gone() { # the process has ended, or waits to be collected by a parent that does not
    for _ in $(seq 300); do
        case $(life "$pid") in "Z $birth") return ;; *" $birth") ;; *) return ;; esac
        sleep 0.1
    done
    return 1
}

for rank in 1 2; do # rank 1 is a worker, rank 2 the server
    start_job "runs/stopped-$rank"
    stop_rank "$rank"
    ended
    same "a stopped rank $rank ends the job with 76" 76 "$code"
    check "one line names the rank and what it waited for" grep -qE "^error: .*(rank $rank.*(step|statistics)|step.*rank $rank)" "$err"
    same "only one line, whoever waited for it" 1 "$(grep -c '^error: ' "$err")"
    check "no rank is left" gone
    same "status.json says failed" failed "$(json state <"runs/stopped-$rank/status.json")"
    check "at the step that was reported last, or later" test "$(json step <"runs/stopped-$rank/status.json")" -gt 0
    check "and why" grep -q "rank $rank on host [^ ]*: no heartbeat" "runs/stopped-$rank/status.json"
done

for rank in 1 2; do
    start_job "runs/killed-$rank"
    kill -KILL "$(rank_pid "$job" "$rank")"
    ended
    same "a killed rank $rank ends the job (mpirun's 137, or our 76)" yes \
        "$(case $code in 137 | 76) echo yes ;; *) echo "$code" ;; esac)"
done

# ---- of nine ranks, rank 4 sleeps
for signal in STOP KILL; do
    in_background "$TOP/launch/local.sh" 9 "$MTPS" train "${endless[@]}" --run-dir "runs/$signal"
    until_true grep -q '"kind":"train"' "runs/$signal/metrics.jsonl"
    kill "-$signal" "$(rank_pid "$job" 4)"
    ended
    check "SIG$signal to a sleeping rank ends the job" grep -qxE '76|137' <<<"$code"
done
check "status.json names the stopped one" grep -q '"a sleeping process (rank 4 ' runs/STOP/status.json

# ---- before all ranks have come to MPI
printf '#!/bin/sh\n[ "$("$TOP/tests/lib/rank.sh")" = 1 ] && exec sleep 100\nexec "$@"\n' >late.sh
chmod +x late.sh
in_background "$TOP/launch/local.sh" 3 ./late.sh "$MTPS" train "${endless[@]}" --servers 1 --run-dir runs/late
ended
same "a rank that never comes to MPI ends the job with 76" 76 "$code"
same "which is said once" 1 "$(grep -c '^error: the job could not start: not all ranks initialised' "$err")"
check "nothing is left of it" test ! -e runs/late

# ---- before the first step, and without steps: nobody serves yet. None of these jobs ends by
# itself, however late the rank is stopped.
rows 1 150000 >many.csv
stopped_rank() { # RANK SENTENCE
    stop_rank "$1"
    ended
    same "$2 ends the job with 76" 76 "$code"
    same "in one line" 1 "$(grep -c '^error: ' "$err")"
    check "that names rank, host and what was awaited" \
        grep -qE "^error: .*rank $1 on host .*was waiting for [a-z]" "$err"
    check "no rank is left" gone
}
for rank in 0 1 2; do
    run_dir=runs/prepare-$rank
    in_background "$TOP/launch/local.sh" 3 "$MTPS" train "${endless[@]}" --servers 1 --run-dir "$run_dir" \
        --set 'data.train={files: [many.csv]}' --set data.cache=".cache/$rank"
    until_true grep -q preparing "$run_dir/status.json"
    stopped_rank "$rank" "rank $rank stopped while data is prepared"
    same "and status.json says failed" failed "$(json state <"$run_dir/status.json")"
done
expect_exit 0 "(a checkpoint)" "$MTPS" train -c small.yaml --run-dir runs/whole
for rank in 0 2; do
    in_background "$TOP/launch/local.sh" 3 "$MTPS" importance --ckpt runs/whole --repeats 10000 --servers 1 \
        --set data.cache=".cache/eval-$rank" --set 'cluster.deadline=3 s'
    until_true bash -c "ls .cache/eval-$rank/*.set" # the rows are there: it evaluates from now on
    stopped_rank "$rank" "rank $rank stopped in an evaluation"
done

two_kinds() { # program and seed of rank 0, of rank 1: a worker and a server
    find_mpirun
    "${mpirun[@]}" --bind-to none -n 1 "$1" train -c small.yaml --servers 1 --run-dir runs/mixed --seed "$2" : \
        -n 1 "$3" train -c small.yaml --servers 1 --run-dir runs/mixed --seed "$4"
}
expect_error 64 'config.*rank 1|rank 1.*config' "ranks with different configurations" two_kinds "$MTPS" 7 "$MTPS" 8
build=$("$MTPS" version --json | json build)
sed "s/$build/$(tr 0-9a-f 1-9a-f0 <<<"$build")/g" "$MTPS" >other-build && chmod +x other-build
check "(another build says so)" test "$build" != "$(./other-build version --json | json build)"
expect_error 64 'build.*rank 1|rank 1.*build' "ranks of different builds" two_kinds "$MTPS" 7 ./other-build 7
check "nothing is made by ranks that differ" test ! -e runs/mixed
expect_error 64 'servers' "more servers than ranks leave a worker" ranks 2 "$MTPS" train -c small.yaml --servers 2
expect_error 64 'bachsize|batchsize' "an error in the configuration under mpirun is said once" \
    ranks 3 "$MTPS" train -c small.yaml --servers 1 --set train.batchsize=4
expect_error 66 'absent' "a missing file under mpirun is said once" \
    ranks 3 "$MTPS" train -c small.yaml --servers 1 --set 'data.train={files: [absent.csv]}' --run-dir runs/absent
expect_error 65 'like' "bad data under mpirun is said once" \
    ranks 3 "$MTPS" train -c small.yaml --servers 1 --run-dir runs/one-class \
    --set 'data.train={files: [train.csv], where: "like == 0"}'
finish

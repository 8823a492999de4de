#!/usr/bin/env bash
# A job on several hosts lives through what they suffer: `mtps launch` on emulated hosts.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/lib/hosts.sh"
small_data
common=(-c small.yaml --set data.eval=null --set 'cluster.deadline=2 s' --set 'log.every=10 steps')
long=("${common[@]}" --set train.epochs=25 --set 'checkpoint.every=100 steps')
expect_exit 0 "(one process)" "$MTPS" train "${long[@]}" --run-dir runs/want
want=$(digest runs/want)
hosts_up 4

# The job cannot get past its checkpoint at step 700 until `finished` or `rm hold`, so it does not
# end before the test has done its harm, however fast the machine is.
launch() { # RUN [launch option...]: in the background, on node1; pid in $job
    local run_dir=$1
    shift
    touch hold
    on_host 1 env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS='fsync tmp-step-000000000700 hold -1 0;' \
        "$MTPS" launch --ranks-per-host 1 "$@" train "${long[@]}" ${EPOCHS:+--set "train.epochs=$EPOCHS"} --run-dir "$run_dir" >"$out" 2>"$err" </dev/null &
    job=$!
    children+=("$job")
    until_true test -e "$run_dir/checkpoints/step-000000000100"
}
finished() { # RUN SENTENCE
    rm hold
    code=0
    wait "$job" || code=$?
    same "$2: the job ends well" 0 "$code"
    same "with the model of one process" "$want" "$(digest "$1")"
    check "a second attempt did it" grep -q '"attempt":2' "$1/attempts.jsonl"
}

# A busy machine can delay the end of an attempt but cannot hasten it, so a late one is tried again.
for try in 1 2 3; do
    launch runs/cut --hosts 10.77.0.1,10.77.0.2,10.77.0.3,10.77.0.4 --use 3
    lost=$SECONDS
    host_cut 3
    until_true test -s runs/cut/attempts.jsonl
    took=$((SECONDS - lost))
    if [ "$took" -le 12 ] || [ "$try" = 3 ]; then break; fi
    finished runs/cut "after a cut link that took $took s"
    host_kill 3
    host_mend 3
    rm -r runs/cut
done
check "a cut link ends the attempt within the deadline and ten seconds" test "$took" -le 12
# Both sides of the cut stop hearing of each other, and here both can still write to the folder.
check "for the reason that the log gives" grep -qE 'node3.*no heartbeat|no heartbeat.*node3' runs/cut/attempts.jsonl
until_gone() { [ -z "$(host_pids 3)" ]; }
until_true until_gone
finished runs/cut "after a cut link"
check "a spare host has taken its place" grep -q '10.77.0.1:1,10.77.0.2:1,10.77.0.4:1' runs/cut/attempts.jsonl
host_mend 3

launch runs/dead --hosts hosts --use 3
host_kill 2
finished runs/dead "after a host lost its power"
host_mend 2

launch runs/frozen --hosts 10.77.0.1,10.77.0.2,10.77.0.3
pid=$(for p in $(host_pids 3); do tr '\0' ' ' <"/proc/$p/cmdline" | contains 'mtps train' && echo "$p"; done | sed -n 1p)
kill -STOP "$pid"
finished runs/frozen "after a frozen rank"

launch runs/away --hosts 10.77.0.2
host_cut 2
until_true grep -q 'none of the 1 hosts is reachable' runs/away/attempts.jsonl
host_mend 2
finished runs/away "after its only host was away for a while"
expect_exit 0 "a finished job is not taken for a lost one" on_host 1 "$MTPS" launch --retries 0 --hosts 10.77.0.2 train "${long[@]}" --run-dir runs/away
expect_exit 0 "nor is a dry run" on_host 1 "$MTPS" launch --retries 0 --hosts 10.77.0.2 train "${long[@]}" --run-dir runs/dry --dry-run

# A scheduler ends a job like this. The checkpoint at step 700 then takes longer than mpirun would wait.
EPOCHS=100000 launch runs/all --hosts 10.77.0.1,10.77.0.2,10.77.0.3
until_true compgen -G 'runs/all/checkpoints/.tmp-step-000000000700*'
# shellcheck disable=SC2046 # one word for each process
kill -TERM $(descendants "$job") 2>/dev/null || true
sleep 3
rm hold
code=0
wait "$job" || code=$?
same "SIGTERM to every process on every host ends a job with 75" 75 "$code"
check "after its checkpoint" test "$(json checkpoint <runs/all/attempts.jsonl)" -ge 700

launch runs/stopped --hosts 10.77.0.1,10.77.0.2
kill -TERM "$(pgrep -P "$job" mtps || echo "$job")"
rm hold
code=0
wait "$job" || code=$?
same "SIGTERM ends a job with 75" 75 "$code"
same "status.json says stopped" stopped "$(json state <runs/stopped/status.json)"
printf '10.77.0.%s\n' 1 1 2 2 >nodes # as PBS has it: a line for each core
# node2 comes up late: it refuses the first one who asks.
printf '#!/bin/sh\n[ -e %s/down ] && rm %s/down && exit 255\nexec %s/ssh/ssh "$@"\n' "$PWD" "$PWD" "$PWD" >late
chmod +x late
touch down
with_remote_shell "$PWD/late" on_host 1 env PBS_NODEFILE="$PWD/nodes" \
    "$MTPS" launch --ranks-per-host 1 --wait 60 train "${long[@]}" --run-dir runs/stopped >"$out" 2>"$err" </dev/null
same "it goes on to the same model, here on the hosts of PBS" "$want" "$(digest runs/stopped)"
check "each of which counts once, and is waited for" grep -q '"hosts":"10.77.0.1:1,10.77.0.2:1".*"code":0' runs/stopped/attempts.jsonl

on_host 3 "$MTPS" train "${long[@]}" --set train.epochs=100000 --run-dir runs/taken >taken.log 2>&1 </dev/null &
until_true test -e runs/taken/checkpoints/step-000000000100
expect_error 77 'held by another job \(host=node3 pid=' "a run directory that another job has ends it at once" \
    on_host 2 "$MTPS" launch --ranks-per-host 2 train "${long[@]}" --run-dir runs/taken
same "(one attempt)" 1 "$(wc -l <runs/taken/attempts.jsonl)"
check "which says who has it" grep -q '"step":0,.*held by another job (host=node3 pid=' runs/taken/attempts.jsonl
same "and leaves that job alone" running "$(json state <runs/taken/status.json)"
host_kill 3
host_mend 3

# shellcheck disable=SC2016 # the inner shell expands it
expect_exit 0 "--servers-on finds a host that calls itself by its full name" on_host 1 sh -c \
    'hostname node1.example.org && exec "$@"' - "$MTPS" launch train "${common[@]}" --servers-on node1 --run-dir runs/full-name
expect_error 64 'starts all ranks itself' "mpirun does not start it several times" \
    ranks 2 "$MTPS" launch train "${common[@]}" --run-dir runs/twice
check "(nothing has begun)" test ! -e runs/twice
in_background on_host 1 "$MTPS" launch --retries 0 train "${long[@]}" --set train.epochs=100000 \
    --set 'log.every=1000 s' --run-dir runs/behind
until_true test -e runs/behind/checkpoints/step-000000000200
kill -KILL "$(rank_pid "$job" 0)"
code=0
wait "$job" || code=$?
same "without a retry, a lost leader ends the job" 76 "$code"
check "whose last step is not behind its checkpoint" \
    test "$(json step <runs/behind/attempts.jsonl)" -ge "$(json checkpoint <runs/behind/attempts.jsonl)"
expect_error 64 'leaves no rank for a worker' "what is wrong before there is a run is said once" \
    on_host 1 "$MTPS" launch --ranks-per-host 2 train "${common[@]}" --servers 2 --run-dir runs/early
check "and is in attempts.jsonl" grep -q '"message":"cluster.servers is 2.*leaves no rank for a worker' runs/early/attempts.jsonl
expect_error 66 'hostz.txt.*No such file' "a file of hosts that is not there is no host" \
    "$MTPS" launch --hosts hostz.txt train "${common[@]}"
host_cut 3
in_background on_host 1 "$MTPS" launch --hosts 10.77.0.3 --wait 600 train "${common[@]}" --run-dir runs/waits
asks() { pgrep -P "$(pgrep -x -P "$job" mtps)"; }
until_true asks
kill -TERM "$(pgrep -x -P "$job" mtps)"
code=0
wait "$job" || code=$?
same "SIGTERM ends the wait for hosts with 75" 75 "$code"
host_mend 3
expect_error 64 batchsize "an error of configuration ends it at once" \
    on_host 1 "$MTPS" launch train "${common[@]}" --set train.batchsize=4
expect_error 66 absent "a missing file is not tried again" \
    on_host 1 "$MTPS" launch --ranks-per-host 3 train "${common[@]}" --set 'data.train={files: [absent.csv]}' --run-dir runs/absent
same "(one attempt)" 1 "$(wc -l <runs/absent/attempts.jsonl)"
MTPS_VERBOSE=1 expect_exit 0 "lanes move between hosts whose servers combine two workers each" \
    on_host 1 env MTPS_LANE_SHARES=1/5:3,0,0,1/10:0,0,1,1/15:0,1,2,1 "$MTPS" launch --hosts 10.77.0.2,10.77.0.1 --ranks-per-host 3 \
    train "${common[@]}" --set 'cluster.deadline=60 s' --run-dir runs/relays
same "  three times" 3 "$(grep -c 'the move took' "$err")"
run "$MTPS" train "${common[@]}" --run-dir runs/short
same "  with the model of one process" "$(digest runs/short)" "$(digest runs/relays)"
BURST=4kb hosts_rate 2mbit
expect_exit 0 "two hosts train over a slow link" on_host 1 "$MTPS" launch --hosts 10.77.0.1,10.77.0.2 train "${common[@]}" \
    --set 'cluster.deadline=60 s' --set cluster.wire=f32 --set train.staleness=0 --run-dir runs/slow-link
check "and the log advises one host, or all settings" \
    grep -q 'one host would be faster.*train.staleness=1.*cluster.wire=bf16.*train.batch_size' "$err"
finish

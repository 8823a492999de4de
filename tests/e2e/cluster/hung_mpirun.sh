#!/usr/bin/env bash
# An mpirun that never exits after its ranks have died does not hold up a job. The cases wait side by side.
# shellcheck source=tests/e2e/lib.sh disable=SC2016 # the wrappers expand their own lines
. "${TOP:?}/tests/e2e/lib.sh"
small_data
train=(train small.yaml --set data.eval=null --set cluster.threads=1 --set train.epochs=25 --set 'checkpoint.every=100 steps')
declare -A job_of

start() { # NAME command...
    "${@:2}" >"$1.out" 2>"$1.log" </dev/null &
    job_of[$1]=$!
    children+=("$!")
}
has_ranks() { [ -n "$(rank_pid "$1" 0)" ] && [ -n "$(rank_pid "$1" 1)" ]; }
hang() { # NAME: freezes mpirun, and kills all that it has started
    local mpirun
    until_true has_ranks "${job_of[$1]}"
    sleep 1 # mtps looks for the ranks a few times a second
    mpirun=$(pgrep -o -P "${job_of[$1]}")
    if [ "$1" = wrapped ]; then mpirun=$(pgrep -o -P "$mpirun"); fi
    kill -STOP "$mpirun"
    # shellcheck disable=SC2046 # one word for each process
    kill -KILL $(descendants "$mpirun") 2>/dev/null || true
}
is_gone() { ! kill -0 "$1"; }
ends_with() { # NAME CODE SENTENCE
    local code=0
    until_true is_gone "${job_of[$1]}"
    kill -KILL "${job_of[$1]}" 2>/dev/null || true
    wait "${job_of[$1]}" || code=$?
    same "$3" "$2" "$code"
}
held_at() { # RULE command...: the command waits at this call while the file `hold` exists
    exec env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS="$1 hold -1 0;" "${@:2}"
}

touch hold
start starting held_at 'flock starting/LOCK' "$MTPS" launch --hosts localhost "${train[@]}" --run-dir starting
start training held_at 'fsync tmp-step-000000000200' "$MTPS" launch --hosts localhost "${train[@]}" --run-dir training
start local "$MTPS" launch --local 2 sleep 1000

wrapper() { # NAME LINE: a script in place of mpirun, which is "$real" in the line
    printf '#!/bin/bash\nreal=%s\n[[ $* = *" -n "* ]] || exec "$real" "$@"\n%s\n' "$("$MTPS" launch --print-mpirun)" "$2" >"$1.sh"
    chmod +x "$1.sh"
}
mkfifo idle
wrapper slow 'sleep 1; read -rt 18 <>idle; exec "$real" "$@"'
wrapper before 'timeout 5 sleep 1; "$real" "$@"; exit'
wrapper after '"$real" "$@" && sleep 18'
start slow env MTPS_MPIRUN="$PWD/slow.sh" "$MTPS" launch --retries 0 --hosts localhost "${train[@]}" --run-dir slow
start before env MTPS_MPIRUN="$PWD/before.sh" "$MTPS" launch --local 1 sleep 18
start after env MTPS_MPIRUN="$PWD/after.sh" "$MTPS" launch --local 1 sleep 1
start wrapped env MTPS_MPIRUN="$PWD/after.sh" "$MTPS" launch --local 2 sleep 1000
read_late() { "$MTPS" launch --local 1 sh -c 'sleep 1; seq 20000' | { sleep 20 && wc -l; }; }
start paged read_late

hang starting
check "(the first job has not begun)" test ! -e starting/status.json
hang local
hang wrapped
until_true test -e training/checkpoints/step-000000000100
hang training
rm hold
expect_exit 0 "(one process)" "$MTPS" "${train[@]}" --run-dir want

for name in starting training; do
    ends_with $name 0 "a job whose mpirun hangs while it is $name is restarted"
    same "  and gives the model of one process" "$(digest want)" "$(digest $name)"
    check "  and the cause is recorded" grep -q '"attempt":1,.*the ranks were lost, and .* did not end' $name/attempts.jsonl
done
ends_with local 76 "launch --local ends with the code of a lost rank"
check "  and says why" grep -q '^error: the ranks were lost, and .* did not end' local.log
ends_with wrapped 76 "  also with a script around mpirun"
ends_with slow 0 "an mpirun that is slow to start is waited for"
ends_with before 0 "a script may run other programs before mpirun"
ends_with after 0 "  and after it"
ends_with paged 0 "mpirun may wait for a slow reader"
same "  who gets all lines" 20000 "$(cat paged.out)"
finish

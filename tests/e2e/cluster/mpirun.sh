#!/usr/bin/env bash
# What differs between MPIs, on one host and for any user: finding mpirun, signals, binding, exit codes.
. "${TOP:?}/tests/e2e/lib.sh"
need pgrep taskset
small_data
common=(-c small.yaml --set data.eval=null --set train.epochs=2)
expect_exit 0 "(one process)" "$MTPS" train "${common[@]}" --run-dir runs/want
want=$(digest runs/want)
find_mpirun

# ---- the launcher of another MPI
if [ "$mpi" = mpich ]; then
    other=open_mpi other_name='Open MPI 4' answer='mpirun (Open MPI) 4.1.4'
else
    other=mpich other_name=MPICH answer='HYDRA build details:'
fi
mkdir foreign
printf '#!/bin/sh\necho "%s"\nexit 1\n' "$answer" >foreign/mpirun
chmod +x foreign/mpirun
expect_exit 0 "local.sh passes over another MPI's mpirun in PATH" env PATH="$PWD/foreign:$PATH" \
    "$TOP/launch/local.sh" 3 "$MTPS" train "${common[@]}" --servers 1 --run-dir runs/local
same "and trains the model of one process" "$want" "$(digest runs/local)"
[ "$mpi" = mpich ] || expect_exit 0 "local ranks start without the system's folders in PATH" env PATH="$PWD/absent" \
    MTPS_MPIRUN="$mpirun_path" "$MTPS" launch --local 1 /bin/true
expect_exit 0 "ranks get a HOME, without which Open MPI 5 fails" env -u HOME "$MTPS" launch --local 1 printenv HOME
same "ranks keep the user's PATH" "$PATH" "$(ranks 1 printenv PATH)"
same "and the user's LD_PRELOAD" libm.so.6 "$(env LD_PRELOAD=libm.so.6 "$MTPS" launch --local 1 printenv LD_PRELOAD)"
if [ "$mpi" != mpich ] && have ss; then
    same "the mpirun of a job on one host listens only on loopback" closed "$(ranks 1 sh -c 'ss -Hltnp | grep "pid=$PPID,"' |
        awk '{ print $4 ~ /^127\.|^\[::1\]|%lo:/ ? "closed" : $4 }' | sort -u)"
fi
expect_error 64 "foreign/mpirun belongs to $other_name, but mtps was built with" "MTPS_MPIRUN must fit the program" \
    env MTPS_MPIRUN=foreign/mpirun "$MTPS" launch train "${common[@]}"
expect_error 64 "MTPS_MPIRUN: 'absent' is not a program" "and exist" env MTPS_MPIRUN=absent "$MTPS" launch train "${common[@]}"
expect_error 64 "but the mpirun of $other_name has started it" "a rank notices another MPI's mpirun" \
    as_rank_of "$other" "$MTPS" train "${common[@]}" --run-dir runs/foreign
check "and names the right one" grep -qF "hint: start it with $mpirun_path," "$err"
expect_error 64 'without telling them how many' "a rank that is not told the size of its job trains no copy of its own" \
    env PMIX_RANK=1 "$MTPS" train "${common[@]}" --run-dir runs/foreign
expect_exit 0 "but a script may remove that size, to run one process" \
    env OMPI_COMM_WORLD_SIZE=2 PMIX_RANK=1 sh -c 'env -u OMPI_COMM_WORLD_SIZE "$@"; exit' - "$MTPS" eval --ckpt runs/want --data eval.csv
expect_error 64 'the command is missing' "--local needs a command" "$MTPS" launch --local 2
"$MTPS" launch --local 2 echo said > >(sort -u >collected)
eventually "the reader of a process substitution outlives the job" grep -qs said collected

# ---- variables. The other host is this one, behind a remote shell that passes no environment.
cat >bare-shell <<END
#!/bin/sh
echo "\$@" >>$PWD/remote.commands
shift
exec env -i PATH="$PATH" HOME="$HOME" TMPDIR="$TMPDIR" LD_LIBRARY_PATH="${LD_LIBRARY_PATH:-}" sh -c "\$*"
END
printf '#!/bin/sh\nenv >%s/rank.env\nexit 1\n' "$PWD" >noting-rclone
chmod +x bare-shell noting-rclone
reaches_ranks() { # SENTENCE VARIABLE=VALUE...
    rm -f rank.env
    with_remote_shell "$PWD/bare-shell" expect_exit 64 "$1" env "${@:2}" MTPS_RCLONE="$PWD/noting-rclone" \
        OMPI_MCA_oob_tcp_if_include=lo AWS_SECRET_ACCESS_KEY='a dummy;secret' RCLONE_CONFIG_DISK_TYPE=alias \
        "$MTPS" launch --hosts 127.0.0.2:2 train "${common[@]}" --set data.train=rclone://disk/log --run-dir runs/remote
    same "  its ranks get the variables of stores" 2 \
        "$(grep -cx 'AWS_SECRET_ACCESS_KEY=a dummy;secret\|RCLONE_CONFIG_DISK_TYPE=alias' rank.env)"
}
reaches_ranks "a job runs on another host"
reaches_ranks "and one with a list of variables for Open MPI" OMPI_MCA_mca_base_env_list=OWN=1
[ "$mpi" = mpich ] || check "  and those of the list" grep -qx OWN=1 rank.env
with_remote_shell "$PWD/bare-shell" expect_exit 64 "a job reads from S3" env MTPS_RCLONE="$PWD/noting-rclone" \
    OMPI_MCA_oob_tcp_if_include=lo AWS_SECRET_ACCESS_KEY=dummy-s3 AZURE_STORAGE_KEY=dummy RCLONE_CONFIG_DISK_PASS=dummy \
    "$MTPS" launch --hosts 127.0.0.2:2 train "${common[@]}" --set data.train=s3://bucket/log --run-dir runs/remote
same "  and its ranks get the key of no other store" dummy-s3 "$(sed -n 's/.*=dummy/dummy/p' rank.env | sort -u)"
same "no key is on a command line" 0 "$(grep -c dummy remote.commands)"

# ---- binding
if [ "$(nproc)" -gt 1 ]; then
    first_core=$(taskset -pc $$ | sed -E 's/.*: ([0-9]+).*/\1/')
    expect_exit 0 "ranks that are bound to one core" \
        ranks 2 taskset -c "$first_core" "$MTPS" train "${common[@]}" --run-dir runs/bound
    check "are warned of" grep -q 'CPU binding keeps the workers off .*--bind-to none' "$err"
    threads_under() { # COMMAND...: that starts mtps
        "$@" "$MTPS" train "${common[@]}" --set train.max_steps=1 --run-dir "$(mktemp -d runs/XXXXXX)" 2>&1 </dev/null |
            sed -n 's/.*1 worker with \([0-9]*\) thread.*/\1/p' | sed -n 1p
    }
    echo "exec taskset -c $first_core \"\$@\"" >bind.sh
    same "taskset also holds without --bind-to none" 1 "$(threads_under "${mpirun[@]}" -n 2 taskset -c "$first_core")"
    same "  and before mpirun" 1 "$(threads_under taskset -c "$first_core" "${mpirun[@]}" -n 2)"
    [ "$first_core" != 0 ] || same "  and in a script" 1 "$(threads_under "${mpirun[@]}" -n 2 sh bind.sh)"
    check "another wrapper leaves the worker all cores" test "$(threads_under "${mpirun[@]}" -n 2 env A=b)" -gt 1
fi

# ---- signals. No checkpoint is completed until `rm hold`.
endless=("${common[@]}" --set train.epochs=100000 --set 'log.every=10 steps')
start() { # RUN launch-argument...
    touch hold
    in_background env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS='fsync tmp-step- hold -1 0;' \
        "$MTPS" launch "${@:2}" "${endless[@]}" --run-dir "$1"
    until_true grep -q '"kind":"train"' "$1/metrics.jsonl"
}
ends_with() { # CODES SENTENCE
    code=0
    wait "$job" || code=$?
    check "$2 (exit code $code)" grep -qxE "$1" <<<"$code"
}
stops() { # RUN SENTENCE
    rm -f hold
    ends_with 75 "$2"
    check "with a checkpoint of its last step" \
        test -d "$(printf '%s/checkpoints/step-%012d' "$1" "$(json step <"$1/status.json")")"
}

start runs/all train
# shellcheck disable=SC2046 # one word for each process
kill -TERM "$job" $(descendants "$job")
until_true compgen -G 'runs/all/checkpoints/.tmp-step-*'
sleep 3 # Open MPI would have killed its ranks by now
stops runs/all "a SIGTERM to all processes leaves time for a slow checkpoint"

start runs/signals --local 2 "$MTPS" train
rm hold
kill -USR1 "$job"
eventually "SIGUSR1 to a local job writes a checkpoint" test -e runs/signals/checkpoints/LATEST
kill -USR2 "$job"
stops runs/signals "SIGUSR2 stops it"

trap '' HUP # as nohup does
start runs/nohup --local 2 "$MTPS" train
trap - HUP
rm hold
check "under nohup, launch keeps SIGHUP ignored" grep -q '^SigIgn:.*[13579bdf]$' "/proc/$job/status" # its lowest bit
kill -HUP "$job"
kill -USR1 "$job"
eventually "and its job goes on" test -e runs/nohup/checkpoints/LATEST
kill -TERM "$job"
stops runs/nohup "until SIGTERM stops it"

in_background "$MTPS" launch --local 2 sh -c 'touch started && exec sleep 1000'
until_true test -e started
kill -TERM "$job"
ends_with '[1-9][0-9]*' "a stop ends a local command that handles no signals"

start runs/killed --local 2 "$MTPS" train
kill -KILL "$(rank_pid "$job" 1)"
ends_with '137|76' "a killed rank ends a local job"

start runs/again train
rm hold
kill -KILL "$(rank_pid "$job" 1)"
eventually "launch restarts such a job" grep -qs '"again":true' runs/again/attempts.jsonl
until_true grep -q '"state": *"running"' runs/again/status.json
kill -TERM "$job"
ends_with 75 "and SIGTERM to launch alone stops it"
finish

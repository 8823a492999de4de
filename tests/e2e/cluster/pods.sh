#!/usr/bin/env bash
# What a job meets in pods, with stand-ins: a namespace of processes for a pod, nsenter for ssh, and sleep for sshd.
# tests/machines/pods runs the real parts.
if [ -z "${IN_NAMESPACES:-}" ] && unshare -rnmu true 2>/dev/null; then IN_NAMESPACES=1 exec unshare -rnmu bash "$0"; fi
. "${TOP:?}/tests/e2e/lib.sh"
[ -n "${IN_NAMESPACES:-}" ] || skip "namespaces cannot be made here"
need ip ss nsenter
ip link set lo up
small_data
find_mpirun
site=(env LD_PRELOAD="$BUILD/tests/libmtps_site.so" ASAN_OPTIONS=verify_asan_link_order=0)
train=(train -c small.yaml --set data.eval=null --set cluster.threads=1 --set train.epochs=100000)
short=("${train[@]}" --set train.max_steps=2)
said() { check "$1" grep -qE -e "$2" "$err"; }
ends_with() { # CODE SENTENCE PID
    code=0
    wait "$3" || code=$?
    same "$2" "$1" "$code"
}

# ---- a mounted bucket
expect_error 73 'runs/flat cannot hold a checkpoint.*rename a folder' "a mount that renames no folder is refused" \
    "${site[@]}" SITE_BUCKET=1 "$MTPS" "${short[@]}" --run-dir runs/flat
said "with the mirror as the remedy" '^hint: .*checkpoint.mirror'
same "before the job has written anything" LOCK "$(ls -A runs/flat)"
expect_error 73 'write a file out of order' "so is one that only appends" \
    "${site[@]}" SITE_BUCKET=2 "$MTPS" "${short[@]}" --run-dir runs/flat

# ---- process 1
container=(unshare --pid --fork --kill-child --mount-proc)
expect_exit 0 "(a model)" "$MTPS" "${short[@]}" --run-dir runs/short
expect_exit 0 "(its bundle)" "$MTPS" export runs/short -o bundle
mkfifo input
"${container[@]}" "$MTPS" predict bundle -i - -o scores.csv <input 2>"$err" &
job=$!
exec 3>input
cat train.csv >&3 # This is more than a pipe holds, so the command has begun.
kill "$(pgrep -P "$job")"
eventually "as process 1, a command without handlers ends on SIGTERM" test ! -e "/proc/$job"
exec 3>&-
ends_with 143 "with the usual code" "$job"
expect_error 76 "'true' has ended" "a worker does not succeed when its sshd ends" "${container[@]}" "$MTPS" launch --sshd true
expect_error 64 'command is missing' "and needs a command" "$MTPS" launch --sshd

# ---- one host, at its memory limit
mkdir -p groups/memory
echo $((400 << 20)) | tee groups/memory.{max,current} groups/memory/memory.{limit,usage}_in_bytes >/dev/null
mount --bind groups /sys/fs/cgroup
in_background "$MTPS" launch "${train[@]}" --set 'data.train={files: null, command: [sleep, "1000"]}' --run-dir runs/full
eventually "a job says that it is at its memory limit" grep -q 'memory limit of 400 MiB' "$err"
if [ "$mpi" = open_mpi ]; then same "the ranks of one host open no port" 0 "$(ss -ltnp | grep -c '"mtps"')"; fi
kill "$job"
ends_with 75 "(it stops)" "$job"
umount /sys/fs/cgroup

# ---- names, variables and temporary folders
mpi_on_local_hosts
for name in my_box recommendation-ranking-model-nightly-retraining-launcher-abcde; do
    have python3 || break
    expect_exit 0 "a job runs on the one host $name" unshare -u python3 -c \
        'import os, socket, sys; socket.sethostname(sys.argv[1]); os.execv(sys.argv[2], sys.argv[2:])' \
        $name "$MTPS" launch --retries 0 "${short[@]}" --run-dir runs/$name
done
odd=me@gate+a_name-that-is-far-longer-than-open-mpi-expects-any-name-to-be-007.train.svc
echo "127.0.0.1 localhost $HOSTNAME train-1" >etc-hosts
mount --bind etc-hosts /etc/hosts
cat >shell <<END
#!/bin/sh
host=\$1
shift
mkdir -p $TMPDIR/\${#host}
login="env -i PATH=/usr/bin:/bin HOME=$PWD/home TMPDIR=$TMPDIR/\${#host} HWLOC_PLUGINS_PATH=$HWLOC_PLUGINS_PATH sh -c"
case \$host in
$odd) exec \$login "\$*" ;;
read-only) exec unshare -m \$login "cd $PWD; for d in /var/tmp /dev/shm /tmp; do mount --rbind \\\$d \\\$d; mount -o remount,bind,ro \\\$d; done
    unset TMPDIR; \$*" ;;
train-1.train) [ ! -s $PWD/pod ] || exec nsenter -t "\$(cat $PWD/pod)" -p -m -u \$login "\$*" ;;
esac
echo "ssh: Could not resolve hostname \$host" >&2
echo >>$PWD/refusals
exit 255
END
mkdir bin home
mount --bind runs runs # It stays writable where /tmp is not.
# shellcheck disable=SC2016 # the client expands it
printf '#!/bin/sh\necho "$HOME" >home.seen\nexec cat "$TABLE.csv"\n' >bin/client
chmod +x shell bin/client
export OMPI_MCA_plm_rsh_agent=$PWD/shell PRTE_MCA_plm_ssh_agent=$PWD/shell HYDRA_LAUNCHER_EXEC=$PWD/shell
launch=("$MTPS" launch --retries 0 --ranks-per-host 1)
TABLE=train PATH=$PWD/bin:$PATH expect_exit 0 "a host may have any name, and its data command gets our variables" \
    "${launch[@]}" --hosts "$odd,read-only" "${short[@]}" --set 'data.train={files: null, command: [client]}' --run-dir runs/names
if [ "$mpi" = open_mpi ]; then same "but not those of our login" "$PWD/home" "$(cat home.seen)"; fi
said "a host without a temporary folder is named" 'without read-only: MPI cannot write to the temporary folder /tmp'
umount runs
if [[ $("$mpirun_path" --version) == *') 4.'* ]]; then
    ln -s "$mpirun_path" bin/mpirun
    printf '#!/bin/sh\nuntil grep -q "so far for [^t]" %s; do sleep 1; done\n' "$err" | install /dev/stdin bin/ompi_info
    run timeout -s KILL "$patience" "${site[@]}" SITE_SPEED=30 MTPS_MPIRUN="$PWD/bin/mpirun" "${launch[@]}" --hosts absent "${short[@]}"
    said "a slow start is not blamed on the file system" 'so far for ompi_info'
fi

# ---- a pod is replaced, and then the job is deleted
# Each pod has its own host name. Without that, the ranks of Open MPI 5 disagree on whether they share a host.
start_pod() {
    "${container[@]}" --uts sh -c 'hostname train-1 && exec "$@"' - "$MTPS" launch --sshd sleep 1000 2>>pod.log &
    pod=$!
    children+=("$pod")
    until_true pgrep -P "$pod" -x "${MTPS##*/}"
    pgrep -P "$pod" >pod
}
trains() { sed -n "/attempt $1:/,\$p" "$err" | grep -c 'train  *step'; }
start_pod
in_background "${launch[@]}" --hosts localhost,train-1.train --wait 600 "${train[@]}" --run-dir runs/pods
until_true trains 1
: >refusals
mv pod deleted
kill "$(<deleted)"
ends_with 75 "a deleted pod ends with the code of a stop" "$pod"
until_true awk 'END { exit NR < 4 }' refusals
start_pod
until_true trains 2
said "its successor is awaited, which uses up no retry" 'attempt 2: 2 ranks'
kill "$job" "$(<pod)"
ends_with 75 "a deleted job stops" "$job"
ends_with 75 "and so does its pod" "$pod"
while read -r attempt; do
    same "an attempt has ended with a stop" 75 "$(json code <<<"$attempt")"
    step=$(json step <<<"$attempt")
    same_count "and has lost no step" "$step" "$(json checkpoint <<<"$attempt")"
done <runs/pods/attempts.jsonl
expect_exit 75 "(one process)" "$MTPS" "${train[@]}" --until "$step" --run-dir runs/one
same "the model is that of one process" "$(digest runs/one)" "$(digest runs/pods)"

# ---- a pod is not replaced in time
start_pod
in_background "${launch[@]}" --hosts localhost,train-1.train --wait 600 --restart-wait 1 "${train[@]}" --run-dir runs/late
until_true trains 1
mv pod deleted
kill "$(<deleted)"
eventually "with --restart-wait, the job goes on without it" grep -q 'attempt 2: 1 ranks' "$err"
kill "$job"
ends_with 75 "(it stops)" "$job"
finish

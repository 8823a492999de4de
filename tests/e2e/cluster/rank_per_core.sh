#!/usr/bin/env bash
# With more than eight ranks on a host, most of them sleep and lend their cores to one worker and one server.
# The argument `all` adds the jobs that keep their roles, and several hosts. lost_peer.sh loses a sleeping rank.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/lib/hosts.sh"
need pgrep taskset
small_data
find_mpirun
train=("$MTPS" train -c small.yaml --set data.eval=null --set 'log.every=5 steps')
cores_of() { sed -n 's/^Cpus_allowed_list:\t//p' /proc/"$1"/task/*/status | sort -u; } # PID: of all its threads
roles() { (cd "$1/logs" && echo rank-*.log | sed 's/rank-0*\([0-9]\)/\1/g; s/\.log//g'); }
endless() { # RUN command...
    in_background "${@:2}" "${train[@]}" --set train.epochs=100000 --run-dir "$1"
    until_true grep -q '"kind":"train"' "$1/metrics.jsonl"
}
own=$(cores_of $$)
first=${own%%[-,]*} last=${own##*[-,]}

# Only a sleeping rank is bound to the last core. Each rank records its exit code.
cat >bound.sh <<SH
rank=\$("$TOP/tests/lib/rank.sh")
taskset -c \$((rank == 4 ? $last : $first)) "\$@"
echo \$? >code.\$rank
SH
endless bound "$TOP/launch/local.sh" 9 bash bound.sh
process() { pgrep -P "$(rank_pid "$job" "$1")"; }
check "the default output says that ranks sleep" grep -q '7 of the 9 ranks sleep' "$err"
check "the worker has a thread for each core" grep -q "1 server, 1 worker with $((first == last ? 1 : 2)) thread" "$err"
both=$(taskset -c "$first,$last" sed -n 's/^Cpus_allowed_list:\t//p' /proc/self/status)
same "all its threads may use the cores of the job" "$both" "$(cores_of "$(process 0)")"
same "and so may the server's" "$both" "$(cores_of "$(process 8)")"
kill -USR1 "$(process 3)"
eventually "a sleeping rank passes on a request for a checkpoint" compgen -G 'bound/checkpoints/step-*'
kill -TERM "$(process 5)"
run wait "$job"
same "and one to stop, after which all ranks have the job's exit code" "9 75" "$(cat code.* | uniq -c | xargs)"
same "the first rank was the worker, and the last one the server" "0.worker 8.server" "$(roles bound)"
steps=$(json step <bound/status.json)
expect_exit 0 "(one process)" "${train[@]}" --set train.epochs=100000 --set "train.max_steps=$steps" --run-dir alone
same "the model is that of one process" "$(digest alone)" "$(digest bound)"

mkdir log
printf '%s\n' user,click a,0 b,1 a,1 b,0 >log/1.csv
touch -d '1 hour ago' log/1.csv
echo '{version: 2, data: {train: log}, features: [{name: user}], tasks: {click: {label: click}}, model: lr}' >idle.yaml
in_background "$TOP/launch/local.sh" 9 "$MTPS" train idle.yaml --follow --run-dir idle
until_true grep -q 'pass 1:' "$err"
until_true grep -q '"idle"' idle/status.json
kill -USR1 "$(rank_pid "$job" 8)"
eventually "the server of an idle job passes on a request for a checkpoint" compgen -G 'idle/checkpoints/step-*1'
kill -TERM "$(rank_pid "$job" 2)"
eventually "and a sleeping rank one to stop" grep -q '"stopped"' idle/status.json
run wait "$job"
[ "${1:-}" = all ] || finish

endless confined "$TOP/launch/local.sh" 9 taskset -c "$last"
same "no thread takes a core that no rank was given" "$last" "$(cores_of "$(rank_pid "$job" 0)")"
kill -USR2 "$job"
expect_exit 75 "a signal to all ranks stops the job" wait "$job"
if [[ $("$mpirun_path" --version) = *' 4.'* && $mpi = open_mpi ]]; then
    given=$("${mpirun[@]}" -n 1 --cpu-set 0 nproc)
    expect_exit 0 "a job with mpirun --cpu-set" "${mpirun[@]}" -n 9 --cpu-set 0 "${train[@]}" --run-dir set
    check "  stays on those cores" grep -q "1 worker with $given thread" "$err"
fi

train+=(--set train.lanes=auto)
expect_exit 0 "(eight lanes in one process)" "${train[@]}" --set train.lanes=8 --run-dir want
keeps_roles() { # RUN REASON command...
    expect_exit 0 "nine ranks, but $2" "${@:3}" --set train.max_steps=3 --run-dir "$1"
    same "  all of them work" 9 "$(roles "$1" | wc -w)"
    same "  one line names a better command" 1 "$(grep -c -e "$2.*'mtps launch' or 'mpirun" "$err")"
}
keeps_roles servers 'cluster.servers is set' ranks 9 "${train[@]}" --servers 1
keeps_roles threads 'cluster.threads is set' ranks 9 "${train[@]}" --set cluster.threads=1
keeps_roles launched '--ranks-per-host is set' "$MTPS" launch --ranks-per-host 9 "${train[@]:1}"
expect_exit 0 "a run of eight workers resumes on one, with mpirun's default binding" "${mpirun[@]}" -n 9 "${train[@]}" --run-dir servers
check "  while ranks sleep" grep -q '7 of the 9 ranks sleep' "$err"
same "  and keeps its lanes" "$(digest want)" "$(digest servers)"
expect_exit 0 "eight ranks" ranks 8 "${train[@]}" --set train.max_steps=3 --run-dir eight
same "  all work" 8 "$(roles eight | wc -w)"
expect_error 66 absent "an error is printed once" ranks 9 "${train[@]}" --set data.train=absent.csv --run-dir absent

SLOTS=9 hosts_up 2
keeps_roles apart 'containers keep the ranks off' on_host 1 "$TOP/launch/local.sh" 9 unshare -pf --mount-proc "${train[@]}"
find_hosts_mpirun slot
expect_exit 0 "hosts with nine and four ranks" on_host 1 "${mpirun[@]}" -n 13 "${train[@]}" --set train.lanes=8 --run-dir uneven
same "  have two workers and one" "0.worker 1.worker 8.server 9.worker 12.server" "$(roles uneven)"
same "  and the model of one process" "$(digest want)" "$(digest uneven)"
finish

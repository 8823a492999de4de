#!/usr/bin/env bash
# A first job on Slurm, as docs/train/cluster.md has it: ranks started by srun, with PMI and without;
# a batch job that is stopped before its time limit, queued again and finished; a cancelled
# one; a lost node.
. "${TOP:?}/tests/lib/slurm.sh"
in_own_mounts "$0" "$@"
. "$TOP/tests/e2e/lib.sh"
. "$TOP/tests/lib/hosts.sh"

# ---- only Open MPI's known crash gets a second start
crash() { # SIGNAL CALLER: the lines of Open MPI's report that matter
    printf '[node1:9] %s\n' '*** Process received signal ***' "Signal: $1" "[ 3] libmpi.so.40($2+0x99)[0x7f29748c5d19]"
}
starts() { # REPORT...: the exit code and the number of starts, if srun fails with these reports in turn
    local reports=("$@") n=0 code=0
    on_host() { n=$((n + 1)) && ! grep . <<<"${reports[n - 1]:-}" >&2; }
    direct_srun 2>/dev/null || code=$?
    echo "$code $n"
}
known=$(crash 'Segmentation fault (11)' PMPI_Init_thread)
later=$(crash 'Segmentation fault (11)' PMPI_Comm_dup)
same "a job that crashes in MPI_Init starts again" "0 2" "$(starts "$known")"
same "but only once" "1 2" "$(starts "$known" "$known")"
same "a later crash fails" "1 1" "$(starts "$later")"
same "also beside the known one" "1 1" "$(starts "$known"$'\n'"$later")"
same "and so does another signal" "1 1" "$(starts "$(crash 'Aborted (6)' PMPI_Init_thread)")"
same "or a crash before MPI starts" "1 1" "$(starts 'srun: error: node1: task 0: Segmentation fault')"

small_data
options=(-c small.yaml --set data.eval=null --set 'cluster.deadline=2 s' --set 'log.every=10 steps' --set train.epochs=8)
expect_exit 0 "(one process)" "$MTPS" train "${options[@]}" --run-dir runs/want
want=$(digest runs/want)
slurm_up 3
PATH=$(dirname "$MTPS"):$PATH
pmi=$(srun_mpi)

expect_exit 0 "ranks that srun starts are one job" \
    direct_srun "--mpi=$pmi" --nodes=3 --ntasks-per-node=1 mtps train "${options[@]}" --run-dir runs/srun
same "with the model of one process" "$want" "$(digest runs/srun)"
expect_exit 0 "a worker and a server that srun binds to a core each" \
    direct_srun "--mpi=$pmi" --nodes=1 --ntasks=2 --cpu-bind=threads mtps train "${options[@]}" --set train.max_steps=3 --run-dir runs/bound
check "are warned of" grep -q 'CPU binding keeps the workers off 1 .*--cpu-bind=none' "$err"
expect_exit 0 "nine ranks that srun binds to a core each" \
    direct_srun "--mpi=$pmi" --nodes=1 --cpus-per-task=2 --ntasks=9 --overcommit --cpu-bind=map_cpu:0,1 mtps train "${options[@]}" --run-dir runs/lent
check "lend their cores to one worker" grep -q '1 server, 1 worker with 2 threads' "$err"
same "with the same model" "$want" "$(digest runs/lent)"
run direct_srun --mpi=none --nodes=3 --ntasks-per-node=1 mtps train "${options[@]}" --run-dir runs/strangers
same "three processes that do not know of each other are refused" 64 "$code"
check "with what to write instead" grep -q "srun --mpi=$pmi" "$err"
check "and train nothing" test ! -e runs/strangers
for mpi in none "$pmi"; do
    run direct_srun "--mpi=$mpi" --nodes=3 --ntasks-per-node=1 mtps launch train "${options[@]}" --run-dir runs/launches
    same "so are three launches, with --mpi=$mpi" 64 "$code"
    same "(one says it)" 1 "$(grep -c '^error: mtps launch was started several times .* starts all ranks itself' "$err")"
done
check "and train nothing either" test ! -e runs/launches

# ---- the shell of `srun --pty`, a job that is submitted from it, and a further srun in it
cat >typed <<'END'
mtps train "$@" --run-dir "runs/typed-$kind"
mtps train "$@" --run-dir "runs/workers-$kind" --workers 1
srun --overlap --mpi=none --nodes=2 --ntasks=2 sh -c 'mtps train "$@"; exit' - "$@" --run-dir "runs/copies-$kind" </dev/null
srun --overlap --mpi=none --nodes=2 --ntasks=2 sh -c 'mtps predict runs/want eval.csv -o "scores-$kind-$SLURM_PROCID.csv"' </dev/null
printf '#!/bin/sh\nmtps train "$@"\necho $? >submitted-$kind\n' | sbatch --nodes=1 --ntasks=1 -o "submitted-$kind.log" /dev/stdin "$@" --run-dir "runs/submitted-$kind"
exit
END
for kind in none "$pmi"; do
    { declare -p options && echo 'set -- "${options[@]}"' && cat typed; } >"typed-$kind"
    # shellcheck disable=SC2016 # Python reads these
    run on_host 1 env kind="$kind" python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' \
        srun "--mpi=$kind" --nodes=2 --ntasks=4 --pty bash --norc -i "typed-$kind"
    same "a command in the shell of srun --mpi=$kind --pty trains as one process" "$want" "$(digest "runs/typed-$kind")"
    same "  or starts its own ranks" "$want" "$(digest "runs/workers-$kind")"
    check "  the tasks of a further srun train no copies" test ! -e "runs/copies-$kind"
    same_bytes "  but each scores its own file" "scores-$kind-0.csv" "scores-$kind-1.csv"
    until_true test -s "submitted-$kind"
    same "  and a job that is submitted from there trains" "$want" "$(digest "runs/submitted-$kind")"
done

state() { on_host 1 scontrol show job "$job" | sed -n 's/.*JobState=\([A-Z]*\).*/\1/p'; }
is() { [ "$(state)" = "$1" ]; }
submit() { # RUN: job number in $job. The job cannot end until `rm hold`.
    touch hold
    job=$(on_host 1 env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS='fsync tmp-step-000000000100 hold -1 0;' \
        sbatch --parsable --nodes=3 --time=60 -o "$1.log" "$TOP/launch/slurm.sh" "${options[@]}" \
        --set 'checkpoint.every=100 steps' --run-dir "runs/$1")
    until_true grep -q '"kind":"train"' "runs/$1/metrics.jsonl"
}

SRUN_CPUS_PER_TASK=1 submit limit
check "the script asks for all memory of a node" grep -q 'MinMemoryNode=0 ' <(on_host 1 scontrol show job "$job")
on_host 1 scancel --batch --signal=USR2 "$job" # as Slurm does before the time limit
rm hold
until_true is PENDING
same "the time limit stops a job, which is queued again" stopped "$(json state <runs/limit/status.json)"
# Slurm would wait two minutes. It refuses a start in the second in which the job's credential ended.
on_host 1 scontrol update "JobId=$job" StartTime=now+2
until_true is COMPLETED
same "and goes on to the same model" "$want" "$(digest runs/limit)"

check "its workers have whole hosts" grep -q 'node3 *2 cores: worker 2 (rank [0-9], 2 threads)' limit.log

submit cancelled
until_true compgen -G 'runs/cancelled/checkpoints/.tmp-step-*'
on_host 1 scancel "$job"
sleep 3 # Open MPI would have killed its ranks by now
rm hold
until_true is CANCELLED
same "scancel leaves time for a slow checkpoint" 75 "$(json code <runs/cancelled/attempts.jsonl)"

submit lost
host_kill 3
rm hold
# Slurm itself waits for the node for some minutes more.
until_true grep -q '"hosts":"node1:2,node2:2".*"again":false' runs/lost/attempts.jsonl
same "so does a job that loses a node" "$want" "$(digest runs/lost)"
finish

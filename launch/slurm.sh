#!/usr/bin/env bash
# Trains in a Slurm allocation, and resumes in a new one after the time limit:
#
#   sbatch --nodes=4 --time=12:00:00 launch/slurm.sh -c job.yaml --run-dir /shared/runs/job
#
# The arguments after the script are passed to `mtps train`. Ten minutes before the limit Slurm sends
# SIGUSR2 to this shell: the job saves a checkpoint, exits with code 75 and is requeued. `scancel`
# ends it permanently, after a checkpoint if that is written within Slurm's KillWait.
# --exclusive asks for all cores of a node, and --mem=0 for all its memory.
#SBATCH --job-name=mtps
#SBATCH --exclusive
#SBATCH --mem=0
#SBATCH --ntasks-per-node=2
#SBATCH --signal=B:USR2@600
#SBATCH --requeue
#SBATCH --open-mode=append
#SBATCH --no-kill
set -uo pipefail

requeue() { # a busy controller lets requests time out
    # In the last task of an array, the job's number means all tasks. A job that a task has submitted inherits the array's variables.
    local id=$SLURM_JOB_ID
    [ "$id" != "${SLURM_ARRAY_JOB_ID:-}" ] || id=${SLURM_ARRAY_JOB_ID}_$SLURM_ARRAY_TASK_ID
    for pause in 0 1 4 15 40; do
        sleep "$pause"
        if [ "$signalled" = 1 ] || scontrol requeue "$id"; then return; fi
    done
    echo "error: Slurm did not requeue the job; submit it again to resume" >&2
}

mtps launch train "$@" &
job=$!
limit=0
trap 'limit=1 signalled=1; kill -USR2 "$job"' USR2
trap 'signalled=1; kill -TERM "$job"' TERM # Slurm kills the job as soon as this shell ends
signalled=1
while [ "$signalled" = 1 ]; do # a signal interrupts wait while the job still runs
    signalled=0
    wait "$job"
    code=$?
done
if [ "$limit" = 1 ] && { [ "$code" = 75 ] || [ "$code" = 76 ]; }; then requeue; fi
exit "$code"

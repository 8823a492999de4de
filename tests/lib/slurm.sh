# A Slurm cluster on the emulated hosts; sourced after hosts.sh. Its first node is also the
# controller. Slurm looks its controller up in the DNS where it finds no configuration, so all of
# it runs with a resolver file and host names of the test's own, in namespaces without a way out.
#
#   in_own_mounts "$0" "$@"    first of all, before lib.sh: the script again, in a mount namespace
#   slurm_up N                 node1 ... nodeN with two cores each, as partition `main`
#   direct_srun ARGUMENT...    srun on node1, outside of a batch job
# shellcheck shell=bash

in_own_mounts() { # SCRIPT [ARG...]
    if [ -z "${OWN_MOUNTS:-}" ] && [ "$(id -u)" = 0 ] && unshare -m true 2>/dev/null; then
        OWN_MOUNTS=1 exec unshare -m bash "$@"
    fi
}

slurm_up() { # N
    local i
    [ -n "${OWN_MOUNTS:-}" ] || skip "a mount namespace of its own cannot be made here"
    command -v munged slurmctld slurmd srun >/dev/null || skip "Slurm is not installed (slurmctld, slurmd, slurm-client, munge)"
    hosts_up "$1"
    rm ssh/ssh # Slurm starts ranks itself
    mkdir slurm slurm/state
    echo 'nameserver 127.0.0.1' >slurm/resolv.conf
    echo '127.0.0.1 localhost' >slurm/hosts
    for i in $(seq "$1"); do
        echo "10.77.0.$i node$i" >>slurm/hosts
        mkdir "slurm/tmp-node$i"
    done
    mount --bind slurm/resolv.conf /etc/resolv.conf
    mount --bind slurm/hosts /etc/hosts
    cat >slurm/slurm.conf <<CONF
ClusterName=test
SlurmctldHost=node1(10.77.0.1)
SlurmUser=root
AuthType=auth/munge
AuthInfo=socket=$PWD/slurm/munge.socket
StateSaveLocation=$PWD/slurm/state
SlurmctldPidFile=$PWD/slurm/slurmctld.pid
SlurmdPidFile=$PWD/slurm/slurmd-%n.pid
SlurmdSpoolDir=$PWD/slurm/spool-%n
TmpFS=$PWD/slurm/tmp-%n
SlurmdParameters=config_overrides
ProctrackType=proctrack/linuxproc
TaskPlugin=task/affinity
SelectType=select/cons_tres
SelectTypeParameters=CR_Core
SwitchType=switch/none
JobRequeue=1
KillWait=60
DefMemPerNode=1
NodeName=node[1-$1] NodeAddr=10.77.0.[1-$1] CPUs=2 State=UNKNOWN
PartitionName=main Nodes=ALL Default=YES MaxTime=INFINITE State=UP
CONF
    export SLURM_CONF=$PWD/slurm/slurm.conf
    dd if=/dev/urandom of=slurm/munge.key bs=1 count=1024 status=none
    chmod 400 slurm/munge.key
    on_host 1 munged --force --foreground --key-file="$PWD/slurm/munge.key" --socket="$PWD/slurm/munge.socket" \
        --pid-file="$PWD/slurm/munged.pid" --log-file="$PWD/slurm/munged.log" --seed-file="$PWD/slurm/munged.seed" >slurm/munged.out 2>&1 &
    children+=("$!")
    until_true test -S slurm/munge.socket
    on_host 1 slurmctld -D >slurm/slurmctld.log 2>&1 &
    children+=("$!")
    for i in $(seq "$1"); do
        on_host "$i" slurmd -D -N "node$i" >"slurm/node$i.log" 2>&1 &
        children+=("$!")
    done
    until_true slurm_idle "$1"
}

# crashed_in_mpi_init FILE: in these messages of a job, Open MPI reports crashes, and each of them is a
# segmentation fault below MPI_Init_thread. A rank may also die without that report; the other ranks must
# then still have been waiting for it in MPI_Init.
crashed_in_mpi_init() {
    awk '/\*\*\* Process received signal/ { crashes++ }
        /Signal: Segmentation fault/ { faults++ }
        /\(P?MPI_Init_thread\+/ { in_init++ }
        /^srun: error: .*Segmentation fault/ { died++ }
        /not all ranks initialised MPI/ { waiting++ }
        END { exit !(crashes ? faults == crashes && in_init == crashes : died && waiting) }' "$1"
}

# direct_srun ARGUMENT...: srun on the first node. After Open MPI's rare crash (docs/troubleshooting.md), it
# starts the job once more, as a user would. Any other failure stands, and so does a second crash.
direct_srun() {
    local code=0 first=$TMPDIR/first-start
    on_host 1 srun "$@" 2>"$first" || code=$?
    if ((code)) && crashed_in_mpi_init "$first"; then
        echo "Open MPI crashed in MPI_Init, so the job starts again" >&2
        on_host 1 srun "$@"
        return
    fi
    cat "$first" >&2
    return "$code"
}

slurm_idle() { [ "$(on_host 1 sinfo -h -N -t idle -o %N | wc -l)" = "$1" ]; }

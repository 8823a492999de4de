# What tests need to know of Open MPI 4, Open MPI 5 and MPICH; sourced. MTPS is the program, and
# TMPDIR a folder of the test's own. rank.sh tells a rank its number.
# shellcheck shell=bash

# Two mpiruns would race to create and remove one session folder.
export OMPI_MCA_orte_tmpdir_base=${TMPDIR:-/tmp} PRTE_MCA_prte_tmpdir_base=${TMPDIR:-/tmp}
# cli/launch/mpirun.c says why a crowded machine needs this.
export OMPI_MCA_orte_allowed_exit_without_sync=1 PRTE_MCA_prte_allowed_exit_without_sync=1
# Open MPI 5 complains at every start about interfaces of the machine that it cannot use.
export OMPI_MCA_btl_tcp_if_include=lo

# After MPI_Abort, Open MPI 5 prints a zero byte, and grep would then print no line of that output.
grep() { command grep -a "$@"; }

# Sets `mpi` to open_mpi or mpich, `mpirun_path`, and the array `mpirun` to that mpirun with no more
# options than any user and any number of ranks need. All of them know -n and --bind-to.
find_mpirun() {
    mpirun_path=$("$MTPS" launch --print-mpirun)
    mpirun=("$mpirun_path")
    mpi=mpich
    [[ $("$mpirun_path" --version) != *HYDRA* ]] || return 0
    mpi=open_mpi
    # By its full path, Open MPI 4 would put its folder first in PATH, before the ssh of hosts.sh.
    # shellcheck disable=SC2016 # the inner shell expands it
    mpirun=(bash -c 'exec -a mpirun "$0" "$@"' "$mpirun_path" --allow-run-as-root --oversubscribe)
    # Open MPI does not start without a remote shell, even if it needs none.
    command -v ssh >/dev/null || mpirun+=(--mca plm_rsh_agent false)
}

# Sets the array `mpirun` for the file `hosts` of hosts.sh. Ranks are dealt to the hosts in turn
# (node), or fill one host after the other (slot).
find_hosts_mpirun() { # node|slot
    local list
    find_mpirun
    list=$(sed 's/ slots=/:/' "${work:?}/hosts" | paste -sd,)
    case $mpi-$1 in
    open_mpi-*) mpirun+=(--host "$list" --map-by "$1") ;;
    mpich-node) mpirun+=(-hosts "$list" -ppn 1) ;;
    mpich-slot) mpirun+=(-hosts "$list") ;;
    esac
    mpirun+=(--bind-to none)
}

srun_mpi() { # the value of srun's --mpi for the program
    find_mpirun
    if [ "$mpi" = mpich ]; then echo pmi2; else echo pmix; fi
}

# Makes ranks talk by TCP, also where they could share memory.
mpi_over_tcp() {
    export OMPI_MCA_btl=tcp,self OMPI_MCA_pml=ob1
    export MPIR_CVAR_NOLOCAL=1 MPIR_CVAR_CH4_NETMOD=ofi FI_PROVIDER=tcp FI_TCP_IFACE=lo
}

mpi_on_network() { # INTERFACE: the one that hosts reach each other by
    mpi_over_tcp
    export OMPI_MCA_btl_tcp_if_include=$1 OMPI_MCA_oob_tcp_if_include=$1 PRTE_MCA_prte_if_include=$1
    export HYDRA_IFACE=$1 FI_TCP_IFACE=$1
    export OMPI_MCA_plm_rsh_no_tree_spawn=1 PRTE_MCA_plm_ssh_no_tree_spawn=1 OMPI_MCA_mpi_yield_when_idle=1
}

# For an end-to-end test whose hosts are all this machine. The daemons of Open MPI 5 refuse the loopback interface,
# so they get another one in a network namespace. A test that is not in one yet starts again there.
mpi_on_local_hosts() {
    find_mpirun
    export OMPI_MCA_rtc=^hwloc # daemons on one machine would share its memory
    unset OMPI_MCA_orte_tmpdir_base PRTE_MCA_prte_tmpdir_base
    if [[ $("$mpirun_path" --version) != *'(Open MPI) 5.'* ]]; then
        mpi_on_network lo
        return
    fi
    need ip
    if [ -z "${IN_NAMESPACES:-}" ]; then
        unshare -rn true 2>/dev/null || skip "namespaces cannot be made here"
        cd / && clean_up
        # shellcheck disable=SC2016 # the inner shell expands it
        TMPDIR=${work%/*} IN_NAMESPACES=1 exec unshare -rn sh -c 'ip link set lo up && exec bash "$1"' - "$0"
    fi
    printf '%s\n' 'link add eth0 up type veth peer name peer0' 'link set peer0 up' 'address add 10.77.0.1/24 dev eth0' |
        ip -batch -
    mpi_on_network eth0
}

# Runs a command as rank 0 of 2 would be run by the mpirun of that MPI, without the other rank.
as_rank_of() { # open_mpi|mpich command...
    case $1 in
    open_mpi) OMPI_COMM_WORLD_RANK=0 OMPI_COMM_WORLD_SIZE=2 "${@:2}" ;;
    mpich) PMI_RANK=0 PMI_SIZE=2 MPI_LOCALNRANKS=2 "${@:2}" ;;
    esac
}

# Runs a command for which a program replaces ssh.
with_remote_shell() { # PROGRAM command...
    OMPI_MCA_plm_rsh_agent=$1 PRTE_MCA_plm_ssh_agent=$1 HYDRA_LAUNCHER_EXEC=$1 "${@:2}"
}

descendants() { # PID: parents before their children
    local pid
    for pid in $(pgrep -P "$1"); do
        echo "$pid"
        descendants "$pid"
    done
}

rank_pid() { # PID RANK: the process of that rank below PID
    local pid
    for pid in $(descendants "$1"); do
        if grep -qszxE "(OMPI_COMM_WORLD|PMI)_RANK=$2" "/proc/$pid/environ"; then
            echo "$pid"
            return
        fi
    done
}

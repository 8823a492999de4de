# Emulated hosts for end-to-end tests; sourced after lib.sh. Each host is a network namespace with
# a name of its own (node1, node2 ...) at one bridge; mpirun on node1 starts ranks on the others
# over TCP. Nothing of it touches the machine's own network. Needs root and iproute2.
#
#   hosts_up N                 make node1 ... nodeN, and the file `hosts` that lists them
#   on_host I command...       run a command there
#   host_cut I; host_mend I    take the host's cable out, and put it back
#   host_kill I                the host loses its power: all its processes are killed
#   host_pids I                its processes
#   hosts_rate RATE            limit all cables, such as to 1gbit; a full bucket lets BURST pass at once
#   HIDE="I FOLDER" hosts_up   host I sees an empty folder of its own in that place (`unshare -m`
#                              has to work, which it does not in a chroot)
# shellcheck shell=bash

hosts_prefix=mtps$$
n_hosts=0

hosts_down() {
    local i
    for i in $(seq "$n_hosts"); do
        host_pids "$i" | xargs -r kill -KILL 2>/dev/null || true
        ip netns del "$hosts_prefix-$i" 2>/dev/null || true
    done
    ip netns del "$hosts_prefix-sw" 2>/dev/null || true
    n_hosts=0
}

hosts_clean_up() {
    hosts_down
    clean_up
}

hosts_up() { # N
    local i sw=$hosts_prefix-sw
    [ "$(id -u)" = 0 ] || skip "emulated hosts need root"
    command -v ip >/dev/null || skip "emulated hosts need iproute2 (ip)"
    ip netns add "$sw" 2>/dev/null || skip "network namespaces cannot be made here"
    trap hosts_clean_up EXIT
    n_hosts=$1
    nsenter --net="/run/netns/$sw" ip link add br0 type bridge
    nsenter --net="/run/netns/$sw" ip link set br0 up
    : >hosts
    for i in $(seq "$1"); do
        ip netns add "$hosts_prefix-$i"
        nsenter --net="/run/netns/$hosts_prefix-$i" ip link set lo up
        ip link add eth0 netns "$hosts_prefix-$i" type veth peer name "p$i" netns "$sw"
        nsenter --net="/run/netns/$sw" ip link set "p$i" master br0
        nsenter --net="/run/netns/$sw" ip link set "p$i" up
        nsenter --net="/run/netns/$hosts_prefix-$i" ip addr add "10.77.0.$i/24" dev eth0
        nsenter --net="/run/netns/$hosts_prefix-$i" ip link set eth0 up
        echo "10.77.0.$i slots=${SLOTS:-1}" >>hosts
    done
    hosts_make_ssh
    mpi_on_network eth0
    export HIDE_ON=${HIDE:-} PATH=$PWD/ssh:$PATH
}

# Writes ssh/ssh, which stands for ssh: ssh [option...] HOST command... A host without a cable does not
# answer. With ServerAliveInterval, a client stays beside the command and gives up on such a host.
hosts_make_ssh() {
    mkdir -p ssh
    printf '#!/usr/bin/env bash\nnet=/run/netns/%s mounts=%s\n' "$hosts_prefix" "${HIDE:+-m}" >ssh/ssh
    cat >>ssh/ssh <<'SSH'
for ((alive = 0; ; )); do
    case $1 in -oServerAliveInterval=*) alive=${1#*=} ;; -*) ;; *) break ;; esac
    shift
done
i=${1##*.}
shift
answers() { nsenter --net="$net-sw" ip -o link show "p$i" 2>/dev/null | grep -q "state UP"; }
answers || exec sleep 1000
remote=(nsenter --net="$net-$i" unshare -u $mounts env --default-signal bash -c '
    hostname "node$0"
    set -- $HIDE_ON "$*"
    if [ "$#" = 3 ] && [ "$1" = "$0" ]; then mkdir -p "$2" && mount -t tmpfs none "$2"; fi
    exec bash -c "${!#}"' "$i" "$*")
[ "$alive" != 0 ] || exec "${remote[@]}"
setsid "${remote[@]}" <&0 &
command=$!
{
    while sleep "$alive" && kill -0 $$; do answers || { sleep "$alive" && answers; } || kill -KILL $$; done
} <&- >/dev/null 2>&1 &
wait "$command" 2>/dev/null
code=$?
until answers; do sleep 1; done
exit "$code"
SSH
    chmod +x ssh/ssh
}

on_host() { # I command...
    local i=$1
    shift
    # shellcheck disable=SC2016 # the inner shell expands it
    nsenter --net="/run/netns/$hosts_prefix-$i" unshare -u bash -c 'hostname "node$0"; exec "$@"' "$i" "$@"
}

host_cut() { nsenter --net="/run/netns/$hosts_prefix-sw" ip link set "p$1" down; }
host_mend() { nsenter --net="/run/netns/$hosts_prefix-sw" ip link set "p$1" up; }
host_pids() { ip netns pids "$hosts_prefix-$1" 2>/dev/null | tr '\n' ' '; }
host_kill() {
    host_cut "$1"
    host_pids "$1" | xargs -r kill -KILL 2>/dev/null || true
}

hosts_rate() { # RATE: of every cable, in both directions
    local i limit=(root tbf rate "$1" burst "${BURST:-256kb}" latency 20ms)
    for i in $(seq "$n_hosts"); do
        nsenter --net="/run/netns/$hosts_prefix-$i" tc qdisc replace dev eth0 "${limit[@]}"
        nsenter --net="/run/netns/$hosts_prefix-sw" tc qdisc replace dev "p$i" "${limit[@]}"
    done
}

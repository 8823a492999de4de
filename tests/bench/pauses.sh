#!/usr/bin/env bash
# Compares two programs in turn on a large network: the time of a step, the pause of a save, and the time of a resume.
#
#   tests/bench/pauses.sh OLD NEW [LAYOUT...]
#
# The layouts are `process`, `host` with a worker and a server, `link` with both on each of two emulated hosts, and
# `delayed`, whose link takes DELAY=1 ms in each direction. All four are the default. The last two need root and
# iproute2, and `delayed` needs Debian's vde-switch and vde-wirefilter. ROUNDS is 5, and WIDTH=1024 gives 4.5 million
# weights. SETS has more keys, such as "train.staleness=1 train.fresh_steps=0". It needs an idle machine.
# The delayed link is slow, so WIDTH=256 suits it better.
export TOP=${TOP:-$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)}
export MTPS
old=$(realpath "${1:?usage: pauses.sh OLD NEW [LAYOUT...]}")
MTPS=$(realpath "${2:?usage: pauses.sh OLD NEW [LAYOUT...]}")
shift 2
[ $# != 0 ] || set -- process host link delayed
. "$TOP/tests/e2e/lib.sh"
. "$TOP/tests/lib/hosts.sh"

awk 'BEGIN { print "user,item,click,like"
    for (i = 0; i < 128; i++) print i "," i % 50 "," (i % 3 == 0) "," (i % 5 == 0) }' >log.csv
cat >job.yaml <<YAML
version: 2
data: {train: log.csv, cache: cache}
features: [user, item]
tasks: {click: click, like: like}
model: {type: mmoe, experts: {count: 4, layers: [512, ${WIDTH:-1024}, 512]}}
train: {batch_size: 128, lanes: 2}
cluster: {threads: 1, server_threads: 1}
log: {every: 1 steps}
YAML
job=(train job.yaml)
for key in ${SETS:-}; do job+=(--set "$key"); done

# Leads the second host's cable through a program that holds each packet back.
delay_link() {
    local switch=(nsenter --net="/run/netns/$hosts_prefix-sw")
    need vde_switch wirefilter
    printf '%s\n' 'link add br1 up type bridge' 'tuntap add near mode tap' 'tuntap add far mode tap' \
        'link set p2 master br1' 'link set near master br1 up' 'link set far master br0 up' | "${switch[@]}" ip -batch -
    # Both programs end when their input does, so they get one that stays open.
    mkfifo silence
    "${switch[@]}" vde_switch --hub --tap near --sock "$work/hub" <>silence >hub.log 2>&1 &
    children+=($!)
    until_true test -S hub/ctl
    "${switch[@]}" wirefilter -v "$work/hub:tap://far" -d "${DELAY:-1}" <>silence >filter.log 2>&1 &
    children+=($!)
    disown -a
}

for layout in "$@"; do
    case $layout in
    process) start=() ;;
    host) find_mpirun && start=("${mpirun[@]}" --bind-to none -n 2) ;;
    link | delayed)
        hosts_down
        SLOTS=2 hosts_up 2
        [ "$layout" = link ] || delay_link
        find_hosts_mpirun slot
        start=(nsenter --net="/run/netns/$hosts_prefix-1" unshare -u sh -c 'hostname node1; exec "$@"' - "${mpirun[@]}" -n 4)
        ;;
    *) echo "unknown layout $layout: expected process, host, link or delayed" >&2 && exit 64 ;;
    esac
    python3 "$TOP/tests/bench/pauses.py" "$layout" "${ROUNDS:-5}" "$old" "$MTPS" "${start[@]}" PROGRAM "${job[@]}"
done

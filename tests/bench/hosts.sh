#!/usr/bin/env bash
# Trains on two emulated hosts of one core each, with a worker and a server on both. The bound is two
# processes side by side that train half a batch each and exchange nothing. A core with 1 Gbit/s stands
# for a host of 16 cores with 16 Gbit/s. The speed is that of a long run: there are no fresh steps, and
# the first quarter is left out. The figures are medians of ratios within rounds.
#
#   tests/bench/hosts.sh [GBIT...]            all settings, as multiples of one process on one core; in
#                                             brackets, the error of the step time of `mtps plan`
#   tests/bench/hosts.sh --short [GBIT...]    the best setting at batch 1,024, as a fraction of the bound
#                                             or of the link's limit, whichever is lower (2 minutes)
#   tests/bench/hosts.sh --second [GBIT...]   rows a second of one host, and of two with the default and the
#                                             tuned settings; stderr gets the advice of the log
#   tests/bench/hosts.sh --account [GBIT...]  the mean microseconds of a step on one host, by `perf record`;
#                                             then the hosts' fraction of the bound by processor time
#
# GBIT is "" and 1 by default; "" is as fast as it goes. MTPS names the program. WORKLOADS has names of
# configs/ and `click`, the network of peers/click_log.py; PYTHON writes its log to the folder CLICK if it
# is missing. ROUNDS and BATCHES may be set. Needs root, iproute2, jq and two idle cores.
export TOP=${TOP:-$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)}
export MTPS
MTPS=$(realpath "${MTPS:-$TOP/build/release/bin/mtps}")
click=$(realpath -m "${CLICK:-$TOP/build/hosts/click}")
. "$TOP/tests/e2e/lib.sh"
. "$TOP/tests/lib/hosts.sh"
[ "$(nproc --all)" -ge 2 ] || skip "two cores are needed"
BURST=${BURST:-72kb} # one large segment: an idle cable saves up no bandwidth
mode=full
case ${1:-} in --short | --second | --account) mode=${1#--} && shift ;; esac
links=("" 1)
[ $# = 0 ] || links=("$@")
both="train.staleness=1 cluster.wire=bf16"
variants=("" train.staleness=1 cluster.wire=bf16 "$both")
recorder=() recorder_beside=()

# Host i computes on core i - 1 alone.
# shellcheck disable=SC2016
printf '#!/bin/bash\nh=$(hostname)\nexec taskset -c "$((${h#node} - 1))" "$@"\n' >"$work/pinned"
chmod +x "$work/pinned"

# ---- runs ----

choose() { # WORKLOAD BATCH: sets the folder to run in, the steps and the common options
    local config=configs/$1.yaml
    folder=$TOP batch=$2 steps=$((400 * 1024 / $2 / 4 * 4))
    if [ "$1" = click ]; then
        [ -f "$click/dnn.yaml" ] || "${PYTHON:-python3}" "$TOP/tests/bench/peers/click_log.py" "$click" --rows 250000 >&2
        folder=$click config=dnn.yaml steps=$((160 * 1024 / $2 / 4 * 4))
    fi
    common=(-c "$config" --set "data.cache=$work/cache" --set data.eval=null --set train.epochs=100
        --set "train.max_steps=$steps" --set "log.every=$((steps / 4)) steps" --set cluster.threads=1
        --set checkpoint.every=never --set train.fresh_steps=0)
}

settings() { # BATCH LANES ["KEY=VALUE..."]
    local option
    options=("${common[@]}" --set "train.batch_size=$1" --set "train.lanes=$2")
    for option in ${3:-}; do options+=(--set "$option"); done
}

speed() { # RUN command...: rows a second
    rm -rf "${work:?}/$1"
    (cd "$folder" && "${@:2}" train "${options[@]}" --run-dir "$work/$1" >"$out" 2>&1 </dev/null) || { cat "$out" >&2; exit 1; }
    jq -s 'map(select(.kind == "train") | 1 / .rows_per_s) | .[1:] | length / add' "$work/$1/metrics.jsonl"
}

# The hosts share one processor's cache and memory, so both are at work whenever one is measured.
slower() { jq -s min; }

bound() {
    settings $((batch / 2)) 1
    { speed beside "${recorder_beside[@]}" taskset -c 1 "$MTPS" & speed run "${recorder[@]}" taskset -c 0 "$MTPS" && wait $!; } |
        slower | jq '2 * .'
}

two_hosts() { # "KEY=VALUE..."
    settings "$batch" 2 "$1"
    speed run on_host 1 "${recorder[@]}" "${mpirun[@]}" -n 4 "$work/pinned" "$MTPS"
}

plan() { # CORE GBIT
    (cd "$folder" && taskset -c "$1" "$MTPS" plan "${options[@]}" --hosts 2 --cores 1 --bandwidth "${2:-1000}" \
        --latency 20 --json 2>"$err") | jq '.speed[0].rows_per_s'
}

planned() { # GBIT "KEY=VALUE..."
    settings "$batch" 2 "$2"
    { plan 0 "$1" & plan 1 "$1" && wait $!; } | slower
}

sent_bytes() { on_host 1 tc -s -j qdisc show dev eth0 | jq '.[0].bytes'; }

# ---- tables ----

note() { jq -n "$2" >>"figures/$1"; } # NAME EXPRESSION
median() { jq -s 'sort | .[length / 2 | floor]' "figures/$1"; }
show() { awk "BEGIN { printf \"$1\", $2 }"; } # FORMAT EXPRESSION

heading() {
    printf '| %s ' "$@" && echo '|'
    printf '| --- %.0s' "$@" && echo '|'
}

full_round() { # GBIT
    local i one two
    two=$(bound)
    settings "$batch" 1
    one=$(speed run taskset -c 0 "$MTPS")
    note one "$one"
    note bound "$two / $one"
    for i in "${!variants[@]}"; do
        two=$(two_hosts "${variants[i]}")
        note "faster$i" "$two / $one"
        note "missed$i" "100 * ($two / $(planned "$1" "${variants[i]}") - 1)"
    done
}

full() { # GBIT START_OF_ROW
    local i
    for _ in $(seq "${ROUNDS:-5}"); do full_round "$1"; done
    show "$2 $batch | %.0f |" "$(median one)"
    for i in "${!variants[@]}"; do show " %.2f (%+.0f %%) |" "$(median "faster$i"), $(median "missed$i")"; done
    show ' %.2f |\n' "$(median bound)"
}

short_round() { # GBIT
    local bound most=infinite before two
    bound=$(bound)
    before=$(sent_bytes)
    two=$(two_hosts "$both")
    [ -z "$1" ] || most="$1 * 1e9 / 8 * $steps * $batch / ($(sent_bytes) - $before)"
    note bound "$bound"
    note limit "$most"
    note stale "$two / ([$bound, $most] | min)"
    # Without staleness, a slow link is idle while the hosts compute.
    [ -z "$1" ] || return 0
    two=$(two_hosts cluster.wire=bf16)
    note fresh "$two / $bound"
}

short() { # GBIT START_OF_ROW
    for _ in $(seq "${ROUNDS:-3}"); do short_round "$1"; done
    show "$2 %.0f |" "$(median bound)"
    if [ -n "$1" ]; then show ' %.0f | |' "$(median limit)"; else show ' | %.2f |' "$(median fresh)"; fi
    show ' %.2f |\n' "$(median stale)"
}

second() { # GBIT START_OF_ROW
    for _ in $(seq "${ROUNDS:-3}"); do
        settings "$batch" 1
        note one "$(speed run taskset -c 0 "$MTPS")"
        note default "$(two_hosts "")"
        grep -o 'workers wait.*' "$out" | sed 's/^/default: /' >figures/advice
        note tuned "$(two_hosts "$both")"
        grep -o 'workers wait.*' "$out" | sed 's/^/tuned: /' >>figures/advice
    done
    show "$2 $batch | %.0f | %.0f | %.0f |\n" "$(median one), $(median default), $(median tuned)"
    cat figures/advice >&2
}

# Reads the samples of a run, with their call chains, and prints "ROLE ITEM MICROSECONDS" for one
# step on one host. Training lasts from the first sample in an optimiser to the last one.
profile() { # RUN HOSTS
    perf script -i "$work/$1.perf" -F comm,pid,time,ip,sym,dso 2>/dev/null |
        awk -v RS= -v FS='\n' -v hosts="$2" -v steps="$steps" -v hz="$hz" '
        function item(leaf, chain) {
            if (leaf ~ /kernel/) {
                if (chain ~ /do_writev/) return "send"
                if (chain ~ /do_readv/) return "receive"
                return chain ~ /poll|futex|ksys_write|ksys_read|schedule/ ? "wake" : "kernel"
            }
            if (leaf ~ /memmove|memcpy/) return "copy"
            if (leaf ~ /libmpi|mca_|open-pal|libevent| (mpi|transport|wake|wait)_| p?poll | (read|write)v /) return "mpi"
            if (leaf ~ / (bfloat16|dense_delta|wire|link|copies|put)_| (add|subtract|update_block)[. ]/) return "pack"
            return "work"
        }
        $1 ~ /^ *mtps/ {
            words = split($1, head, " ")
            pid[++n] = head[words - 1]; time[n] = head[words] + 0; kind[n] = item($2, $0)
            if ($2 !~ /optim_dense/) next
            if (hosts > 1) serves[pid[n]] = 1
            if (!first) first = time[n]
            last = time[n]
        }
        END {
            for (i = 1; i <= n; i++)
                if (time[i] >= first && time[i] <= last) us[(hosts == 1 ? "alone" : pid[i] in serves ? "server" : "worker") " " kind[i]]++
            for (key in us) print key, us[key] * 1e6 / hz / hosts / steps
            print (hosts == 1 ? "alone" : "host"), "step", (last - first) * 1e6 / steps
        }'
}

# Adds a round's microseconds to figures/us, and notes its ratios. The limit is the ratio of hosts
# that add nothing to the work of the bound but the kernel's sending, receiving and wake-ups.
account_round() {
    local alone host tcp
    {
        bound >/dev/null
        # The cores may differ in speed, so the bound is the mean of both, like the hosts' figures.
        { profile run 1 && profile beside 1; } | awk '{ print $1, $2, $3 / 2 }'
        two_hosts "$both" >/dev/null
        profile run 2
    } >figures/round
    cat figures/round >>figures/us
    read -r alone host tcp < <(awk '
        $2 == "step" { next }
        { busy[$1 == "alone"] += $3 }
        $2 ~ /send|receive|wake/ { tcp += $1 == "alone" ? -$3 : $3 }
        END { print busy[1], busy[0], tcp }' figures/round)
    note ratio "$alone / $host"
    note limit "$alone / ($alone + $tcp)"
}

account() { # GBIT START_OF_ROW
    local hz=2000 rounds=${ROUNDS:-5}
    local perf=(perf record -q -g -e cpu-clock -F "$hz" -o)
    local recorder=("${perf[@]}" "$work/run.perf" --) recorder_beside=("${perf[@]}" "$work/beside.perf" --)
    for _ in $(seq "$rounds"); do account_round; done
    awk -v start="$2" -v rounds="$rounds" '
        function row(name, alone, worker, server) { printf "%s %s | %.0f | %.0f | %.0f | %+.0f |\n", start, name, alone, worker, server, worker + server - alone }
        { us[$1, $2] += $3 / rounds; if ($2 != "step") busy[$1] += $3 / rounds }
        END {
            n = split("work:model, keys, optimisers, tables;pack:packing and unpacking;copy:copies;mpi:MPI and transport;" \
                "send:kernel, sending;receive:kernel, receiving;wake:kernel, polls and wake-ups;kernel:kernel, other", items, ";")
            for (i = 1; i <= n; i++) {
                split(items[i], x, ":")
                row(x[2], us["alone", x[1]], us["worker", x[1]], us["server", x[1]])
            }
            row("processor time", busy["alone"], busy["worker"], busy["server"])
            alone = us["alone", "step"]; host = us["host", "step"]; idle = host - busy["worker"] - busy["server"]
            printf "%s waiting | %.0f | %.0f | | %+.0f |\n", start, alone - busy["alone"], idle, idle - alone + busy["alone"]
            printf "%s step | %.0f | %.0f | | %+.0f |\n", start, alone, host, host - alone
        }' figures/us
    show "$2 **the hosts' fraction of the bound, by processor time** | | %.3f | | |\n" "$(median ratio)"
    show "$2 the fraction that the kernel's TCP allows | | %.3f | | |\n" "$(median limit)"
}

SLOTS=2 hosts_up 2
find_hosts_mpirun slot
case $mode in
full) heading workload link batch "one core, rows/s" plain "${variants[@]:1:2}" both bound ;;
short) heading workload link "bound, rows/s" "link's limit, rows/s" cluster.wire=bf16 "and train.staleness=1" ;;
second) heading workload link batch "one host, rows/s" "two hosts" "two hosts with $both" ;;
account) heading workload link µs "one process" worker server difference ;;
esac
[ "$mode" = full ] || [ "$mode" = second ] || BATCHES=1024
for gbit in "${links[@]}"; do
    [ -z "$gbit" ] || hosts_rate "${gbit}gbit"
    for workload in ${WORKLOADS:-kuairand-w2 click}; do
        for size in ${BATCHES:-1024 8192}; do
            choose "$workload" "$size"
            rm -rf figures && mkdir figures
            start="| $workload | ${gbit:-as fast as it goes}${gbit:+ Gbit/s} |"
            case $mode in
            full) full "$gbit" "$start" ;;
            short) short "$gbit" "$start" ;;
            second) second "$gbit" "$start" ;;
            account) account "$gbit" "$start" ;;
            esac
        done
    done
done

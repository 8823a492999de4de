#!/usr/bin/env bash
# Training on two emulated hosts of one core each, a worker and a server on both, against one
# process on one core: how many times as fast, and in brackets by how much `mtps plan` misses the time
# of a step. "Bound": two processes side by side with half a batch each, which exchange nothing. A core
# with 1 Gbit/s stands for a host of 16 cores with 16 Gbit/s. The speed is that of a long run: no steps
# come first fresh, and the first epoch is left out. Medians of the ratios of rounds in which all take turns.
#
#   tests/bench/hosts.sh [GBIT...]    (default: "" 1; "": as fast as it goes)
#
# MTPS names the program, CONFIG the configuration; EPOCHS, ROUNDS and BATCHES may be set. Needs root,
# iproute2, jq and two cores; nothing else should run.
export TOP=${TOP:-$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)}
export MTPS
MTPS=$(realpath "${MTPS:-$TOP/build/release/bin/mtps}")
. "$TOP/tests/e2e/lib.sh"
. "$TOP/tests/lib/hosts.sh"
[ "$(nproc --all)" -ge 2 ] || skip "two cores are needed"
BURST=${BURST:-72kb} # one large segment: an idle cable saves up no bandwidth
links=("" 1)
[ $# = 0 ] || links=("$@")
set=(-q -c "${CONFIG:-configs/kuairand-w2.yaml}" --set "data.cache=$work/cache" --set data.eval=null
    --set "train.epochs=${EPOCHS:-3}" --set train.lanes=4 --set cluster.threads=1 --set 'checkpoint.every=never' --set train.fresh_steps=0
    --set 'log.every=1 epoch')
variants=("" "train.staleness=1" "cluster.wire=bf16" "train.staleness=1 cluster.wire=bf16")

# Host i computes on core i - 1 alone.
# shellcheck disable=SC2016
printf '#!/bin/bash\nh=$(hostname)\nexec taskset -c "$((${h#node} - 1))" "$@"\n' >"$work/pinned"
chmod +x "$work/pinned"

speed() { # RUN command...: rows a second
    rm -rf "${work:?}/$1"
    (cd "$TOP" && "${@:2}" train "${set[@]}" "${options[@]}" --run-dir "$work/$1" >"$out" 2>&1 </dev/null) || { cat "$out" >&2; exit 1; }
    jq -s 'map(select(.kind == "train") | 1 / .rows_per_s) | .[1:] | length / add' "$work/$1/metrics.jsonl"
}

plan() { # CORE GBIT
    (cd "$TOP" && taskset -c "$1" "$MTPS" plan "${set[@]}" "${options[@]}" --hosts 2 --cores 1 --bandwidth "${2:-1000}" \
        --latency 20 --json 2>"$err") | jq '.speed[0].rows_per_s'
}

# The hosts share one processor's cache and memory, so both are at work whenever one is measured.
slower() { jq -s min; }
planned() { { plan 0 "$1" & plan 1 "$1" && wait $!; } | slower; }
halves() { { speed beside taskset -c 1 "$MTPS" & speed run taskset -c 0 "$MTPS" && wait $!; } | slower; }
note() { jq -n "$2" >>"figures/$1"; } # NAME EXPRESSION

round() { # GBIT BATCH: a line more in each file of figures/
    local i option half one two
    options=(--set "train.batch_size=$(($2 / 2))" --set train.lanes=2 --set train.epochs=2)
    half=$(halves)
    options=(--set "train.batch_size=$2" --set train.epochs=2)
    one=$(speed run taskset -c 0 "$MTPS")
    note one "$one"
    note bound "2 * $half / $one"
    for i in "${!variants[@]}"; do
        options=(--set "train.batch_size=$2")
        for option in ${variants[i]}; do options+=(--set "$option"); done
        two=$(speed run "${mpi[@]}")
        note "faster$i" "$two / $one"
        note "missed$i" "100 * ($two / $(planned "$1") - 1)"
    done
}

median() { jq -s 'sort | .[length / 2 | floor]' "figures/$1"; }
show() { awk "BEGIN { printf \"$1\", $2 }"; } # FORMAT EXPRESSION

SLOTS=2 hosts_up 2
mpi=(on_host 1 mpirun --allow-run-as-root --hostfile "$work/hosts" --bind-to none -n 4 "$work/pinned" "$MTPS")
echo "| link | batch | one core, rows/s | plain | ${variants[1]} | ${variants[2]} | both | bound |"
echo "| --- | --- | --- | --- | --- | --- | --- | --- |"
for gbit in "${links[@]}"; do
    [ -z "$gbit" ] || hosts_rate "${gbit}gbit"
    for batch in ${BATCHES:-1024 8192}; do
        rm -rf figures && mkdir figures
        for _ in $(seq "${ROUNDS:-5}"); do round "$gbit" "$batch"; done
        show "| ${gbit:-as fast as it goes}${gbit:+ Gbit/s} | $batch | %.0f |" "$(median one)"
        for i in "${!variants[@]}"; do
            show " %.2f (%+.0f %%) |" "$(median "faster$i"), $(median "missed$i")"
        done
        show ' %.2f |\n' "$(median bound)"
    done
done

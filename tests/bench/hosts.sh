#!/usr/bin/env bash
# Training on two emulated hosts of one core each, a worker and a server on both, against one
# process on one core: how many times as fast, and in brackets by how much `mtps plan` misses the time
# of a step. "Bound": two processes side by side with half a batch each, which exchange nothing. A core
# with 1 Gbit/s stands for a host of 16 cores with 16 Gbit/s. No steps come first fresh: the speed is
# that of a long run. Medians of rounds in which all take turns.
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
links=("" 1)
[ $# = 0 ] || links=("$@")
set=(-q -c "${CONFIG:-configs/kuairand-w2.yaml}" --set "data.cache=$work/cache" --set data.eval=null
    --set "train.epochs=${EPOCHS:-3}" --set train.lanes=4 --set cluster.threads=1 --set 'checkpoint.every=never' --set train.fresh_steps=0)
variants=("" "train.staleness=1" "cluster.wire=bf16" "train.staleness=1 cluster.wire=bf16")

# Host i computes on core i - 1 alone.
# shellcheck disable=SC2016
printf '#!/bin/bash\nh=$(hostname)\nexec taskset -c "$((${h#node} - 1))" "$@"\n' >"$work/pinned"
chmod +x "$work/pinned"

speed() { # RUN command...: rows a second
    rm -rf "${work:?}/$1"
    (cd "$TOP" && "${@:2}" train "${set[@]}" "${options[@]}" --run-dir "$work/$1" >"$out" 2>&1 </dev/null) || { cat "$out" >&2; exit 1; }
    jq .samples_per_s "$work/$1/result.json"
}

planned() { # GBIT: rows a second
    (cd "$TOP" && "$MTPS" plan "${set[@]}" "${options[@]}" --hosts 2 --cores 1 --bandwidth "${1:-1000}" --latency 20 --json 2>"$err") |
        jq '.speed[0].rows_per_s'
}

round() { # GBIT BATCH: a line more in each file of figures/
    local i option
    options=(--set "train.batch_size=$(($2 / 2))" --set train.lanes=2 --set train.epochs=2)
    speed beside taskset -c 1 "$MTPS" >>figures/half &
    speed run taskset -c 0 "$MTPS" >>figures/half
    wait
    options=(--set "train.batch_size=$2")
    speed run taskset -c 0 "$MTPS" >>figures/one
    for i in "${!variants[@]}"; do
        options=(--set "train.batch_size=$2")
        for option in ${variants[i]}; do options+=(--set "$option"); done
        planned "$1" >>"figures/planned$i"
        speed run "${mpi[@]}" >>"figures/$i"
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
        for _ in $(seq "${ROUNDS:-3}"); do round "$gbit" "$batch"; done
        show "| ${gbit:-as fast as it goes}${gbit:+ Gbit/s} | $batch | %.0f |" "$(median one)"
        for i in "${!variants[@]}"; do
            show " %.2f (%+.0f %%) |" "$(median "$i") / $(median one), 100 * ($(median "$i") / $(median "planned$i") - 1)"
        done
        show ' %.2f |\n' "2 * $(median half) / $(median one)"
    done
done

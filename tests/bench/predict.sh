#!/usr/bin/env bash
# Prints the processor time of `mtps predict` in one process, divided by that of the busiest rank of 8 workers
# and a server, as the median of some rounds. It scores the generated click log from text, with an empty cache.
# The model is lr, which leaves the least work to share, and every rank has one thread.
#
#   tests/bench/predict.sh [MILLIONS [ROUNDS [OPTION...]]]    (default: 10 million rows, 3 rounds)
#
# The options go to predict, such as `--keep C1,C3`. MTPS names the program. DATA is a folder that keeps the log
# for the next time, a file for each million rows, and PYTHON has numpy and pyarrow to generate it. Needs GNU time.
export TOP=${TOP:-$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)}
export MTPS
MTPS=$(realpath "${MTPS:-$TOP/build/release/bin/mtps}")
millions=${1:-10} rounds=${2:-3} options=("${@:3}")
data=${DATA:+$(realpath -m "$DATA")}
. "$TOP/tests/e2e/lib.sh"
data=${data:-$work/log}
workers=8
find_mpirun

quietly() { "$@" >"$out" 2>&1 </dev/null || { cat "$out" >&2 && exit 1; }; }

files=()
for million in $(seq 0 $((millions - 1))); do
    files+=("$(printf '%s/part-%03d.tsv' "$data" "$million")")
    [ -f "${files[-1]}" ] ||
        quietly "${PYTHON:-python3}" "$TOP/tests/bench/peers/click_log.py" "$data" --files 1 --first "$million"
done
ln -s "${files[0]}" .
quietly "$MTPS" train -q -c "$data/lr.yaml" --run-dir model

cat >timed <<SCRIPT
#!/bin/sh
exec /usr/bin/time -a -o times -f "\$("$TOP/tests/lib/rank.sh") %U %S" "\$@"
SCRIPT
chmod +x timed

seconds() { # OUTPUT LAUNCHER...: prints the processor time of each rank, the leader first and the server last
    rm -rf times cache
    quietly "${@:2}" ./timed "$MTPS" predict model "${files[@]}" -o "$1" --set data.cache=cache \
        --set cluster.threads=1 "${options[@]}"
    sort -n times | awk '{ print $2 + $3 }'
}

echo "| one process, s | the leader | the busiest other worker | the server | ratio |"
echo "| --- | --- | --- | --- | --- |"
for _ in $(seq "$rounds"); do
    one=$(seconds one.csv)
    seconds many.csv "${mpirun[@]}" --bind-to none -n $((workers + 1)) >ranks
    cmp one.csv many.csv
    ratio=$(sort -g ranks | tail -n 1 | awk -v one="$one" '{ printf "%.2f", one / $1 }')
    echo "$ratio" >>ratios
    echo "| $one | $(head -n 1 ranks) | $(sed '1d; $d' ranks | sort -g | tail -n 1) | $(tail -n 1 ranks) | $ratio |"
done
echo
sort -g ratios | awk -v millions="$millions" '{ v[NR] = $1 } END {
    printf "%d million rows, one process over the busiest rank: %.2f\n", millions, (v[int((NR + 1) / 2)] + v[int(NR / 2) + 1]) / 2 }'

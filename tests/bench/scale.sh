#!/usr/bin/env bash
# How preparing and training scale with the rows and the workers, on the generated click log.
#
#   tests/bench/scale.sh [PART...]    (default: costs hosts)
#
#   costs   the costs of a million rows, and how they change with 8 workers and with more rows
#   hosts   time, memory and disk of each rank, for 3 and 30 million rows on four emulated hosts (needs root)
#   auc     the AUC of data.one_pass against prepared data, on the click log
#
# MTPS names the program, and OLD_MTPS an earlier release to compare with. DATA is a folder that keeps the
# log (8 GB) for the next time, and PYTHON has numpy and pyarrow. Nothing else should run. Needs jq and GNU time.
export TOP=${TOP:-$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)}
export MTPS
MTPS=$(realpath "${MTPS:-$TOP/build/release/bin/mtps}")
python=${PYTHON:-python3}
parts=("$@")
[ $# -gt 0 ] || parts=(costs hosts)
. "$TOP/tests/e2e/lib.sh"
. "$TOP/tests/lib/hosts.sh"
data=${DATA:-$work/log}
files_per_million=8
find_mpirun
mpirun+=(--bind-to none)

calc() { jq -n "$1"; }
quietly() { "$@" >"$out" 2>&1 </dev/null || { cat "$out" >&2; exit 1; }; }
megabytes() { du -sbL "$1" | awk '{ print $1 / 1e6 }'; }

# Runs a process and appends a line of its costs to $work/costs.RANK. The counts of input and output
# include those of children that have ended.
cat >"$work/measured" <<EOF
#!/bin/bash
file=$work/costs.\$("$TOP/tests/lib/rank.sh")
/usr/bin/time -o "\$file.time" -f '%e %U %S %M' "\$@" || exit
awk -v host="\$(hostname)" '
    NR == 1 { printf "{\"host\": \"%s\", \"wall\": %s, \"cpu\": %s, \"mib\": %s", host, \$1, \$2 + \$3, \$4 / 1024 }
    \$1 == "rchar:" { printf ", \"read\": %.1f", \$2 / 1e6 }
    \$1 == "write_bytes:" { printf ", \"written\": %.1f}\n", \$2 / 1e6 }' "\$file.time" /proc/\$\$/io >"\$file"
rm "\$file.time"
EOF
chmod +x "$work/measured"

use_rows() { # MILLIONS: makes the current folder a log of that size, with an empty cache
    local million file
    mkdir -p "$data" "$work/$1"
    for million in $(seq 0 $(($1 - 1))); do
        [ -f "$data/done-$million" ] || quietly "$python" "$TOP/tests/bench/peers/click_log.py" "$data" \
            --first $((million * files_per_million))
        touch "$data/done-$million"
    done
    cd "$work/$1" || exit
    for file in $(seq -f 'part-%03g.tsv' 0 $(($1 * files_per_million - 1))) lr.yaml dnn.yaml; do ln -sf "$data/$file" .; done
    rm -rf .cache runs
}

measure() { # LAUNCHER... -- COMMAND...: leaves the costs of all ranks
    local launcher=()
    while [ "$1" != -- ]; do
        launcher+=("$1")
        shift
    done
    rm -f "$work"/costs.*
    quietly "${launcher[@]}" "$work/measured" "${@:2}"
}

most() { cat "$work"/costs.* | jq -s "map(.$1) | max"; } # FIELD, over the ranks

least_cpu() { # LAUNCHER... -- PROGRAM: of the busiest rank in preparing, the least of three rounds
    local best=infinite
    for _ in 1 2 3; do
        rm -rf .cache
        measure "$@" data prepare -q -c lr.yaml --set cluster.servers=1
        best=$(calc "[$best, $(most cpu)] | min")
    done
    echo "$best"
}

first_step() { # the seconds of a whole job of one step, with its checkpoint
    rm -rf .cache runs
    measure -- "$MTPS" train -q -c lr.yaml --set data.one_pass=true --set train.max_steps=1
    most wall
}

worker_memory() { # of the largest rank, while 8 workers prepare and then train for a while
    rm -rf .cache runs
    measure "${mpirun[@]}" -n 9 -- "$MTPS" train -q -c lr.yaml --servers 1 --set train.lanes=8 --set train.max_steps=300 \
        --set data.shuffle_window=16384
    most mib
}

row() { printf "| %s | $2 |\n" "$1" "${@:3}"; } # NAME FORMAT VALUE...

part_costs() {
    local one eight one_10 eight_10 step memory cache text
    use_rows 1
    text=$(megabytes .)
    one=$(least_cpu -- "$MTPS")
    cache=$(megabytes .cache)
    eight=$(least_cpu "${mpirun[@]}" -n 9 -- "$MTPS")
    echo "| a million rows of the click log | |"
    echo "| --- | --- |"
    row "processor time of preparing" "%.2f s" "$one"
    [ -z "${OLD_MTPS:-}" ] || row "the same over that of the earlier release" %.2f \
        "$(calc "$one / $(least_cpu -- "$OLD_MTPS")")"
    step=$(first_step)
    row "cache over text; with one pass" "%.2f; %d" "$(calc "$cache / $text")" "$(find . -path './.cache/*' -type f | wc -l)"
    memory=$(worker_memory)
    use_rows 10
    one_10=$(least_cpu -- "$MTPS")
    eight_10=$(least_cpu "${mpirun[@]}" -n 9 -- "$MTPS")
    row "processor time of one process over that of the busiest of 8 workers; at 10 times the rows" "%.1f; %.1f" \
        "$(calc "$one / $eight")" "$(calc "$one_10 / $eight_10")"
    row "peak memory of a worker at 10 times the rows" "%.2f times" "$(calc "$(worker_memory) / $memory")"
    use_rows 30
    row "time to the first step of one pass; at 30 times the rows" "%.1f s; %.1f s" "$step" "$(first_step)"
    echo
    "$python" "$TOP/tests/bench/parquet.py" "$MTPS" "$work/1"
    echo
}

ranks() { # MILLIONS PHASE: a line for each rank; every host has a worker and then a server
    cat "$work"/costs.? | jq -rs --arg rows "$1 million" --arg phase "$2" 'to_entries[] | .key as $rank | .value
        | "| \($rows) | \($phase) | \(if $rank % 2 == 0 then "worker" else "server" end) \($rank / 2 | floor) | \(.wall | round) | "
          + "\(.cpu * 10 | round / 10) | \(.mib | round) | \(.read | round) | \(.written | round) |"'
}

part_hosts() {
    local millions job=(-q -c lr.yaml --set train.batch_size=8192 --set train.lanes=4 --set cluster.threads=1
        --set cluster.servers=4 --set checkpoint.every=never)
    cd "$work" || exit
    SLOTS=2 hosts_up 4
    local mpirun
    find_hosts_mpirun slot
    local launcher=(on_host 1 "${mpirun[@]}" -n 8)
    echo "| rows | phase | rank | wall, s | processor, s | peak memory, MiB | read, MB | written, MB |"
    echo "| --- | --- | --- | --- | --- | --- | --- | --- |"
    for millions in 3 30; do
        use_rows "$millions"
        measure "${launcher[@]}" -- "$MTPS" data prepare "${job[@]}"
        ranks "$millions" preparing
        measure "${launcher[@]}" -- "$MTPS" train "${job[@]}"
        ranks "$millions" "one epoch"
        rm -rf .cache runs
    done
    echo
}

part_auc() {
    use_rows 3
    "$MTPS" compare -q -c lr.yaml --set 'data.train.files=[part-00?.tsv, part-01?.tsv]' --set 'data.eval.files=[part-02?.tsv]' \
        --vary data.one_pass=false,true --seeds 3
}

for part in "${parts[@]}"; do "part_$part"; done

#!/usr/bin/env bash
# What the versions of a large model cost: ten tables of ROWS embedding rows each (default: 5,000,000,
# which takes 9 GB of memory and 25 GB of disk).
#
#   MTPS=build/release/bin/mtps tests/bench/large_versions.sh NEW-FOLDER [ROWS [ROUNDS]]
#
# It prints the processor time of each rank for a full version, in one process and on 4 servers. Then it
# prints the bytes of the first version after a restart, with 1 % of the rows changed.
set -euo pipefail
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
MTPS=$(realpath "${MTPS:-$top/build/release/bin/mtps}")
n=${2:-5000000}
rounds=${3:-3}
mkdir "$1" "$1/log"
cd "$1"

deliver() { # NAME FIRST COUNT: each column has n ids, in an order of its own
    awk -v first="$2" -v n="$3" -v d="$n" 'BEGIN { srand(first + n)
        split("7919 104729 1299709 15485863 32452843 49979687 67867967 86028121 179424673 2750159", p)
        print "f0,f1,f2,f3,f4,f5,f6,f7,f8,f9,click,like"
        for (i = first; i < first + n; i++) {
            for (k = 1; k <= 10; k++) printf "%d,", (i * p[k]) % d
            print (rand() < 0.25) "," (rand() < 0.05) } }' >next.csv
    mv next.csv "log/$1.csv"
}
cat >job.yaml <<'YAML'
version: 2
data: {train: log}
features: [{names: [f0..9]}]
tables: {default: {dim: 16}}
tasks: {click: {label: click}}
model: {type: share_bottom, bottom: {layers: [16], activation: tanh}, towers: {layers: [8], activation: tanh}}
train: {batch_size: 4096, lanes: 1}
checkpoint: {keep: 1}
follow: {complete: rename, poll: 100 ms}
guard: {passes: "off", models: "off"}
publish: {keep: 2}
YAML
job=("$MTPS" train -c job.yaml --follow --run-dir run)
full_versions() { grep -c 'all_rows=' job.log || true; }
await_full() { # COUNT
    until [ "$(full_versions)" -ge "$1" ]; do
        kill -0 "$running" || { cat job.log >&2; exit 1; }
        sleep 0.2
    done
    sleep 1
}
ticks() { while read -r pid; do awk '{ print $14 + $15 }' "/proc/$pid/stat"; done <pids; }

# A version is a full one if the parts of the last one are gone. Prints the seconds of each rank, the
# busiest first, in a line for each round.
time_full_versions() { # NAME LAUNCHER... -- OPTION...
    local name=$1 launcher=() round
    shift
    while [ "$1" != -- ]; do launcher+=("$1") && shift; done
    shift
    rm -rf versions pids
    : >job.log
    # shellcheck disable=SC2016
    "${launcher[@]}" sh -c 'echo $$ >>pids; exec "$@"' sh "${job[@]}" --publish versions "$@" >>job.log 2>&1 </dev/null &
    running=$!
    await_full 1
    for round in $(seq "$rounds"); do
        rm versions/parts/*.mtps
        ticks >before
        deliver "$name-$round" "$((RANDOM % n))" 10
        await_full $((round + 1))
        ticks | paste before - | awk -v hz="$(getconf CLK_TCK)" '{ print ($2 - $1) / hz }' | sort -rn | xargs
    done
    xargs kill <pids
    wait "$running" || true
}
median_of_busiest() { sort -n "$1" | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] }'; }

deliver 1 0 "$n"
"${job[@]}" --set follow.stop_when_idle=0s >train.log 2>&1
time_full_versions 2 env -- --set cluster.threads=1 >one.seconds
time_full_versions 3 "$top/launch/local.sh" 5 -- --servers 4 --set cluster.threads=1 --set cluster.server_threads=1 >four.seconds
echo "a full version in one process, seconds: $(xargs <one.seconds)"
sed 's/^/a full version from 4 servers and a worker, seconds of each rank: /' four.seconds
echo "$(median_of_busiest one.seconds) $(median_of_busiest four.seconds)" |
    awk '{ printf "one rank doing all, over the busiest: %.2f\n", $1 / $2 }'

written() { grep -o "$1=.*" "$2" | tail -1; }
full=$(written all_rows job.log)
deliver 4 0 $((n / 100))
"${job[@]}" --publish versions --set follow.stop_when_idle=0s >restart.log 2>&1
first=$(grep -m1 -oE '(all|changed)_rows=.*' restart.log)
printf 'a full version: %s\nthe first version after a restart: %s\n' "$full" "$first"
echo "${first##*bytes=} ${full##*bytes=}" | awk '{ printf "its share of the bytes: %.2f %%\n", 100 * $1 / $3 }'

#!/usr/bin/env bash
# Estimates the speed-up of a step over one thread, with threads and with a rank for each core. A step is taken
# to last as long as the critical paths of the slowest worker and the slowest server (MTPS_PROFILE).
#
# MTPS names the program. Needs root, iproute2, jq and a C compiler; nothing else should run.
export TOP=${TOP:-$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)}
export MTPS
MTPS=$(realpath "${MTPS:-$TOP/build/release/bin/mtps}")
. "$TOP/tests/e2e/lib.sh"
. "$TOP/tests/lib/hosts.sh"
cc -D_GNU_SOURCE -shared -fPIC -o more_cores.so "$TOP/tests/bench/scaling/more_cores.c"
awk 'BEGIN { srand(1)
    n = split("200000 400000 50000 40000 3000 400 300 4", ids)
    print "a,b,c,d,e,f,g,h,click,like"
    for (row = 0; row < 60000; row++) {
        for (i = 1; i <= n; i++) printf "x%d,", ids[i] * rand() ^ 3
        print (rand() < 0.4) "," (rand() < 0.2)
    } }' >log.csv
echo '{data: {train: log.csv}, features: [a, b, c, d, e, f, g, h], tasks: [click, like], model: mmoe, train: {batch_size: 1024}}' >job.yaml
SLOTS=32 hosts_up 4

slowest_us() { # ROLE: by the median step of each rank
    find profile -name "$1-*.jsonl" -exec jq -s \
        '.[15:-1] | map(.serial_us + ([.phases[].busiest_us] | add)) | sort | .[length / 2 | floor]' {} \; |
        jq -s 'max // 0 | round'
}
measure() { # NAME CORES RANKS [option...]
    local worker server
    rm -rf profile run && mkdir profile
    on_host 1 "${mpirun[@]}" -n "$3" env LD_PRELOAD="$work/more_cores.so" SEEN_CORES="$2" MTPS_PROFILE=profile \
        "$MTPS" train job.yaml --set log.level=error --run-dir run "${@:4}" >/dev/null
    worker=$(slowest_us worker) server=$(slowest_us server)
    printf '| %s | %d | %d | %.1f |\n' "$1" "$worker" "$server" "$(jq -n "${base:-$worker} / ($worker + $server)")"
    base=${base:-$worker}
}

printf '%s\n' '| layout | worker, µs | server, µs | speed-up |' '| --- | --- | --- | --- |'
find_hosts_mpirun slot
measure "one thread" 1 1
measure "32 cores, one process" 32 1
measure "32 cores, 2 ranks" 32 2
measure "32 cores, 3 ranks" 32 3
measure "32 cores, 32 ranks" 32 32
measure "32 cores, 32 ranks that all work" 32 32 --servers 1
find_hosts_mpirun node
measure "4 hosts of 16 cores, 8 ranks" 16 8
measure "4 hosts of 16 cores, 64 ranks" 16 64
measure "4 hosts of 16 cores, 64 ranks that all work" 16 64 --servers 4

#!/usr/bin/env bash
# Servers and messages under many workers, on emulated hosts with a server each. Workers sleep instead
# of computing (`mtps bench cluster`), and each has 256 rows a step. "Of the ideal": against so many
# times one worker with one server.
#
#   tests/bench/many_workers.sh [COMPUTE-MS]    (default: 100)
#
# MTPS names the program. Needs root, iproute2 and jq; nothing else should run.
export TOP=${TOP:-$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)}
export MTPS
MTPS=$(realpath "${MTPS:-$TOP/build/release/bin/mtps}")
. "$TOP/tests/e2e/lib.sh"
. "$TOP/tests/lib/hosts.sh"
compute=${1:-100}

measure() { # RANKS LANES MS options...: the JSON of the benchmark; ranks are dealt to the hosts in turn
    (cd "$TOP" && on_host 1 "${mpirun[@]}" -n "$1" \
        "$MTPS" bench cluster -q --json --steps 30 --set "data.cache=$work/cache" --set cluster.threads=1 \
        --set cluster.server_threads=1 --set "train.lanes=$2" --set "train.batch_size=$(($2 * 256))" --compute "${@:3}" \
        2>"$err" </dev/null) || { cat "$err" >&2; exit 1; }
}

line() { # NAME, then as measure; $one: a step of one worker, ms
    measure "${@:2}" | jq -r --arg name "$1" --argjson one "$one" '
        (.servers | map(.bytes_per_s)) as $bytes
        | [$name, .workers, (.servers | length), (.step_ms | round), "\(100 * $one / .step_ms | round) %",
           (($bytes | max) * .step_ms / 1e7 | round / 100), (100 * ($bytes | max / (add / length)) | round / 100),
           (.servers | map(.resident) | max / 1048576 | round), .waits_for.cause]
        | "| \(join(" | ")) |"'
}

SLOTS=13 hosts_up 8
find_hosts_mpirun node
hosts_rate 1gbit
"$MTPS" data synth tasks -n 300000 --id-features 8 --ids 1000000 --zipf 1.1 --dense 4 -o zipf >/dev/null 2>&1
overlap=(--set train.staleness=1 --set cluster.wire=bf16)
w2=(-c configs/kuairand-w2.yaml)
zipf=(-c "$work/zipf/config.yaml" --set "vars.dir=$work/zipf" --set tables.default.dim=64)

echo "| | workers | servers | step, ms | of the ideal | MB a step, busiest server | over the mean | MiB a server | waits for |"
echo "| --- | --- | --- | --- | --- | --- | --- | --- | --- |"
one=$(measure 2 1 "$compute" "${w2[@]}" "${overlap[@]}" | jq .step_ms)
line "plain steps" 40 32 "$compute" "${w2[@]}"
line "staleness 1, bf16" 40 32 "$compute" "${w2[@]}" "${overlap[@]}"
line "one host at half speed" 40 32 "$compute" "${w2[@]}" "${overlap[@]}" --slow "node5:$((2 * compute))"
one=$(measure 2 1 "$compute" "${zipf[@]}" "${overlap[@]}" | jq .step_ms)
line "Zipf keys" 40 32 "$compute" "${zipf[@]}" "${overlap[@]}"
one=$(measure 2 1 $((3 * compute)) "${w2[@]}" "${overlap[@]}" | jq .step_ms)
line "100 ranks, $((3 * compute)) ms" 100 64 $((3 * compute)) "${w2[@]}" "${overlap[@]}" --servers 36

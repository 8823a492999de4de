#!/usr/bin/env bash
# Prints the speed that `mtps plan` estimates for up to eight hosts of 32 cores at 25 Gbit/s.
# The trials of one plan vary widely, so the table has medians.
#
#   tests/bench/scaling/host_counts.sh CONFIG [OPTION OF PLAN...]
#
# Each of ROUNDS rounds (3) makes a plan for each number in HOSTS ("3 5 6 7"). Every plan also tries the
# powers of two. MTPS names the program. The script needs jq.
set -euo pipefail
mtps=${MTPS:-$(dirname "${BASH_SOURCE[0]}")/../../../build/release/bin/mtps}
: "${1:?the configuration of the job}"

echo "| hosts | times one host | lowest | highest | trials |"
echo "| --- | --- | --- | --- | --- |"
for _ in $(seq "${ROUNDS:-3}"); do
    for hosts in ${HOSTS:-3 5 6 7}; do
        "$mtps" plan -q --json --hosts "$hosts" --cores 32 --bandwidth 25 "$@"
    done
done | jq -rs '
    map(.by_hosts[] | select(.hosts > 1 and .hosts <= 8)) | group_by(.hosts)[]
    | (map(.speedup * 100 | round / 100) | sort) as $gains
    | "| \(.[0].hosts) | \($gains[(length - 1) / 2 | floor]) | \($gains[0]) | \($gains[-1]) | \(length) |"'

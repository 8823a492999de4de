#!/usr/bin/env bash
# The critical path of a training step on many threads (docs/internals/step.md), in turn with
# another build of mtps, in microseconds. It counts processor time, so two cores are enough.
#
#   w2      configs/kuairand-w2.yaml
#   click   the network 400-400-400 on a click log (click_log.py)
#
#   OLD_MTPS=PATH tests/bench/peers/critical_path.sh [ROUNDS] [DIR]       rounds.sh has the settings
#
# THREADS is 32 by default.
modules=numpy
# shellcheck source=tests/bench/peers/rounds.sh
. "$(dirname "${BASH_SOURCE[0]}")/rounds.sh"
threads=${THREADS:-32}
if [ ! -x "${OLD_MTPS:-}" ]; then
    printf 'error: OLD_MTPS names no program\nhint: set it to the build of mtps to compare with\n' >&2
    exit 64
fi
declare -A programs=([old]=$(realpath "$OLD_MTPS") [new]=$mtps)

critical_path() { # WORKLOAD BUILD: the median of three measurements, after some steps in fresh memory
    local from=$dir/click config=dnn.yaml
    [ "$1" != w2 ] || from=$top config=configs/kuairand-w2.yaml
    cd "$from"
    "${programs[$2]}" bench step -q --json --threads "$threads" --rounds 3 --seconds 0.2 -c "$config" \
        --set "data.cache=$dir/cache-$2" | number critical_path_us
}

[ -f "$dir/click/dnn.yaml" ] || "$python" "$peers/click_log.py" "$dir/click" --rows 1000000 --vw

for round in $(seq "$rounds"); do
    echo "round $round"
    for workload in w2 click; do
        for build in old new; do
            note "$workload-$build" "$(critical_path $workload $build)"
        done
    done
done

echo "medians of $rounds rounds on $threads threads"
row workload "critical path, us" "the other build" ratio
for workload in w2 click; do
    row $workload "$(median $workload-new)" "$(median $workload-old)" "$(ratio $workload-new $workload-old)"
done

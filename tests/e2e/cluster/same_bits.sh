#!/usr/bin/env bash
# The same model, bit for bit, for any number of servers, workers and threads:
# the KuaiRand configuration (sum, mean and multi-valued features) at four lanes.
#   same_bits.sh          a short version: some layouts, some steps
#   same_bits.sh all      every layout, a whole epoch of all users
#   same_bits.sh types    every type of model, one layout, some steps
#   same_bits.sh late     updates that come late, floats that travel rounded
#   same_bits.sh threads  1, 3 and 32 threads that share a lane
. "${TOP:?}/tests/e2e/lib.sh"

if [ "${1:-}" = threads ]; then
    small_data
    # No width is a whole tile, and a lane of 600 rows takes one thread several rounds.
    model=(-c small.yaml -q --set data.eval=null --set data.cache=cache --set train.lanes=1 --set train.batch_size=600
        --set 'features.tags.pool={attention: {target: item, layers: [9]}}' --set 'model.gates.layers=[5]'
        --set 'model.experts={count: 3, layers: [37, 19], norm: layer, dropout: 0.2}' --set model.members=2)
    digest_of() { # RUN option...
        "$MTPS" train "${model[@]}" --run-dir "runs/$1" "${@:2}" >"$out" 2>"$err" </dev/null && digest "runs/$1"
    }
    seen=()
    for options in "train.form=gather" "train.form=project model.balance=pcgrad" \
        "train.form=project train.precision=bf16" "train.form=gather train.precision=bf16 model.balance=pcgrad train.lanes=2" \
        "train.lanes=4"; do
        n=${#seen[@]} sets=()
        for option in $options; do sets+=(--set "$option"); done
        want=$(digest_of "$n-1" "${sets[@]}" --set cluster.threads=1) || true
        seen+=("$want")
        for t in 3 32; do
            same "$options: 1 and $t threads" "$want" "$(digest_of "$n-$t" "${sets[@]}" --set "cluster.threads=$t")"
        done
    done
    same "they are different models" 5 "$(printf '%s\n' "${seen[@]}" | sort -u | wc -l)"
    finish
fi

if [ "${1:-}" = all ]; then cd "$TOP" || exit; else small_kuairand; fi
layouts="1,2 2,2 2,3"
length=(--set train.max_steps=12)
threads="2"
if [ "${1:-}" = all ]; then
    layouts="1,1 1,2 2,1 2,2 3,2 1,4 2,3"
    length=()
    threads="1 2"
fi

train() { # NAME option...: a run in $work, sharing the prepared data
    local name=$1
    shift
    expect_exit 0 "$name trains" "${start[@]}" "$MTPS" train -c configs/kuairand-mmoe.yaml -q \
        --run-dir "$work/$name" --set data.cache="$work/cache" --set train.lanes=4 \
        --set data.eval=null --set 'features.tag.pool=sum' "${length[@]}" "$@"
}

if [ "${1:-}" = types ]; then
    for type in lr fm dnn wide_deep deepfm two_tower share_bottom omoe mmoe cgc ple esmm aitm; do
        model=(-c configs/kuairand-road.yaml --set "model.type=$type")
        [[ $type != esmm && $type != aitm ]] || model+=(--set 'model.funnel=[click, like]')
        start=()
        train "$type" "${model[@]}" --set cluster.threads=1
        start=(ranks 5)
        train "$type-5" "${model[@]}" --servers 2 --set cluster.threads=2
        same "$type: 2 servers and 3 workers of 2 threads" "$(digest "$work/$type")" "$(digest "$work/$type-5")"
    done
    check "they are different models" \
        test "$(for run in "$work"/*-5; do digest "$run"; done | sort -u | wc -l)" = 13
    finish
    exit
fi

if [ "${1:-}" = late ]; then
    n=0
    for options in "train.staleness=1 cluster.wire=bf16" "train.staleness=3" \
        "train.staleness=1 train.network_staleness=3" \
        "train.staleness=1 train.network_staleness=0 train.base_batch_size=64 cluster.wire=bf16 train.clip_norm=0.01"; do
        n=$((n + 1)) sets=(--set train.fresh_steps=3)
        for option in $options; do sets+=(--set "$option"); done
        start=()
        train "late-$n" "${sets[@]}"
        want=$(digest "$work/late-$n")
        start=(ranks 5)
        train "late-$n-5" "${sets[@]}" --servers 2 --set cluster.threads=2
        same "$options: the same for 2 servers and 3 workers" "$want" "$(digest "$work/late-$n-5")"
        train "late-$n-parts" "${sets[@]}" --servers 3 --set train.max_steps=7
        start=()
        train "late-$n-parts" "${sets[@]}"
        same "and after an interruption" "$want" "$(digest "$work/late-$n-parts")"
    done
    check "they are different models" test "$(for i in 1 2 3 4; do digest "$work/late-$i"; done | sort -u | wc -l)" = 4
    sets+=(--set train.average_weights=true --set train.epochs=20)
    train mean "${sets[@]}" --set train.max_steps=115
    start=(ranks 4)
    train mean-parts "${sets[@]}" --servers 2 --set train.max_steps=105
    train mean-parts "${sets[@]}" --servers 3 --set train.max_steps=115
    start=()
    same "averaged weights are the same on 2 and then 3 servers" "$(digest "$work/mean")" "$(digest "$work/mean-parts")"
    sets=(--set train.lanes=1 --set cluster.wire=bf16 --set train.max_steps=3)
    train lane "${sets[@]}"
    start=(ranks 2)
    train lane-2 "${sets[@]}"
    same "one process rounds a single lane as the wire does" "$(digest "$work/lane")" "$(digest "$work/lane-2")"
    sets=(--set train.staleness=2 --set train.fresh_steps=3 --set 'model.balance={dwa: {window: 4}}')
    start=()
    train quiet "${sets[@]}" --set checkpoint.every=never
    start=(ranks 5)
    train busy "${sets[@]}" --servers 2 --set 'checkpoint.every=[3 steps]'
    same "checkpoints and weights of tasks wait for late updates" "$(digest "$work/quiet")" "$(digest "$work/busy")"
    start=()
    train plain
    train fresh --set train.staleness=3
    same "100 fresh steps come first" "$(digest "$work/plain")" "$(digest "$work/fresh")"
    finish
    exit
fi

start=()
train one --set cluster.threads=1
want=$(digest "$work/one")
for t in $threads; do
    if [ "$t" != 1 ]; then
        start=()
        train "threads-$t" --set "cluster.threads=$t"
        same "one process with $t threads" "$want" "$(digest "$work/threads-$t")"
    fi
    for layout in $layouts; do
        s=${layout%,*} w=${layout#*,}
        start=(ranks $((s + w)))
        train "s$s-w$w-t$t" --servers "$s" --set "cluster.threads=$t"
        same "$s servers, $w workers, $t threads each" "$want" "$(digest "$work/s$s-w$w-t$t")"
    done
done
finish

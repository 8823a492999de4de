#!/usr/bin/env bash
# Training on two cores, in turn with PyTorch, JAX and Vowpal Wabbit, in samples a second:
#
#   w2, deep, attention   whole steps on rows in memory (workloads.py)
#   click                 the steps of the first pass over a click log, in which new ids keep coming (click_log.py)
#   click_start           the first 120 of those steps, in which memory is fresh and the most ids are new
#   lr, lr_one_pass       from the raw text of that log to the saved model, with the cache and with data.one_pass
#
#   tests/bench/peers/training.sh [ROUNDS] [DIR]        rounds.sh has the settings
#
# WORKLOADS and PEERS choose among these, as in WORKLOADS="w2 lr" PEERS="JAX VW".
chosen_peers=${PEERS:-PyTorch JAX VW}
packages=(torch jax)
[[ $chosen_peers == *VW* ]] && packages+=(vowpalwabbit) || modules=jax
# shellcheck source=tests/bench/peers/rounds.sh
. "$(dirname "${BASH_SOURCE[0]}")/rounds.sh"
pinned=(taskset -c "0,1")
click_rows=1000000
workloads=${WORKLOADS:-w2 deep attention click click_start lr lr_one_pass}
declare -A models=([w2]="MMoE on KuaiRand" [deep]="deep MMoE" [attention]="attention over 50 ids"
    [click]="deep network on a click log" [click_start]="the same in its first 120 steps"
    [lr]="linear model from raw text" [lr_one_pass]="the same without a cache")
declare -A one_pass=([lr]=false [lr_one_pass]=true)

expect_among WORKLOADS "$workloads" "${!models[*]}"
expect_among PEERS "$chosen_peers" "PyTorch JAX VW"

steps() { # WORKLOAD PRECISION: over 3 s, like the peers
    local from=$dir config=$1.yaml
    [ "$1" != w2 ] || from=$top config=configs/kuairand-w2.yaml
    cd "$from"
    "${pinned[@]}" "$mtps" bench step -q --json --rounds 6 -c "$config" --set "data.cache=$dir/cache" \
        --set cluster.threads=2 --set "train.precision=$2" 2>/dev/null | number samples_per_s
}

first_pass() { # [OPTION...]: the rate of the steps alone, without preparing and saving
    cd "$dir/click"
    rm -rf runs
    "${pinned[@]}" "$mtps" train -q --json -c dnn.yaml "$@" 2>/dev/null | number samples_per_s
}

first_steps() { # one run takes a third of the 3 s for which the peers are timed
    for _ in 1 2 3; do first_pass --set train.max_steps=120; done | middle %.0f
}

whole_job() { # command...: runs in the click log's folder, with nothing cached
    cd "$dir/click"
    rm -rf runs .cache ./*.model
    # A virtual machine hands free memory back to its host after 2 s, and getting it again is slow.
    # Without this pause, a job's time would depend on which job ran before it.
    sleep 2.5
    local start=$EPOCHREALTIME
    "${pinned[@]}" "$@" >/dev/null 2>&1 || return 0
    awk -v start="$start" -v end="$EPOCHREALTIME" -v rows=$click_rows 'BEGIN { printf "%.0f", rows / (end - start) }'
}

jax() { "${pinned[@]}" "$python" "$peers/jax_step.py" "$dir" "$1"; }
torch() { "${pinned[@]}" "$python" "$peers/torch_step.py" "$dir" "$1" --threads 2 --precision "$2"; }
vw() { whole_job "$python" -m vowpalwabbit --quiet -d all.vw -b 24 --loss_function logistic -f "$1.model"; }

# Workloads that have the same command for a peer share its figure of the round.
declare -A peer_figures
peer() { # NAME command...: NAME ends with the peer's
    [[ " $chosen_peers " = *" ${1##*-} "* ]] || return 0
    local command=${*:2}
    [ -n "${peer_figures[$command]-}" ] || peer_figures[$command]=$("${@:2}")
    note "$1" "${peer_figures[$command]}"
}

time_workload() {
    case $1 in
    w2 | deep)
        peer "$1-f32-JAX" jax "$1"
        for precision in $precisions; do
            note "$1-$precision-mtps" "$(steps "$1" "$precision")"
            peer "$1-$precision-PyTorch" torch "$1" "$precision"
        done
        return
        ;;
    attention) note "$1-f32-mtps" "$(steps "$1" f32)" ;;
    click) note "$1-f32-mtps" "$(first_pass)" ;;
    click_start) note "$1-f32-mtps" "$(first_steps)" ;;
    lr | lr_one_pass)
        # The job before affects the cost of fresh memory, so both come after a run of the peer.
        peer "$1-f32-VW" vw "$1"
        note "$1-f32-mtps" "$(whole_job "$mtps" train -q -c lr.yaml --set "data.one_pass=${one_pass[$1]}")"
        return
        ;;
    esac
    peer "$1-f32-JAX" jax "${1%_start}"
}

[ -f "$dir/click/lr.yaml" ] || "$python" "$peers/click_log.py" "$dir/click" --rows $click_rows --vw

for round in $(seq "$rounds"); do
    echo "round $round"
    peer_figures=()
    for workload in $workloads; do time_workload "$workload"; done
done

heading "${packages[@]}"
for precision in $precisions; do
    echo "in $precision:"
    row model peer "mtps, samples/s" "the peer" ratio
    for workload in $workloads; do
        for peer in PyTorch JAX VW; do
            own=$workload-$precision-mtps other=$workload-$precision-$peer
            [ -z "$(values "$other")" ] ||
                row "${models[$workload]}" "${peer/VW/Vowpal Wabbit}" "$(median "$own")" "$(median "$other")" "$(ratio "$own" "$other")"
        done
    done
done

#!/usr/bin/env bash
# Training PEPNet, FinalMLP and BST on two cores, in turn with PyTorch and JAX, in samples a second: whole
# steps in f32 on rows in memory (the workload `blocks` of workloads.py). A round takes about a minute.
#
#   tests/bench/peers/blocks.sh [ROUNDS] [DIR]        rounds.sh has the settings
modules=jax
# shellcheck source=tests/bench/peers/rounds.sh
. "$(dirname "${BASH_SOURCE[0]}")/rounds.sh"
pinned=(taskset -c "0,1")
cd "$dir"

for round in $(seq "$rounds"); do
    echo "round $round"
    for model in pepnet finalmlp bst; do
        note "$model-JAX" "$("${pinned[@]}" "$python" "$peers/jax_step.py" . $model --seconds 2)"
        note "$model-mtps" "$("${pinned[@]}" "$mtps" bench step -q --json --rounds 4 -c $model.yaml \
            --set data.cache=cache --set cluster.threads=2 | number samples_per_s)"
        note "$model-PyTorch" "$("${pinned[@]}" "$python" "$peers/torch_step.py" . $model --threads 2 --seconds 2)"
    done
done

heading torch jax
row model "mtps, samples/s" PyTorch JAX "ratio to the faster peer"
for name in PEPNet FinalMLP BST; do
    model=${name,,}
    lower=$(for peer in PyTorch JAX; do ratio "$model-mtps" "$model-$peer" && echo; done | sort -g | sed -n 1p)
    row "$name" "$(median "$model-mtps")" "$(median "$model-PyTorch")" "$(median "$model-JAX")" "$lower"
done

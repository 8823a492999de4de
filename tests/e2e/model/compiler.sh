#!/usr/bin/env bash
# Graphs that have the same mathematics but compile to different nets train to the same scores, and
# a fork balances the tasks with the same bits on any number of threads.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/model/golden_models.sh"

# scores NAME [OPTION...]: trains graph.yaml, and writes its scores to NAME.csv.
scores() {
    local name=$1
    shift
    expect_exit 0 "$name trains" "$MTPS" train -c graph.yaml --run-dir "runs/$name" "$@"
    expect_exit 0 "$name is scored" "$MTPS" predict --ckpt "runs/$name" --set data.eval=golden.csv -o "$name.csv"
}

# apart A B CONDITION: the condition holds of d, the largest difference between their scores.
apart() {
    paste -d, "$1.csv" "$2.csv" | awk -F, 'NR > 1 { for (i = 1; i <= NF / 2; i++) {
        e = $i - $(i + NF / 2); if (e * e > d * d) d = e < 0 ? -e : e } } END { exit !(NR > 1000 && '"$3"') }'
}

graph() { # BLOCK...
    {
        echo 'train: {optimizer: {sgd: {lr: 0.5}}}'
        echo 'model:'
        echo '  towers: {layers: [6], activation: tanh}'
        echo '  blocks:'
        echo '    - {name: bottom, mlp: {layers: [11], activation: tanh}, of: "*"}'
        printf '    - %s\n' "$@"
    } | model_file graph
}

# The towers' block balances one sum that all tasks read. Where each task has its own, a fork does.
graph '{name: twice, add: [bottom, bottom]}'
scores fixed
for balance in pcgrad mgda; do
    graph '{name: twice, add: [bottom, bottom]}'
    scores "block-$balance" --set "model.balance=$balance"
    graph '{name: twice, add: [bottom, bottom], for: tasks}'
    scores "fork-$balance" --set "model.balance=$balance"
    check "a fork does $balance as a block does" apart "block-$balance" "fork-$balance" 'd < 1e-5'
    check "$balance changes the scores" apart fixed "fork-$balance" 'd > 1e-4'
done
expect_exit 0 "a fork on threads" "$MTPS" train -c graph.yaml --run-dir runs/threads --set model.balance=mgda \
    --set cluster.threads=3
same "threads do not change its bits" "$(digest runs/threads)" "$(digest runs/fork-mgda)"

# A mixture of one expert with itself is that expert, which has a second reader here.
graph '{name: mixed, mixture: {experts: [bottom]}, of: [user, price]}' '{name: twice, add: [bottom, mixed]}'
scores mixed
check "an expert adds the gradients of a mix and of an op" apart fixed mixed 'd < 1e-5'

# A rate this small leaves the first weights as they are.
still=(--set 'train.optimizer={sgd: {lr: 1e-12}}' --set 'tables.default.optimizer={sgd: {lr: 1e-12}}')
graph '{name: copy, concat: [bottom]}'
scores plain "${still[@]}"
graph '{name: copy, mlp: {out: like bottom, init: identity}, of: bottom}'
scores identity "${still[@]}"
check "init: identity copies its input" apart plain identity 'd < 1e-6'
finish

#!/usr/bin/env bash
# Blocks over sequences learn what a pooled list cannot tell, have the same bits on every layout and
# processor, and score from a bundle.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/model/golden_models.sh"
cd "$work" || exit 1

# The label says whether the newest item of the list is even. Some lists are empty, and some are too long.
rows() { # COUNT SEED
    awk -v n="$1" -v x="$2" 'function draw(m) { x = x * 16807 % 2147483647; return int(x / 7) % m }
        BEGIN { print "user,item,seen,click"
            for (r = 0; r < n; r++) {
                seen = ""; last = 1
                for (i = draw(14); i > 0; i--) { last = draw(10); seen = seen last (i > 1 ? " " : "") }
                print draw(20) "," draw(10) "," seen "," (last % 2 == 0) } }'
}
rows 4000 1 >train.csv
rows 500 2 >eval.csv
cat >sequences.yaml <<'YAML'
version: 2
name: sequences
data: {train: {files: [train.csv]}}
features:
  - {names: [user, item]}
  - {name: seen, split: " ", table: item, max_len: 10, keep: last}
tables: {default: {dim: 8, init: {normal: 0.1}}}
tasks: {click: {label: click}}
model:
  blocks:
    - {name: history, sequence: {append: item}, of: seen}
    - {name: encoded, self_attention: {heads: 2, dropout: 0.1}, of: history}
    - {name: flat, pool: {by: flatten}, of: encoded}
    - {name: weighed, attention: {target: item}, of: seen}
    - {name: matched, attention: {target: user, score: dot}, of: encoded}
    - {name: hidden, mlp: {layers: [16]}, of: [user, flat, weighed, matched]}
  towers: {layers: []}
train: {batch_size: 100, lanes: 2, epochs: 3, optimizer: {adam: {lr: 0.01}}}
YAML
train=("$MTPS" train -c sequences.yaml -q)

# right_share SCORES: the share of the rows of eval.csv whose last column of scores is on their label's side.
right_share() {
    paste -d, eval.csv "$1" | awk -F, 'NR > 1 { right += ($NF > 0.5) == $4 } END { print right / 500 }'
}
learns() { # NAME TEST option...
    local name=$1 test=$2
    shift 2
    expect_exit 0 "$name trains" "${train[@]}" --run-dir "runs/$name" "$@"
    expect_exit 0 "$name scores" "$MTPS" predict --ckpt "runs/$name" --data eval.csv -o "$name.csv" -q
    local share
    share=$(right_share "$name.csv")
    check "$name is right in a share of $share, which is $test" awk "BEGIN { exit !($share $test) }"
}
learns plain '> 0.97'
learns members '> 0.97' --set model.members=2 --set train.precision=bf16
learns pooled '< 0.8' --set model.type=dnn --set model.blocks=null --set 'model.bottom.layers=[16]'

# ---- the same bits
short=(--set train.max_steps=5)
expect_exit 0 "five steps" "${train[@]}" "${short[@]}" --run-dir runs/short --set cluster.threads=1
expect_exit 0 "on three ranks" ranks 3 "${train[@]}" "${short[@]}" --servers 1 --run-dir runs/ranks
same "give the same model" "$(digest runs/short)" "$(digest runs/ranks)"
find_lesser_sets
for set in "${lesser_sets[@]}"; do
    expect_exit 0 "with $set" restricted "$set" "${train[@]}" "${short[@]}" --run-dir "runs/with-$set"
    same "the model is the same" "$(digest runs/short)" "$(digest "runs/with-$set")"
done

# ---- export
expect_exit 0 "a bundle" "$MTPS" export --ckpt runs/plain -o plain.mtps -q
expect_exit 0 "scores the rows" "$MTPS" predict --bundle plain.mtps --data eval.csv -o bundle.csv -q
same "as the checkpoint does" "$(checksum <plain.csv)" "$(checksum <bundle.csv)"
expect_exit 0 "a graph for ONNX" "$MTPS" export --ckpt runs/plain --to onnx -o plain.onnx -q
learns newest '> 0.97' --set model.blocks=null --set 'model.blocks=[{name: newest, pool: {by: last}, of: seen}]'

expect_exit 0 "the shipped configuration is valid" "$MTPS" config blocks -c "$TOP/configs/blocks/bst.yaml" \
    --set "vars.dir=$TOP/datasets/kuairand-pure"
check "and has its transformer" grep -q self_attention "$out"
finish

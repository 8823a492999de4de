#!/usr/bin/env bash
# Each type's printed definition trains to the same bits as the type, and a model in blocks goes
# through checkpoints, bundles, comparisons and the commands of `mtps config`.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
cat >all.yaml <<'YAML'
name: all
include: small.yaml
data: {cache: cache}
features:
  - {name: pair, cross: [user, item]}
  - {name: level, kind: one_hot, column: length}
tasks:
  like: {tower: {layers: [5, 8], activation: gelu, dropout: 0.1}, own: 0}
model:
  funnel: [click, like]
  experts: {levels: 2}
  wide: {features: [user, pair, price]}
  user: {features: [user, "tags*", day, price], layers: [8, 6]}
  item: {features: [item, pair, level], layers: [6]}
train: {max_steps: 4}
cluster: {threads: 1}
YAML

trained() { # RUN option...: the digest of a training
    local name=$1
    shift
    "$MTPS" train -q --run-dir "runs/$name" "$@" >/dev/null 2>"$err" && digest "runs/$name"
}
pasted() { # NAME assignment...
    local name=$1 sets=() one
    shift
    for one in "$@"; do sets+=(--set "$one"); done
    { echo "include: all.yaml" && "$MTPS" config definition all.yaml "${sets[@]}" 2>"$err"; } >"$name.yaml"
    same "the definition of $name gives the same digest" "$(trained "$name" -c all.yaml "${sets[@]}")" \
        "$(trained "$name-pasted" -c "$name.yaml")"
}
for type in lr fm dnn wide_deep deepfm share_bottom omoe mmoe cgc ple two_tower esmm aitm; do
    pasted "$type" "model.type=$type"
done
pasted crossed_towers model.type=two_tower 'model.cross={layers: 1, rank: 2}'
pasted own_inputs 'model.gates.of=[day]' 'tasks.like.tower.of=[gate/level0, price]'
check "a tensor whose name begins that of another is stored and read" "$MTPS" ckpt verify runs/own_inputs
check "  and scores" "$MTPS" eval --ckpt runs/own_inputs

# ---- a model in blocks
cat >graph.yaml <<'YAML'
include: small.yaml
vars: {width: 12}
data: {cache: cache}
model:
  type: null
  blocks:
    - {name: x, concat: ["*"]}
    - {name: hidden, mlp: {layers: ["${width}"]}}
train: {max_steps: 4}
cluster: {threads: 1}
YAML
# x is five embeddings of 8 and one number. hidden: 41 * 12 + 12; a tower: 12 * 8 + 8 + 8 + 1.
run "$MTPS" config blocks graph.yaml
check "the table has a block's shape and parameters" grep -qE '^hidden +mlp +\[12\] +504 +x$' "$out"
check "  and the total" grep -q ": $((504 + 3 * 113))$" "$out"
run "$MTPS" config blocks graph.yaml --json
check "  and so has its JSON" grep -qE '"name": ?"tower/like".*"parameters": ?113' "$out"
expect_error 64 "block 'hidden' \(mlp\): there is no block or feature 'y'" "a wrong graph is refused before the data is looked for" \
    "$MTPS" train -c graph.yaml --set model.blocks.hidden.of=y --set data.train.files=absent.csv
expect_error 64 "block 'x' \(concat\): there is no block or feature 'y'" "  and from the header, if features are patterns" \
    "$MTPS" config check graph.yaml --set 'features=[{names: ["u*"]}]' --set model.blocks.x.of=y
expect_error 64 "block 'hidden' \(mlp\): it reads 'x' more than once" "an input that is named twice" \
    "$MTPS" config check graph.yaml --set 'model.blocks.hidden.of=[x, x]'
expect_error 64 'two blocks have a tensor with the name same/layer0' "tensors of one name" "$MTPS" train -c graph.yaml \
    --run-dir runs/same --set 'model.blocks=[{name: x, cross: {prefix: same}, of: "*"}, {name: hidden, cross: {prefix: same}}]'
for kind in attention mixture slice; do
    expect_error 64 "'model.blocks.hidden.$kind' needs the key" "a block of the kind $kind without its required option" \
        "$MTPS" config check graph.yaml --set "model.blocks=[{name: x, concat: {}, of: '*'}, {name: hidden, $kind: {}}]"
done
checks() { # MESSAGE SENTENCE OPTION...: what only the compiled model shows is found with and without the data
    expect_error 64 "$1" "config check finds $2" "$MTPS" config check graph.yaml "${@:3}"
    expect_error 64 "$1" "  also without the files" "$MTPS" config check graph.yaml "${@:3}" --set data.train.files=absent.csv
}
checks 'two blocks have a tensor' "that too" \
    --set 'model.blocks=[{name: x, cross: {prefix: same}, of: "*"}, {name: hidden, cross: {prefix: same}}]'
checks "it needs a sequence, but 'user' is the vector" "a sequence of a single id" \
    --set 'model.blocks=[{name: x, sequence: {max_len: 5}, of: user}, {name: hidden, pool: {by: mean}}]'
expect_error 64 'calibration needs data.valid or --follow' "config check finds a calibration without rows" \
    "$MTPS" config check graph.yaml --set data.valid=null --set 'calibration={}'
expect_exit 0 "unless the job looks like one that follows a log" \
    "$MTPS" config check graph.yaml --set data.valid=null --set 'calibration={}' --set follow.min_rows=10
check "  which it then says" grep -q "only 'mtps train --follow' takes" "$err"
expect_exit 0 "which a followed job has" "$MTPS" config check graph.yaml --follow --set data.valid=null --set 'calibration={}'
expect_exit 0 "a followed job may leave out a first file without its time" \
    "$MTPS" config check graph.yaml --follow --set data.time=typo
check "  so config check only warns" grep -q "^warning: data.time: .* there is no column 'typo'" "$err"
expect_exit 0 "a followed job with the right time" "$MTPS" config check graph.yaml --follow --set data.time=day
same "  gets no such warning" 0 "$(grep -c data.time "$err")"
levels=(--set 'model.blocks=[{name: x, mlp: {out: 3}, of: user}, {name: hidden, add: {}, of: [x, level]}]')
expect_exit 0 "a one_hot feature may have the levels that a block needs" "$MTPS" config check graph.yaml "${levels[@]}" \
    --set 'features=[{name: user}, {name: level, column: user, kind: one_hot, max_levels: 3}]'
expect_error 64 'widths must be equal' "but not more than max_levels" "$MTPS" config check graph.yaml "${levels[@]}" \
    --set 'features=[{name: user}, {name: level, column: user, kind: one_hot, max_levels: 2}]'
expect_error 78 "hot_start.freeze: 'hiden' matches nothing" "config check finds a misspelt pattern of a hot start" \
    "$MTPS" config check graph.yaml --set 'hot_start={from: runs/earlier, freeze: [{names: [hiden]}]}'
expect_error 64 'train.table_memory: too small' "and too little memory for a table" \
    "$MTPS" config check graph.yaml --set train.table_memory=100
expect_error 64 'publish.project cannot be combined with a model whose' "and what cannot be published" \
    "$MTPS" config check graph.yaml --set publish.project=true --set 'model.blocks=[{name: hidden, cross: {}, of: "*"}]'
expect_error 64 'values for each row, but the limit is' "a model that no machine can run" "$MTPS" train -c graph.yaml \
    --run-dir runs/vast --set model.blocks.hidden.count=4096 --set 'model.blocks.hidden.mlp.layers=[65536]'

check "it trains" trained graph -c graph.yaml
expect_exit 0 "it resumes with a default spelt out" \
    "$MTPS" train -q -c graph.yaml --run-dir runs/graph --set model.blocks.hidden.mlp.activation=relu
expect_error 78 'model.blocks.hidden.mlp.layers: \[12\] \(checkpoint\) != \[6\]' "  but not with another block" \
    "$MTPS" train -q -c graph.yaml --run-dir runs/graph --set vars.width=6
expect_exit 0 "it is exported" "$MTPS" export --ckpt runs/graph -o bundle
expect_exit 0 "  which scores" "$MTPS" predict --bundle bundle --data eval.csv -o bundle.csv
expect_exit 0 "a type ignores the blocks" "$MTPS" train -q -c graph.yaml --run-dir runs/typed --set model.type=mmoe
expect_exit 0 "  and is exported" "$MTPS" export --ckpt runs/typed -o typed
expect_exit 0 "a comparison varies an option, with equal parameters" "$MTPS" compare -c graph.yaml --seeds 1 --equal-params \
    --vary 'model.blocks.x.of=["*"],[user, item]' --json
# With 16 inputs, w hidden units make 17 w + 3 (8 w + 17) parameters, which is nearest to 843 at 19.
check "  by scaling the block" grep -qE '"model.blocks.hidden.mlp.layers": ?\[ ?19' <(tr -d ' \n' <"$out")

expect_exit 0 "  also of the kind chosen" "$MTPS" compare -c graph.yaml --seeds 1 --equal-params=2000 --json --out chosen \
    --set 'features=[{name: user}, {name: level, kind: one_hot, column: length}]' \
    --set 'model.blocks=[{name: star, chosen: {by: level, layers: [2]}, of: user}]'
check "  whose layers are scaled" grep -q '"model.blocks.star.chosen.layers"' "$out"

# ---- wiring that is probably not meant
heads='model.blocks=[{name: head, mlp: {out: 1}, of: "*", for: [click]}]'
expect_error 64 "block 'head' has no copy for this task" "a task does not get another task's head unasked" \
    "$MTPS" config check graph.yaml --set "$heads" --set model.output=head
expect_exit 0 "  but under its full name" "$MTPS" config check graph.yaml --set "$heads" --set model.output=head/click
check "  with a warning of equal logits" grep -q 'have the same logit' "$err"
expect_exit 0 "towers may read features alone" "$MTPS" config check all.yaml --set model.type=mmoe --set 'model.towers.of=["*"]'
check "  with a warning that the mixture is gone" grep -q "block 'gate/level0' (mixture) is left out" "$err"

# ---- features that no block reads
unread=(-c graph.yaml --set 'model.blocks.x.of=[user, price]')
expect_exit 0 "a model need not read every feature" "$MTPS" train "${unread[@]}" --run-dir runs/unread
check "  but says so" grep -q 'features.item: no block reads this feature, nor 3 more' "$err"
expect_exit 0 "  and is exported" "$MTPS" export --ckpt runs/unread -o unread
expect_exit 0 "  and scores" "$MTPS" predict --bundle unread --data eval.csv -o unread.csv
expect_exit 0 "  and is exported to ONNX" "$MTPS" export --ckpt runs/unread -o unread-onnx --to onnx
expect_exit 0 "  and starts another" "$MTPS" train "${unread[@]}" --run-dir runs/next --set hot_start.from=runs/unread
expect_error 64 "calibration.by: no block reads the id feature 'item'" "  but is not calibrated by an id that it lacks" \
    "$MTPS" train "${unread[@]}" --run-dir runs/by --set calibration.by=item --set data.valid.fraction=0.2

# ---- the reference
run "$MTPS" config explain model.blocks.hidden.mlp.out
check "an option of a kind is explained" grep -q 'like NAME' "$out"
run "$MTPS" config schema
check "the schema has the kinds" grep -q '"mixture"' "$out"
same "docs/reference/block-kinds.md is what 'mtps config kinds' prints" "$("$MTPS" config kinds | checksum)" "$(checksum <"$TOP/docs/reference/block-kinds.md")"
finish

#!/usr/bin/env bash
# Features for training only: the order of items is recovered, every model type takes them, and
# nothing that scores needs them.
. "${TOP:?}/tests/e2e/lib.sh"

# Item i has the quality i / 20 - 1. An older ranker has liked the odd items, whatever their quality.
awk 'function uniform() { return (x = x * 48271 % 2147483647) / 2147483647 }
BEGIN {
    print "user,item,position,scroll,click,like"
    for (x = n = 1; n <= 40000; n++) {
        item = int(uniform() * 40)
        position = uniform() < 0.3 ? 1 + int(uniform() * 4) : item % 2 ? 1 : 4
        click = uniform() < 1 / (1 + exp(1 - item / 20 + 0.7 * (position - 2)))
        print n % 7 "," item "," position "," position * 100 "," click "," (click && uniform() < 0.5)
    }
}' >train.csv
head -n 2001 train.csv | cut -d, -f1,2,5,6 >eval.csv
{ echo user,item && seq -f 0,%g 0 39; } >items.csv
cat >job.yaml <<'YAML'
version: 2
data: {train: train.csv, eval: eval.csv}
features:
  - {name: position, kind: one_hot, training_only: true}
  - {name: depth, kind: dense, expr: scroll / 400, training_only: true}
  - {names: ["*"]}
tasks: {click: {label: click}, like: {label: like}}
model:
  type: lr
  bottom: {layers: [8]}
  experts: {count: 2, own: 1, shared: 1, layers: [8]}
  towers: {layers: [4]}
  wide: {features: ["*"]}
  user: {features: [user], layers: [4]}
  item: {features: [item], layers: [4]}
train: {batch_size: 128, lanes: 2, epochs: 3}
cluster: {threads: 1}
YAML
train=("$MTPS" train -c job.yaml)

# misordered RUN: the percentage of pairs of items in which the worse one has the higher score.
misordered() {
    "$MTPS" predict -q --ckpt "$1" -i items.csv | awk -F, 'NR > 1 { s[++n] = $1 }
        END { for (i = 1; i <= n; i++) for (j = 1; j < i; j++) wrong += s[j] > s[i]; if (n == 40) print int(100 * wrong / 780) }'
}
expect_exit 0 "a model without the position" "${train[@]}" --run-dir plain --set 'features=[{names: [user, item]}]'
check "  ranks by the old ranker's taste" test "$(misordered plain)" -ge 20
expect_exit 0 "a model with a bias tower, evaluated on a file without positions" "${train[@]}" --run-dir tower --json
check "  recovers the order of the items" test "$(misordered tower)" -le 8
pcoc=$(sed 's/.*"eval":{"click"//' "$out" | json pcoc)
check "  is calibrated without the tower" awk "BEGIN { exit !($pcoc > 0.93 && $pcoc < 1.07) }"
expect_exit 0 "mtps eval" "$MTPS" eval tower --json
same "  agrees" "$(sed 's/.*"click"://' "$out" | json pcoc)" "$pcoc"
expect_exit 0 "mtps eval on a file with positions" "$MTPS" eval tower --json --set 'data.eval={files: head.csv}' \
    --set "data.cache=$(head -n 2001 train.csv >head.csv && echo other)"
same "  ignores them" "$(sed 's/.*"click"://' "$out" | json pcoc)" "$pcoc"

short=("${train[@]}" -q --set train.max_steps=6 --set 'data.train.where=user == 0')
for type in lr fm dnn wide_deep deepfm share_bottom omoe mmoe cgc ple two_tower esmm aitm; do
    expect_exit 0 "$type trains with the tower" "${short[@]}" --run-dir "$type" --set "model.type=$type" \
        --set 'model.funnel=[click, like]'
    "$MTPS" export --ckpt "$type" -o "bundles/$type" >/dev/null
    same "  and its bundle scores rows without a position as the checkpoint does" \
        "$("$MTPS" predict -q --bundle "bundles/$type" -i items.csv)" "$("$MTPS" predict -q --ckpt "$type" -i items.csv)"
done
expect_exit 0 "an ONNX export" "$MTPS" export --ckpt mmoe --to onnx -o onnx
check "  has no input for the position" bash -c '! grep -rqa --include="*.onnx" position onnx && grep -rqa --include="*.onnx" item onnx'

mmoe=("${short[@]}" --set model.type=mmoe --set model.members=2 --set model.balance=pcgrad)
expect_exit 0 "an ensemble with gradient surgery" "${mmoe[@]}" --run-dir one
expect_exit 0 "  on three threads" "${mmoe[@]}" --run-dir threads --set cluster.threads=3
same "  has the same bits" "$(digest threads)" "$(digest one)"
run "${mmoe[@]}" --run-dir resumed --set train.max_steps=3
expect_exit 0 "  resumed on two workers" ranks 3 "${mmoe[@]}" --run-dir resumed --servers 1
same "  too" "$(digest resumed)" "$(digest one)"

# Attention shows the network a batch of its own, which must hold the position too.
attending=("${short[@]}" --set model.type=dnn
    --set 'features=[{name: item}, {name: seen, column: item, split: " ", pool: {attention: {target: item}}},
                     {name: position, kind: one_hot, training_only: true}]')
expect_exit 0 "a list with attention, and a position" "${attending[@]}" --run-dir attending
expect_exit 0 "  on three threads" "${attending[@]}" --run-dir attending-threads --set cluster.threads=3
same "  has the same bits" "$(digest attending-threads)" "$(digest attending)"

expect_exit 0 "a hot start adds the tower" "${train[@]}" --run-dir added --set hot_start.from=plain \
    --set hot_start.mode=all --set train.max_steps=0
same "  without changing a score" "$("$MTPS" predict -q --ckpt added -i items.csv)" "$("$MTPS" predict -q --ckpt plain -i items.csv)"

expect_error 64 'training_only cannot be combined with kind: id' "an id for training only" "${short[@]}" --set features.position.kind=id
expect_error 64 'nothing is left to score' "no other feature" "${short[@]}" \
    --set 'features=[{name: position, kind: one_hot, training_only: true}]'
expect_error 64 "'position' is for training only" "its importance" "$MTPS" importance one --feature position
expect_error 64 "'position' is for training only" "a tower that names it" "${short[@]}" \
    --set 'model={type: two_tower, user: {features: [position], layers: [4]}, item: {features: [item], layers: [4]}}'
expect_exit 64 "training files without the position" "${short[@]}" --set data.train=eval.csv
same "  get an error for each of its columns" "2 2" "$(grep -c '^error: ' "$err") $(grep -cE '^error: .*(position|scroll)' "$err")"
finish

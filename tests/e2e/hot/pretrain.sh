#!/usr/bin/env bash
# `pretrain`: one run gives the bits of a training on lists and a hot start from it, in any
# layout and however it is interrupted.
. "${TOP:?}/tests/e2e/lib.sh"

# Items of even number are liked more. The log is too short to learn that from.
awk 'function liked(i) { return rand() < (i % 2 ? 0.1 : 0.8) }
    BEGIN { srand(5); print "user,seen,liked" >"users.csv"; print "user,item,hour,like" >"log.csv"
    for (u = 0; u < 500; u++) {
        seen = likes = ""
        for (k = 0; k < 40; k++) {
            i = int(rand() * 2000); seen = seen (k ? " " : "") i
            if (liked(i)) likes = likes (likes == "" ? "" : " ") i
        }
        printf "%d,%s,%s\n", u, seen, likes >"users.csv"
        for (k = 0; k < 2; k++) { i = int(rand() * 2000); printf "%d,%d,%d,%d\n", u, i, k, liked(i) >"log.csv" }
    } }'
cat >one.yaml <<'YAML'
data:
  train: {files: log.csv, where: "user < 250"}
  eval: {files: log.csv, where: "user >= 250"}
  joins: [{files: users.csv, key: user}]
features: [{names: [user, hour, item]}, {name: liked, split: " ", pool: mean, table: item}]
tasks: {like: {label: like}}
model: {type: dnn, bottom: {layers: [8]}, members: 2}
train: {batch_size: 32, lanes: 4, optimizer: {adam: {lr: 0.02}}}
cluster: {threads: 1}
pretrain:
  data: {files: users.csv, items: {of: seen, name: item, in: {was_liked: liked}}}
  labels: {like: was_liked}
  features: [item]
  epochs: 2
  weight: 0.5
  batch_size: 256
  layers: [12]
YAML
cat >lists.yaml <<'YAML'
data: {train: {files: users.csv, items: {of: seen, name: item, in: {was_liked: liked}}}}
features: [{name: item}]
tasks: {like: {label: was_liked, weight: 0.5}}
model: {type: share_bottom, bottom: {layers: [12], norm: layer}, towers: {layers: []}, members: 2}
train: {batch_size: 256, lanes: 4, epochs: 2, optimizer: {adam: {lr: 0.02}}}
YAML
train=("$MTPS" train -c one.yaml)

expect_exit 0 "a run without pretraining" "${train[@]}" --json --run-dir cold --set pretrain=null
cold=$(json auc <"$out")
expect_exit 0 "a run with it" "${train[@]}" --json
same "prints one result" 1 "$(wc -l <"$out")"
check "and has learnt from the lists" awk "BEGIN { exit !($(json auc <"$out") > $cold + 0.1) }"
want=$(digest runs/one)
expect_exit 0 "the lists alone" "$MTPS" train -c lists.yaml
expect_exit 0 "and a hot start from them" "${train[@]}" --run-dir two --set hot_start.from=runs/lists
check "which does not pretrain" test ! -e two/pretrain
same "give the same bits" "$want" "$(digest two)"
expect_exit 0 "two servers and two workers" ranks 4 "${train[@]}" --servers 2 --run-dir ranks
same "give the same bits" "$want" "$(digest ranks)"

expect_exit 0 "a dry run" "${train[@]}" --run-dir paused --dry-run
check "trains nothing" test ! -e paused/pretrain/checkpoints/LATEST
expect_exit 75 "--until counts steps of the main training" "${train[@]}" --run-dir paused --until 3
rm -r paused/pretrain
expect_error 78 'pretrain.weight' "another pretraining does not fit the run" \
    "${train[@]}" --run-dir paused --set pretrain.weight=1
expect_exit 0 "it resumes" "${train[@]}" --run-dir paused
check "without pretraining again" test ! -e paused/pretrain
same "to the same bits" "$want" "$(digest paused)"

# An endless pretraining loses a rank, is started again by launch, and is stopped.
in_background "$MTPS" launch train -c one.yaml --run-dir stopped --set pretrain.epochs=1e6 \
    --set 'checkpoint.every=20 steps'
until_true test -e stopped/pretrain/checkpoints/LATEST
kill -KILL "$(json pid <stopped/pretrain/status.json)"
until_true grep -q 'resumed from stopped/pretrain' "$err"
kill -TERM "$job"
code=0
wait "$job" || code=$?
same "a stop during pretraining ends with 75" 75 "$code"
same "and the run says so" stopped "$(json state <stopped/status.json)"
steps_per_epoch=79
epochs=(--set "pretrain.epochs=$(($(json step <stopped/pretrain/status.json) / steps_per_epoch + 1))")
expect_exit 0 "one process finishes it" "${train[@]}" --run-dir stopped "${epochs[@]}"
expect_exit 0 "a run without a stop" "${train[@]}" --run-dir straight "${epochs[@]}"
same "has the same bits" "$(digest straight)" "$(digest stopped)"

compare=("$MTPS" compare -c one.yaml --vary 'pretrain.weight=0.5,1' --seeds 1 --out compared)
expect_exit 0 "a comparison" "${compare[@]}"
sed -i '$d' users.csv
expect_exit 0 "again with other lists" "${compare[@]}"
same "trains anew" 4 "$(find compared -type d -name pretrain | wc -l)"

expect_exit 0 "a bundle" "$MTPS" export --ckpt runs/one -o bundles
check "names the lists in its card" grep -rq 'pretrained on.*users.csv' bundles
expect_exit 0 "and scores" "$MTPS" predict --bundle bundles -o scores.csv

refused() { expect_error 64 "$2" "refused: $1" "$MTPS" config check -c one.yaml --set "$1"; }
refused 'pretrain.features=[itme]' "no feature 'itme'"
refused 'pretrain.features=[hour]' 'pretrain: .*hour'
refused 'pretrain.features=[liked]' 'pretrain: .*liked' # it holds the labels
needs() { # what, the feature `made`
    expect_error 64 "pretrain.features: 'made' needs the feature 'user'" "$1" "$MTPS" config check -c one.yaml \
        --set "features=[{names: [user, item]}, {name: made, $2}]" --set 'pretrain.features=[item, "m*"]'
}
needs "a cross is not pretrained without its parts" 'cross: [item, user]'
needs "nor attention without its target" 'column: item, split: " ", pool: {attention: {target: user}}'
refused 'pretrain.labels={}' 'at least one label is required'
refused 'pretrain.batch_size=7' '--set: pretrain.batch_size: .*lanes'
refused 'model.type=lr' 'no embeddings'
refused 'hot_start.mode=all' 'only embeddings'
expect_error 66 'pretrain: .*absent.csv' "a missing file ends all ranks" \
    ranks 3 "${train[@]}" --run-dir absent --set pretrain.data.files=absent.csv
expect_error 65 'pretrain.data: no row' "errors name the key that was written" \
    "${train[@]}" --run-dir none --set 'pretrain.data.where=user < 0'

mkdir linked && ln users.csv linked/other.csv
for files in ./users.csv 'user*.csv' linked; do
    leak=(--set "pretrain.data.files=$files" --set 'pretrain.features=[item, liked]')
    expect_error 64 'liked.*leak the pretraining labels' "$files is the side table under another name" "${train[@]}" --run-dir leak "${leak[@]}"
done
expect_error 64 'leak the pretraining labels' "config check says so, too" "$MTPS" config check -c one.yaml "${leak[@]}"
expect_exit 0 "which is harmless while it is not read" "$MTPS" config check -c one.yaml --set pretrain.data.files=./users.csv
finish

#!/usr/bin/env bash
# cluster.wire: auto and train.staleness: auto follow the lanes with which a run begins.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
rows 1 4000 >train.csv
rows 4001 6000 >next.csv
cat >m.yaml <<'YAML'
version: 2
data: {train: train.csv}
features: [{names: [user, item], kind: id}]
tables: {default: {dim: 4}}
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [8]}, towers: {layers: []}}
train: {batch_size: 32}
cluster: {threads: 1, server_threads: 1}
YAML
train() { "$MTPS" train -q --run-dir "$@"; }
# Prints the batch, the lanes, the staleness of the embeddings and the wire.
shape() { for key in train.batch_size train.lanes train.staleness cluster.wire; do "$MTPS" config get "$1/config.yaml" "$key"; done | xargs; }
expect_shape() { # SENTENCE SHAPE RUN OPTION...
    expect_exit 0 "$1" train "${@:3}"
    same "  has this batch, lanes, staleness and wire" "$2" "$(shape "$3")"
}

expect_shape "one process" '32 1 0 f32' one m.yaml
expect_shape "a run on two workers" '32 2 1 bf16' two m.yaml --workers 2
same "  and a fresh network" 0 "$("$MTPS" config get two/config.yaml train.network_staleness)"
expect_shape "two lanes in one process" '32 2 1 bf16' lanes m.yaml --set train.lanes=2
same "  and the model of two workers" "$(digest two)" "$(digest lanes)"
expect_shape "a run that writes both" '32 2 0 f32' written m.yaml --set train.lanes=2 --set train.staleness=0 --set cluster.wire=f32
different "  and another model" "$(digest two)" "$(digest written)"
expect_shape "a run in the order of its files" '32 2 0 f32' ordered m.yaml --set train.lanes=2 --set data.shuffle=false
expect_shape "a run with adam in its tables" '32 2 0 bf16' adam m.yaml --set train.lanes=2 --set tables.default.optimizer=adam
expect_shape "a regression on unscaled labels" '32 2 1 f32' unscaled m.yaml --set train.lanes=2 \
    --set 'tasks.play={label: play, loss: mse, standardize: false}'
expect_shape "a small log with the automatic batch" '128 2 1 bf16' small m.yaml --set train.lanes=2 --set train.batch_size=null

# ---- resuming ----

expect_exit 75 "a run stops after its synchronous steps" train stopped m.yaml --workers 2 --until 110
expect_shape "its resume in one process" '32 2 1 bf16' stopped m.yaml
same "  and the model of the whole run" "$(digest two)" "$(digest stopped)"
expect_exit 75 "a run with one lane stops" train widened m.yaml --until 110
expect_shape "its resume with two lanes" '32 2 0 f32' widened m.yaml --set train.lanes=2

# ---- hot starts ----

expect_shape "two workers that go on from one process" '32 2 1 bf16' one-two --from one --data next.csv --workers 2
expect_shape "one process that goes on from two workers" '32 1 0 f32' two-one --from two --data next.csv
expect_shape "a start from a run that was resumed" '32 1 0 f32' stopped-one --from stopped --data next.csv
expect_shape "a start from written settings" '32 2 0 f32' written-next --from written --data next.csv

# ---- other commands ----

expect_exit 0 "compare" "$MTPS" compare m.yaml --set data.eval=next.csv --vary train.lanes=1,2 --seeds 1 --out compared
cell=$(dirname "$(grep -l "lanes: 2" compared/cells/*/seed-*/config.yaml)")
expect_exit 0 "a run with its seed" train seeded m.yaml --set train.lanes=2 --seed "${cell##*-}"
same "  has the same model" "$(digest seeded)" "$(digest "$cell")"
expect_exit 0 "compare on two workers" "$MTPS" compare m.yaml --set data.eval=next.csv --seeds 1 --workers 2 --out shared
same "  has that model too" "$(digest seeded)" "$(digest shared/cells/*/seed-*)"
narrow=$(dirname "$(grep -l "lanes: 1" compared/cells/*/seed-*/config.yaml)")
expect_shape "two workers that go on from a comparison" '32 2 1 bf16' cell-two --from "$narrow" --data next.csv --workers 2
expect_shape "unshuffled rows after a comparison" '32 2 0 f32' cell-ordered --from "$cell" --data next.csv --set data.shuffle=false

mkdir log
cp train.csv log/1.csv
followed=(m.yaml --set 'data.train=log/*.csv' --follow --set follow.stop_when_idle=0)
expect_shape "a followed job on two workers" '32 2 1 bf16' followed "${followed[@]}" --workers 2
cp next.csv log/2.csv
expect_exit 0 "goes on in one process" train followed "${followed[@]}"
same "  with the same staleness and wire" '1 bf16' "$(shape followed | cut -d' ' -f3-)"
finish

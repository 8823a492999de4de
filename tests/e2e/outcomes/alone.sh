#!/usr/bin/env bash
# With default settings, a task is about as good beside others as it is alone, also if a hot start adds it.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

cat >m.yaml <<YAML
data:
  train: {files: "$TOP/datasets/kuairand-pure/log_standard*", where: date <= 20220503}
  eval: {files: "$TOP/datasets/kuairand-pure/log_standard*", where: date > 20220503}
features: [user_id, video_id, tab]
tasks: {click: is_click, long_view: long_view, like: is_like}
model: mmoe
cluster: {threads: 1}
YAML
train() { # RUN KEY=VALUE...
    local keys=("${@:2}")
    expect_exit 0 "$1 trains" "$MTPS" train m.yaml --run-dir "$1" "${keys[@]/#/--set=}"
    cp "$out" "$1.txt"
}
auc() { awk -v task="$2" '$1 == task && $2 == "auc" { print $3 }' "$1.txt"; }
near() { # TASK RUN REFERENCE GAP
    check "  $1 of $2 is at most $4 behind $3" awk "BEGIN { exit !($(auc "$2" "$1") > ($(auc "$3" "$1")) - $4) }"
}
only_like=(tasks.click=null tasks.long_view=null)

train together
check "  and names the rare task's weight" grep -q 'task like is rare.* by 4$' "$err"
train like "${only_like[@]}"
train click tasks.like=null tasks.long_view=null
near like together like 0.01
near click together click 0.002
train written tasks.like.weight=1
different "  and a written weight of 1 is obeyed" "$(digest together)" "$(digest written)"

later='data.train.where=date > 20220430 and date <= 20220503'
train old tasks.like=null 'data.train.where=date <= 20220430'
train later-like "$later" "${only_like[@]}"
for mode in sparse all; do
    train "$mode" "$later" "hot_start={from: old, mode: $mode}"
    near like "$mode" later-like 0.01
    near click "$mode" old 0.002
done
check "  and leaves an added task to its own embeddings" test -z "$(grep 'is rare' "$err")"

few_steps=("$later" hot_start.from=old train.batch_size=1024)
train hurried "${few_steps[@]}"
check "  and names the rate of the new layers" grep -q "layers learn at 3 times the rate" "$err"
train unhurried "${few_steps[@]}" 'hot_start.lr_scale={tower/like/*: 1}'
check "  with which like gains 0.01" awk "BEGIN { exit !($(auc hurried like) > ($(auc unhurried like)) + 0.01) }"
near click hurried unhurried 0.002
expect_exit 75 "such a run pauses" "$MTPS" train m.yaml --run-dir paused "${few_steps[@]/#/--set=}" --until 10
train paused "${few_steps[@]}"
same "  and keeps that rate" "$(digest hurried)" "$(digest paused)"
train longer "${few_steps[@]}" train.epochs=2
train unhurried "${few_steps[@]}" 'hot_start.lr_scale={tower/like/*: 1}' train.epochs=2
same "  but two epochs have enough steps at the plain rate" "$(digest unhurried)" "$(digest longer)"
rates() { h5dump -y -d /state/rates/values "$(find "$1" -name train_state.h5 | sort | tail -n 1)" | grep -A 1 'DATA {' | tr -dc 0-9,; }
train paused "${few_steps[@]}" train.epochs=2
if have h5dump; then same "  also if a resume adds the second" "1,3 1,1" "$(rates hurried) $(rates paused)"; fi

for key in train.epochs=2 'tasks.like.present=is_click == 1'; do
    rm -rf beside alone
    train beside "$later" "$key"
    train alone "$later" "$key" "${only_like[@]}"
    near like beside alone 0.02 # on so few positives, two seeds differ by about 0.01
done

day=('data.train.where=date == 20220425' train.batch_size=128 train.lanes=2)
train thrice "${day[@]}" train.epochs=3
train parts "${day[@]}"
train parts "${day[@]}" train.epochs=1.5
expect_exit 0 "  and ends on three workers, of which one has no lane" ranks 4 "$MTPS" train parts/config.yaml --run-dir parts --servers 1 --set train.epochs=3
same "  with the same bits, although each epoch has other weights" "$(digest thrice)" "$(digest parts)"

# Here the products of embeddings are of no use, so the first model learns to ignore them.
awk 'BEGIN { srand(1); for (k = 0; k < 600; k++) a[k] = 2 * rand() - 1
    for (n = 0; n < 130000; n++) { u = int(rand() * 300); i = 300 + int(rand() * 300)
        file = n < 100000 ? "old.csv" : n < 108000 ? "new.csv" : "test.csv"
        if (!seen[file]++) print "user,item,click" >file
        print "u" u ",i" i "," (rand() < 1 / (1 + exp(1 - a[u] - a[i]))) >file } }'
cat >m.yaml <<'YAML'
data: {train: old.csv, eval: test.csv}
features: [user, item]
tables: {default: {dim: 32, init: {normal: 0.01}}}
tasks: [click]
model: {type: dnn, interactions: [user, item], bottom: {layers: [64]}}
train: {batch_size: 256, optimizer: {adam: {lr: 0.003}}}
cluster: {threads: 1}
YAML
train products
train new-network data.train=new.csv hot_start.from=products
near click new-network products 0.004
finish

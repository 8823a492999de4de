#!/usr/bin/env bash
# list_auc, mrr and nDCG of a model and of the items' recent rates. list_metrics.py computes them independently.
. "${TOP:?}/tests/e2e/lib.sh"
need python3
lists() { python3 "$TOP/tests/e2e/train/list_metrics.py" "$@"; }
lists write
cat >job.yaml <<'YAML'
version: 2
data: {train: train.csv, eval: eval.csv, time: time, group: list}
features: [{names: [row, user, slot, kind, item]}]
tasks: {click: {label: click}, like: {label: like}}
model: {type: lr}
metrics: {top_k: [3]}
train: {batch_size: 64, lanes: 2, optimizer: {adam: {lr: 0.03}}}
cluster: {threads: 1}
YAML
train() { "$MTPS" train -c job.yaml --run-dir "$@"; }
last_eval() { grep '"kind": \?"eval"' "$1/metrics.jsonl"; }
figures() { last_eval "$2" | grep -oE "\"($1)[^\"]*\": ?[0-9.]+"; } # NAMES RUN

MTPS_VERBOSE=1 expect_exit 0 "a model of ids alone" train ids
check "finds the item among them" grep -q 'recent rate of click for each item ' "$err"
check "is told to add a counter" grep -q 'task click orders the lists worse.*of: item, mean: "click"' "$err"
advised=$(grep -o '{name: item_rate[^}]*}' "$err")
last_eval ids >ids.json
expect_exit 0 "has the baseline's figures" lists item_rate ids.json
expect_exit 0 "on two workers" ranks 3 "$MTPS" train -c job.yaml --run-dir three --set cluster.servers=1
same "has the same figures" "$(figures 'list_auc|mrr|item_rate' ids)" "$(figures 'list_auc|mrr|item_rate' three)"

expect_exit 0 "without a time" train untimed --set data.time=null
same "there is no baseline" 0 "$(figures item_rate untimed | wc -l)"
for run in ids untimed; do "$MTPS" predict "$run" -q -o "$run.csv" >/dev/null; done
check "and the model is the same" cmp ids.csv untimed.csv
expect_exit 0 "a feature of the hour" train hour --set data.time=null --set 'features=[{name: item}, {name: h, expr: "hour(time)"}]'
same "gives the time" "$(figures item_rate ids)" "$(figures item_rate hour)"
expect_exit 0 "a user's rows" train users --set data.group=user
same "are no list" 0 "$(figures item_rate users | wc -l)"

expect_exit 0 "the advice is followed" train advised --set "data.counters=[$advised]" --set data.eval_counters=continued \
    --set 'features=[{name: user}, {name: item_rate, kind: dense, default: mean, transform: [standardize]}]' \
    --set data.valid.fraction=0.3 --set data.valid.by=list --set train.epochs=3
same "and ends the warning" 0 "$(grep -c 'orders the lists worse' "$err")"
same "a counter names the item, and validation rows count" "$(figures item_rate ids)" "$(figures item_rate advised)"

expect_exit 0 "a model with many ties" train ties --set 'features=[{name: kind}]'
expect_exit 0 "gives scores" "$MTPS" predict ties -o scores.csv
last_eval ties >ties.json
expect_exit 0 "whose metrics are means over the ties' orders" lists model ties.json

for metric in list_auc mrr; do
    expect_exit 0 "early stopping by $metric" train "$metric" --set 'data.valid={files: [eval.csv]}' --set train.epochs=4 \
        --set "train.early_stop={task: click, metric: $metric, patience: 9}"
    best=$(grep '"kind": \?"valid"' "$metric/metrics.jsonl" | grep -oE "\"$metric\": ?[0-9.]+" | sed -n '1~2p' | LC_ALL=C sort | tail -1)
    same "keeps the highest" "$best" "$(figures "$metric" "$metric" | grep -v _error | sed -n 1p)"
done
expect_error 64 'data.group' "it needs groups" train bad --set data.group=null --set 'metrics.top_k=[]' \
    --set data.valid.fraction=0.3 --set train.early_stop.metric=mrr

mkdir logs
cp train.csv logs/1.csv
expect_exit 0 "a followed job with a loss within lists" train followed --set data.train=logs --set data.eval= --follow \
    --set follow.stop_when_idle=0 --set 'metrics.top_k=[]' --set tasks.click.list_weight=1
check "prints them by pass, with nDCG@5" grep -q 'pass 1:.* gauc [0-9.]* list_auc [0-9.]* mrr [0-9.]* ndcg@5 ' "$err"
finish

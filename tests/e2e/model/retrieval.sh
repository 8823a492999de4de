#!/usr/bin/env bash
# A retrieval task: what it learns against numpy, the same bits for all layouts, beside every model type,
# and added by a hot start. unit.retrieval has its gradients.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with numpy) || skip "numpy is not installed"
small_data

# ---- what it learns. Each of 4 users chooses among 30 items with known, skewed probabilities.
"$python" - <<'PYTHON'
import numpy as np
random = np.random.default_rng(1)
logits = np.linspace(3, 0, 30) + random.normal(size=(4, 30)) * 0.5
p = np.exp(logits) / np.exp(logits).sum(1, keepdims=True)
with open("choices.csv", "w") as f:
    print("user,item,weight", file=f)
    for user in random.integers(4, size=20000):
        item = random.choice(30, p=p[user])
        print(user, item, 1 + 2 * (item % 2), sep=",", file=f)
with open("pairs.csv", "w") as f:
    print("user,item", *(f"{u},{i}" for u in range(4) for i in range(30)), sep="\n", file=f)
PYTHON
cat >alone.yaml <<'YAML'
version: 2
data: {train: choices.csv, user: user}
features: [{names: [user, item]}]
tables: {default: {dim: 8, init: {normal: 0.1}, optimizer: {adam: {lr: 0.05}}}}
tasks: {next: {retrieve: {item: item, normalize: false, temperature: 1}}}
train: {batch_size: 250, epochs: 8, schedule: {decay: cosine}}
cluster: {threads: 1}
YAML
# learns SENTENCE WEIGHTED? option...: the softmax of the scores is each user's share of the items.
learns() {
    rm -rf runs/alone
    expect_exit 0 "$1 trains" "$MTPS" train -c alone.yaml -q --run-dir runs/alone "${@:3}"
    expect_exit 0 "and scores all pairs" "$MTPS" predict --ckpt runs/alone -i pairs.csv -o scores.csv
    expect_exit 0 "with the probabilities of the log" "$python" -c "$probabilities" "$2"
}
probabilities=$(cat <<'PYTHON'
import sys
import numpy as np
user, item, weight = np.loadtxt("choices.csv", int, delimiter=",", skiprows=1).T
counts = np.zeros((4, 30))
np.add.at(counts, (user, item), weight if sys.argv[1] == "True" else 1)
odds = np.exp(np.loadtxt("scores.csv", skiprows=1).reshape(4, 30))
distance = abs(odds / odds.sum(1, keepdims=True) - counts / counts.sum(1, keepdims=True)).sum(1).max() / 2
sys.exit(f"the total variation is {distance}" if distance > 0.03 else 0)
PYTHON
)
key=tasks.next.retrieve
learns "the full softmax" False --set $key.negatives=all
learns "a uniform sample" False --set $key.negatives=64 --set $key.sampling=0
learns "a sample by popularity" False --set $key.negatives=64 --set $key.sampling=1
learns "a softmax with row weights" True --set $key.negatives=all --set tasks.next.row_weight=weight

# ---- beside ranking tasks
cat >both.yaml <<'YAML'
include: small.yaml
data: {user: user}
tasks:
  next:
    label: click
    retrieve: {item: item, negatives: 40, user_side: {of: [user, day]}, item_side: {layers: [12, 8], dropout: 0.1}}
model:
  wide: {features: [user, item, price]}
  user: {features: [user, day], layers: [8]}
  item: {features: [item, "tags*", price], layers: [8]}
train: {max_steps: 10}
YAML
train() { "$MTPS" train -c both.yaml -q --set data.eval=null --run-dir "runs/$1" "${@:2}"; }
scores() { "$MTPS" predict --ckpt "runs/$1" -i eval.csv -o - -q 2>/dev/null; }
for type in fm dnn wide_deep deepfm share_bottom omoe mmoe cgc ple two_tower esmm aitm; do
    options=(--set "model.type=$type" --set 'model.funnel=[click, like]' --set train.max_steps=2)
    expect_exit 0 "it trains beside $type" train "$type" "${options[@]}"
    same "and its score follows the other tasks'" "click,like,finish,next,like|click" "$(scores "$type" | sed -n 1p)"
done
expect_error 64 'lr cannot be combined with a retrieval task' "lr has no embeddings to share" train lr --set model.type=lr

# ---- the same bits
expect_exit 0 "one thread" train one --set cluster.threads=1
expect_exit 0 "three threads" train three --set cluster.threads=3
expect_exit 0 "four ranks with two servers" ranks 4 "$MTPS" train -c both.yaml -q --set data.eval=null --run-dir runs/ranks --servers 2
expect_exit 0 "half of the steps" train resumed --set train.max_steps=5
expect_exit 0 "and the rest" train resumed
mkdir golden && cd golden && . "$TOP/tests/e2e/model/golden_models.sh" && cd .. # for find_lesser_sets
find_lesser_sets
for set in "${lesser_sets[@]}"; do
    expect_exit 0 "with $set" restricted "$set" "$MTPS" train -c both.yaml -q --set data.eval=null --run-dir "runs/$set"
done
for run in three ranks resumed "${lesser_sets[@]}"; do same "the same model: $run" "$(digest runs/one)" "$(digest "runs/$run")"; done
for threads in 1 3; do
    expect_exit 0 "stale steps in bf16" train stale$threads --set cluster.threads=$threads --set train.staleness=2 \
        --set train.fresh_steps=0 --set train.precision=bf16 --set model.balance=uncertainty
done
same "do not depend on the threads either" "$(digest runs/stale1)" "$(digest runs/stale3)"

# ---- a hot start adds it
expect_exit 0 "a model that only ranks" train old --set tasks.next=null --set model.type=deepfm
hot=(--set model.type=deepfm --set 'hot_start={from: runs/old, mode: all, new_task: {only_new: 10}}')
expect_exit 0 "gets the task, and only its new parts learn" train new "${hot[@]}"
same "so the ranking is as it was" "$(scores old | checksum)" "$(scores new | cut -d, -f1-3 | checksum)"
expect_exit 0 "a second hot start" train again --set model.type=deepfm --set 'hot_start={from: runs/new, mode: all}' --set train.max_steps=0
same "loads all of it" "$(scores new | checksum)" "$(scores again | checksum)"

# ---- other commands
expect_exit 0 "it is exported" "$MTPS" export runs/one -o bundle
expect_exit 0 "and the bundle scores as the checkpoint does" "$MTPS" verify-export --ckpt runs/one --bundle bundle --set data.eval=eval.csv
expect_exit 0 "the blocks are listed" "$MTPS" config blocks -c both.yaml
check "with the task's score" grep -q 'logit of next: retrieve/score' "$out"
expect_exit 0 "a job is planned" "$MTPS" plan -c both.yaml
expect_exit 0 "a step is measured" "$MTPS" bench step -c both.yaml --set train.lanes=1 --steps 2 --rounds 1
check "with the phase of the negatives" grep -q negatives "$out"
expect_exit 0 "the report is written" "$MTPS" report runs/one -o report.html
expect_exit 0 "features are ranked by importance" "$MTPS" importance --ckpt runs/one --set data.eval=eval.csv
finish

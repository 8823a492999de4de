# A small model of retrieval, and its data; sourced after lib.sh.
# shellcheck shell=bash
python=$(python_with numpy) || skip "no Python has numpy (launch/install.sh test)"
oracle() { "$python" "$TOP/tests/e2e/retrieval/oracle.py" "$@"; }

cat >job.yaml <<'YAML'
version: 2
seed: 3
data:
  train: train.csv
  user: user
  counters: [{name: visited, of: user, last: 25, value: item, others: 4}]
features:
  - {names: [user, item], key: uint64}
  - {name: visited, table: item, pool: mean, key: uint64}
tables: {default: {dim: 16, init: {normal: 0.1}, optimizer: {adam: {lr: 0.03}}}}
tasks:
  next: {label: liked, retrieve: {item: item, keep_seen: false, negatives: 64, temperature: 0.1}}
metrics: {top_k: [20, 5]}
train: {batch_size: 128, lanes: 2}
cluster: {threads: 1}
YAML

above() { awk -v a="$1" -v b="$2" 'BEGIN { exit !(a != "" && a > b) }'; }

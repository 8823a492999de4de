# Retrieval from pairs of a user and an item, without times or labels: Gowalla check-ins in the split of
# LightGCN. To tune it, add --set data.eval=null --set data.valid.fraction=0.1.
#
#   mtps train -c configs/gowalla.yaml --set vars.dir=DIR
name: gowalla
seed: 42
vars: {dir: samples/gowalla}

data:
  train: {files: ["${dir}/train.csv*"]}
  eval: {files: ["${dir}/test.csv*"]}
  user: user
  shuffle_window: 4M              # shuffles all rows, because the file is sorted by user
  counters:
    - {name: visited, of: user, last: 10000, value: item, others: 32}

features:
  - {names: [user, item]}
  - {name: visited, table: item, pool: mean}

tables:
  default: {dim: 128, init: {normal: 0.1}, optimizer: {rowwise_adagrad: {lr: 0.6, initial_accumulator: 0}}, l2: 1e-6}
  item_bias: {l2: 0}

model:
  blocks:
    - {name: own, scale: {normalize: true, factor: 0.3}, of: user}
    - {name: history, scale: {normalize: true, factor: 0.7}, of: visited}

tasks:
  next:
    retrieve: {item: item, user_side: {of: [own, history]}, negatives: 1024, temperature: 0.11}

metrics: {top_k: [20]}

train:
  batch_size: 2048
  epochs: 12
  schedule: {decay: cosine}

# The next item of a short session: views in a shop (Diginetica, CIKM Cup 2016, in the split of SR-GNN).
# Sessions often come back to an item, and a low temperature suits a next item that is easy to foresee.
# train.csv has the columns session, position and item. cases.csv also has is_target, which marks the rows
# to predict; tests/bench/feeds.py makes it from the test cases.
#
#   mtps train -c configs/diginetica.yaml --set vars.dir=DIR
name: diginetica
seed: 42
vars: {dir: samples/diginetica}

data:
  train: {files: ["${dir}/train.csv*"]}
  eval: {files: ["${dir}/cases.csv*"], where: is_target}
  eval_counters: continued
  user: session
  time: position + 0              # a plain number, not a date
  counters:
    - {name: history, of: session, last: 20, value: item}
    - {name: depth, of: session}

features:
  - {name: item}
  - {name: history, table: item, pool: mean}
  - {name: last_1, column: history, table: item, max_len: 1, keep: last, pool: mean}
  - {name: last_3, column: history, table: item, max_len: 3, keep: last, pool: mean}
  - {name: length, expr: "min(depth, 8)"}

tables:
  default: {dim: 192}
  length: {init: zero, l2: 0, optimizer: {rowwise_adagrad: {lr: 0.01}}}

model:
  blocks:
    - {name: newest, scale: {normalize: true, factor: 0.25}, of: last_1}
    - {name: recent, scale: {normalize: true, factor: 0.25}, of: last_3}
    - {name: all, scale: {normalize: true, factor: 0.5}, of: history}

tasks:
  next:
    label: depth > 0              # a session's first view has nothing to be foreseen from
    retrieve: {item: item, user_side: {of: [newest, recent, all, length]}, negatives: 1024, temperature: 0.07, seen: none}

metrics: {top_k: [20]}

train: {epochs: 6}

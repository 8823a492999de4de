# The next item of a user, from the earlier ones: Amazon Beauty reviews. As in published results, each user's
# last event is the test and the one before it is for validation. Neither is trained on.
# The user's vector adds self-attention over the latest items (as in SASRec, Kang and McAuley 2018) to plain
# means of the history, which learn much from few events.
#
#   mtps train -c configs/amazon-beauty.yaml --set vars.dir=DIR
#   mtps train -c configs/amazon-beauty.yaml --set vars.dir=DIR --set vars.held_out=2    # to tune, on the validation events
name: amazon-beauty
seed: 42
vars: {dir: samples/amazon-beauty, held_out: 1}

data:
  train: {files: ["${dir}/events.csv*"], where: "from_end > 2"}
  eval: {files: ["${dir}/events.csv*"], where: "from_end == ${held_out}"}
  user: user
  time: order + 0                 # a plain number, not a date
  shuffle_window: 4M              # shuffles all rows, because the file is sorted by user
  counters:
    - {name: bought, of: user, last: 50, value: item}

features:
  - {name: item}
  - {name: bought, table: item, pool: mean}
  - {name: last_1, column: bought, table: item, max_len: 1, keep: last, pool: mean}
  - {name: last_3, column: bought, table: item, max_len: 3, keep: last, pool: mean}
  - {name: last_10, column: bought, table: item, max_len: 10, keep: last}

tables:
  default: {dim: 128, init: {normal: 0.1}, optimizer: {rowwise_adagrad: {lr: 0.6, initial_accumulator: 0}}, l2: 1e-6}
  item_bias: {l2: 0}

model:
  blocks:
    - {name: newest, scale: {normalize: true, factor: 0.35}, of: last_1}
    - {name: recent, scale: {normalize: true, factor: 0.3}, of: last_3}
    - {name: history, scale: {normalize: true, factor: 0.35}, of: bought}
    - {name: encoded, self_attention: {heads: 2, hidden: 64, norm: before, dropout: 0.3}, of: last_10}
    - {name: state, pool: {by: last}}
    - {name: attended, scale: {normalize: true, factor: 0.2}}

tasks:
  next:
    retrieve: {item: item, user_side: {of: [newest, recent, history, attended]}, negatives: 1024, temperature: 0.12}

metrics: {top_k: [10]}

train:
  batch_size: 1024
  epochs: 8
  schedule: {decay: cosine}

# The next item of a user, from self-attention over the earlier ones (SASRec, Kang and McAuley 2018):
# Amazon Beauty reviews. Each user's last event is the test.
#
#   mtps train -c configs/amazon-beauty.yaml --set vars.dir=DIR
#   mtps train -c configs/amazon-beauty.yaml --set vars.dir=DIR --set vars.held_out=2    # to tune
version: 2
name: amazon-beauty
seed: 42
vars: {dir: samples/amazon-beauty, held_out: 1}

data:
  train: {files: ["${dir}/events.csv*"], where: "from_end > ${held_out}"}
  eval: {files: ["${dir}/events.csv*"], where: "from_end == ${held_out}"}
  user: user
  time: order + 0                 # a plain number, not a date
  shuffle_window: 4M              # shuffles all rows, because the file is sorted by user
  counters:
    - {name: bought, of: user, last: 50, value: item}

features:
  - {name: item}
  - {name: bought, table: item, max_len: 50}

tables:
  default: {dim: 64, init: {normal: 0.1}, optimizer: {adam: {lr: 0.01}}}

model:
  blocks:
    - {name: encoded, self_attention: {heads: 2, hidden: 128, norm: before, dropout: 0.3}, of: bought}
    - {name: recent, pool: {by: last}}

tasks:
  next:
    retrieve: {item: item, user_side: {of: recent}, negatives: 2048, sampling: 0, temperature: 0.1}

metrics: {top_k: [10]}

train:
  batch_size: 1024
  epochs: 10
  optimizer: {adam: {lr: 0.002}}
  schedule: {warmup_steps: 100, decay: cosine}

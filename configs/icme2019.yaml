# Finish and like on the ICME 2019 short video challenge (track 2: 19.6 million rows; the
# sample has 200). The file has twelve tab-separated columns and no header line.
#
#   mtps train -c configs/icme2019.yaml --set vars.dir=DIR
name: icme2019
seed: 42
vars: {dir: samples/icme2019-sample}

data:
  format: tsv
  columns: [uid, user_city, item_id, author_id, item_city, channel, finish, like,
            music_id, device, time, duration]
  # There is only one file, so a fifth of the user-item pairs is held out for evaluation.
  # The unit and origin of `time` are unknown. On the full log, a split by time is better:
  # where: "time < T".
  train: {files: ["${dir}/byterec_*.tsv.zst"], where: "hash(concat(uid, \"/\", item_id)) % 10 > 1"}
  eval: {files: ["${dir}/byterec_*.tsv.zst"], where: "hash(concat(uid, \"/\", item_id)) % 10 <= 1"}
  group: uid

features:
  # -1 means unknown and is treated as an ordinary id.
  - {names: [uid, user_city, item_id, author_id, item_city, channel, music_id, device]}
  - {name: duration, kind: dense, transform: [log1p, standardize]}    # seconds
  - {name: duration_s, column: duration}    # also as an id: finishing depends on the duration

tables:
  default:
    dim: 16
    init: {normal: 0.01}
    optimizer: {adam: {lr: 0.001}}

tasks:
  finish: {label: finish}
  like: {label: like}

model:
  type: mmoe
  # Includes sizes for other types: --set model.type=cgc --run-dir runs/cgc
  experts: {count: 4, own: 1, shared: 2, levels: 2, layers: [64]}
  gates: {layers: []}
  towers: {layers: [32]}
  bottom: {layers: [256]}

train:
  batch_size: 1024
  epochs: 1
  optimizer: {adam: {lr: 0.001}}

checkpoint: {every: [10 min], keep: 3}

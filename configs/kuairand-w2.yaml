# Four tasks on KuaiRand-Pure from 37 plain features of user, video and context.
# The reference workload for speed; kuairand-mmoe.yaml adds histories to it.
#
#   mtps train -c configs/kuairand-w2.yaml                            # mmoe
#   mtps train -c configs/kuairand-w2.yaml --set model.type=cgc --run-dir runs/cgc
#
# Paths are relative to the current directory: run this from the repository's root.
name: kuairand-w2
seed: 42
vars: {last: 20220503, dir: datasets/kuairand-pure}    # ${last} and ${dir} below

data:
  format: csv                     # compression is detected from the content
  # One file, split by date: training sees nothing after ${last}.
  train: {files: ["${dir}/log_standard*.csv.zst"], where: "date <= ${last}"}
  eval: {files: ["${dir}/log_standard*.csv.zst"], where: "date > ${last}"}
  joins:                          # side tables, joined by a key column
    - {files: ["${dir}/user_features*.csv.zst"], key: user_id}
    - {files: ["${dir}/video_features_basic*.csv.zst"], key: video_id}
  group: user_id                  # GAUC is the mean of the per-user AUCs
  bad_rows: {max: 0.1%}

# A feature without `kind` is an id, which is looked up in an embedding table. Its column
# and table have the feature's name by default. The columns from is_click to
# is_profile_enter are known only after the impression, so they must not be features.
features:
  - {names: [user_id, video_id, author_id, music_id, tab]}
  - {name: hour, expr: "floor(hourmin / 100)"}
  - {names: [video_type, upload_type, music_type]}
  - {name: duration_bucket, expr: "if(video_duration > 0, floor(log2(video_duration)), -1)"}
  - {names: [user_active_degree, is_lowactive_period, is_live_streamer, is_video_author]}
  - {names: [follow_user_num_range, fans_user_num_range, friend_user_num_range, register_days_range]}
  - {names: [onehot_feat0..17]}   # eighteen features
  - {name: tag, split: ",", pool: mean}

tables:
  default:                        # applies to every table that is not listed here
    dim: 16
    init: {normal: 1e-4}
    # A loss that is averaged over 1,024 rows has small gradients. AdaGrad's usual initial
    # accumulator of 0.1 would make the updates far too small.
    optimizer: {adagrad: {lr: 0.1, initial_accumulator: 1e-7}}

tasks:
  click: {label: is_click}
  like: {label: is_like}
  long_view: {label: long_view}
  # A video of unknown length has no finish label, so such rows are skipped for this task
  # only.
  finish: {label: "play_time_ms >= duration_ms", present: "duration_ms > 0"}

model:
  type: mmoe                      # lr | dnn | share_bottom | omoe | mmoe | cgc | ple (and others: docs/train/models.md)
  # One file serves several types, and each type reads only its own keys. These sizes give
  # mmoe, cgc and share_bottom about the same number of parameters.
  experts: {count: 8, own: 1, shared: 4, levels: 2, layers: [64], activation: relu}
  gates: {layers: []}             # one linear layer
  towers: {layers: [32]}
  bottom: {layers: [459]}         # share_bottom, dnn, wide_deep, deepfm
  wide: {features: [user_id, video_id, author_id, music_id, tab, hour, tag]}    # wide_deep
  # fm and deepfm multiply embeddings, and train better with
  # tables.default.optimizer.adagrad.lr=0.03.

train:
  batch_size: 1024                # global: independent of the number of workers
  epochs: 1                       # a second epoch makes every task worse
  optimizer: {adam: {lr: 0.001}}  # for all parameters except the embedding tables

checkpoint: {every: [10 min], keep: 3}    # and always at the end
log: {every: 25 steps}            # progress lines

# kuairand-best.yaml with more of what its files hold: embeddings pretrained on the
# histories, how often a video was watched and liked in them, and how much a user has been
# shown before. Chosen on the last three training days.
#
#   mtps train -c configs/kuairand-histories.yaml
version: 1
name: kuairand-histories
include: kuairand-best.yaml

data:
  shuffle_window: 1000000         # all rows: those of the lists come user by user
  joins:
    - files: ["${dir}/user_sequences*.csv.zst"]
      key: video_id
      items: {of: watch_seq, name: video_id, in: {like_share: like_seq, long_share: long_watch_seq}, count: times_watched}
  counters:
    - {name: shown_today, of: [user_id, date], time: time_ms}
    - {name: shown_now, of: user_id, time: time_ms, gap: 30 min}
    - {name: shown_ever, of: user_id, time: time_ms}
    - {name: shown_video, of: [user_id, video_id], time: time_ms}
    - {name: shown_in_tab, of: [user_id, tab], time: time_ms}
    - {name: since_shown, of: user_id, time: time_ms, gives: seconds}

pretrain:                         # a row for each video that a user watched before the log
  data:
    files: ["${dir}/user_sequences*.csv.zst"]
    items: {of: watch_seq, name: video_id, in: {was_liked: like_seq, was_long: long_watch_seq}}
  labels: {like: was_liked, long_view: was_long}
  features: [user_id, video_id, author_id, tag, duration_bucket, user_active_degree, "is_*", "*_range", "onehot_*"]
  epochs: 2
  batch_size: 1024
  layers: [32]

features:
  - {names: [times_watched, shown_today, shown_now, shown_ever, shown_video, shown_in_tab, since_shown],
     kind: dense, transform: [log1p, standardize]}
  - {names: [like_share, long_share], kind: dense, default: mean, transform: [standardize]}
  - {name: since_bucket, column: since_shown, bucketize: 16}
  - {name: duration_quantile, column: video_duration, bucketize: 32}
  - {name: video_duration, kind: dense, default: mean, transform: [log1p, standardize]}
  - {name: history_age, kind: dense, expr: "max(0, time_ms - last_time_ms) / 3600000",
     default: mean, transform: [log1p, standardize]}
  - {name: likes_per_view, kind: dense, expr: 'log((n_items(like_seq, " ") + 0.1) / (history_len + 5))',
     default: mean, transform: [standardize]}
  - {name: longs_per_view, kind: dense, expr: 'log((n_items(long_watch_seq, " ") + 1) / (history_len + 3))',
     default: mean, transform: [standardize]}
  - {name: watched_before, expr: 'contains(concat(" ", watch_seq, " "), concat(" ", video_id, " "))'}

# Larger steps for users and videos, which have few rows each; smaller ones for the thirty
# attributes, whose ids are in every batch.
tables:
  default: {optimizer: {adagrad: {lr: 0.05}}}
  user_id: {optimizer: {adagrad: {lr: 0.1}}}
  video_id: {optimizer: {adagrad: {lr: 0.15}}}
  author_id: {optimizer: {adagrad: {lr: 0.02}}}
  tab: {optimizer: {adagrad: {lr: 0.1}}}

tasks: {like: {weight: 2.5}}      # few positives

model:
  type: share_bottom
  cross: {layers: 1, rank: 16}
  bottom: {layers: [64], activation: silu}

train:
  batch_size: 256
  lanes: 2
  optimizer: {adam: {lr: 0.002}}
  schedule: {decay: {step: {every: 500, factor: 0.2}}}    # for the last sixth of the steps

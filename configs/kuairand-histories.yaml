# Extends kuairand-best.yaml with embeddings pretrained on the watch histories, user and
# video statistics from these histories, and counters of a user's earlier impressions. Tuned
# on the last four training days.
#
#   mtps train -c configs/kuairand-histories.yaml
name: kuairand-histories
include: kuairand-best.yaml

data:
  shuffle: false                  # the log is sorted by time
  shuffle_window: 1000000         # covers all `pretrain` rows, which are sorted by user
  joins:
    - files: ["${dir}/user_sequences*.csv.zst"]
      key: video_id
      items: {of: watch_seq, name: video_id, in: {like_share: like_seq, long_share: long_watch_seq}, count: times_watched}
    - files: ["${dir}/user_sequences*.csv.zst"]
      key: video_id
      items: {of: long_watch_seq, name: video_id, count: times_long}
    - files: ["${dir}/user_sequences*.csv.zst"]
      key: user_id
      items: {of: watch_seq, name: video_id, in: {user_likes: like_seq, user_longs: long_watch_seq}, smooth: 5}
  counters:
    - {name: shown_today, of: [user_id, date], time: time_ms}
    - {name: shown_now, of: user_id, time: time_ms, gap: 30 min}
    - {name: shown_ever, of: user_id, time: time_ms}
    - {name: shown_video, of: [user_id, video_id], time: time_ms}
    - {name: shown_in_tab, of: [user_id, tab], time: time_ms}
    - {name: since_shown, of: user_id, time: time_ms, gives: seconds}
    - {name: since_tab, of: [user_id, tab], time: time_ms, gives: seconds}

pretrain:                         # one row for each video that a user watched before the log starts
  data:
    files: ["${dir}/user_sequences*.csv.zst"]
    items: {of: watch_seq, name: video_id, in: {was_liked: like_seq, was_long: long_watch_seq}}
  labels: {like: was_liked, long_view: was_long}
  features: [user_id, video_id, author_id, tag, duration_bucket, user_active_degree, "is_*", "*_range", "onehot_*"]
  epochs: 2
  batch_size: 1024
  layers: [32]

# A second epoch would overfit on rare ids. Their pretrained tables are therefore frozen,
# and the tables that are trained on the log are reset in each epoch (`each_epoch` below).
hot_start:
  freeze: [{names: [table/user_id, table/video_id, table/author_id, table/onehot_feat3, table/onehot_feat8]}]

features:
  - {name: log_user, column: user_id}
  - {name: log_video, column: video_id}
  - {name: log_watched, column: watch_seq, split: " ", pool: sqrtn}
  - {name: log_long, column: long_watch_seq, split: " ", pool: sqrtn}
  - {name: tab_duration, cross: [tab, duration_bucket]}
  - {name: first_tag, expr: 'item(tag, ",", 0)'}
  - {name: user_tab, cross: [user_id, tab]}
  - {name: user_duration, cross: [user_id, duration_bucket]}
  - {name: user_tag, cross: [user_id, first_tag]}
  # Dense, not an id: in a time-sorted log, an embedding would fit the noise of the last
  # batches.
  - {name: hour, kind: dense, expr: "(hourmin / 100 + 19) % 24", transform: [standardize]}    # since 5:00
  - {name: night, kind: dense, expr: "abs((hourmin / 100 + 19) % 24 - 12)", transform: [standardize]}
  # Counters.
  - {name: tab_share, kind: dense, expr: "(shown_in_tab + 0.5) / (shown_ever + 1)", transform: [log1p, standardize]}
  - {names: [shown_today, shown_now, shown_video, shown_in_tab, since_shown, times_watched],
     kind: dense, transform: [log1p, standardize]}
  - {names: [since_tab, video_duration, follow_user_num, fans_user_num, friend_user_num, register_days],
     kind: dense, default: mean, transform: [log1p, standardize]}
  - {name: since_bucket, column: since_shown, bucketize: 16}
  - {name: since_tab_bucket, column: since_tab, bucketize: 16}
  - {name: duration_quantile, column: video_duration, bucketize: 32}
  # Statistics of the video over all users' histories.
  - {name: long_share, kind: dense, default: mean, transform: [standardize]}
  - {name: video_likes, kind: dense, expr: "log(like_share)", default: mean, transform: [standardize]}
  - {name: video_longs, kind: dense, expr: "log((coalesce(times_long, 0) + 7) / (times_watched + 20))",
     default: mean, transform: [standardize]}
  # The user's history.
  - {name: history_len, transform: [log1p, standardize]}
  - {name: history_age, kind: dense, expr: "(time_ms - last_time_ms) / 86400000",    # days
     default: mean, transform: [log1p, standardize]}
  - {name: n_watched, transform: [log1p, standardize]}
  - {name: n_long_watched, transform: [log1p, standardize]}
  - {name: recent_likes, kind: dense, expr: "log(user_likes)", default: mean, transform: [standardize]}
  - {name: recent_longs, kind: dense, expr: "log(user_longs / (1 - user_longs))", default: mean, transform: [standardize]}
  - {name: likes_per_view, kind: dense, expr: 'log((n_items(like_seq, " ") + 0.1) / (history_len + 5))',
     default: mean, transform: [standardize]}
  - {name: longs_per_view, kind: dense, expr: 'log((n_items(long_watch_seq, " ") + 1) / (history_len + 3))',
     default: mean, transform: [standardize]}
  - {name: watched_before, expr: 'contains(concat(" ", watch_seq, " "), concat(" ", video_id, " "))'}
  - {name: met_before, expr: 'concat(contains(concat(" ", long_watch_seq, " "), concat(" ", video_id, " ")), min(shown_video, 2))'}

tables:
  default: {dim: 4, optimizer: {adagrad: {lr: 0.05}}}    # thirty attributes with few values
  tag: {dim: 16}
  duration_quantile: {dim: 16}
  tab: {dim: 32, init: {normal: 0.3}, optimizer: {adagrad: {lr: 0.1}}}
  user_id: {dim: 16, l2: 3e-4}
  video_id: {dim: 16, l2: 1e-4, optimizer: {adagrad: {lr: 0.08}}}
  author_id: {optimizer: {adagrad: {lr: 0.02}}}
  log_user: {dim: 32, evict: {each_epoch: true}, optimizer: {adagrad: {lr: 0.45, initial_accumulator: 1e-5}}}
  log_video: {dim: 16, evict: {each_epoch: true}, optimizer: {adagrad: {lr: 0.2, initial_accumulator: 1e-6}}}
  log_watched: {dim: 16, evict: {each_epoch: true}, optimizer: {adagrad: {lr: 0.07, initial_accumulator: 1e-6}}}
  log_long: {dim: 16, evict: {each_epoch: true}, optimizer: {adagrad: {lr: 0.1, initial_accumulator: 1e-6}}}
  user_tab: {dim: 8, evict: {each_epoch: true}, optimizer: {adagrad: {lr: 0.16, initial_accumulator: 1e-6}}}
  user_tag: {dim: 8, evict: {each_epoch: true}, optimizer: {adagrad: {lr: 0.16, initial_accumulator: 1e-6}}}
  user_duration: {dim: 8, evict: {each_epoch: true}, optimizer: {adagrad: {lr: 0.1, initial_accumulator: 1e-6}}}
  music_id: {evict: {each_epoch: true}, optimizer: {adagrad: {lr: 0.02}}}

tasks:
  click: {weight: 2}
  like: {weight: 6}               # few positives
  finish: {weight: 1.5}
  # Two auxiliary tasks. A click is 7 s of play and a long view 18 s; labels at other
  # thresholds tell the model more about each user.
  stay: {label: "play_time_ms >= 2400", weight: 1.2}
  stay_long: {label: "play_time_ms >= 35000"}

model:
  type: share_bottom
  cross: {layers: 2, rank: 32}
  bottom: {layers: [128], activation: silu}
  towers: {layers: []}

train:
  batch_size: 512
  epochs: 2
  optimizer: {adam: {lr: 0.003, beta1: 0.8, weight_decay: 0.3}}
  schedule: {warmup_steps: 20, decay: cosine}

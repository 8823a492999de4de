# The job for the log of week.py: the 15 counters that `mtps init` drafts, and five for pairs of a user with a video or an
# author. Each line that names one of these five can be deleted alone. The network is smaller than the draft's, so that the
# steps do not hide the other phases.
version: 2
data:
  format: csv
  cache: cache
  joins:
    - {files: [videos.csv], key: video_id,
       format: csv, delimiter: ",", header: true, encoding: utf-8}
  train: {files: [log]}
  holdout: "newest(time_ms, 0.1)"
  valid: {fraction: 0.01, by: request_id}
  group: request_id
  time: time_ms
  user: user_id
  eval_counters: continued
  counters:
    - {name: item_rate, of: video_id, mean: click, half_life: 24 h, delay: 5 min,
       prior: 0.37, smooth: 10}
    - {name: item_rate_finish, of: video_id, mean: finish, half_life: 24 h, delay: 5 min,
       prior: 0.2, smooth: 10}
    - {name: item_rate_like, of: video_id, mean: like, half_life: 24 h, delay: 5 min,
       prior: 0.042, smooth: 24}
    - {name: item_rate_lately, of: video_id, mean: click, half_life: 3 h, delay: 5 min,
       prior: 0.37, smooth: 10}
    - {name: item_shown, of: video_id, half_life: 24 h}
    - {name: item_shown_lately, of: video_id, half_life: 3 h}
    - {name: item_pause, of: video_id, gives: seconds, gap: 30 d}
    - {name: item_shown_ever, of: video_id, gap: 30 d}
    - {name: item_age, of: video_id, gives: age, gap: 30 d}
    - {name: pair_shown, of: [user_id, video_id], gap: 30 d}
    - {name: pair_shown_lately, of: [user_id, video_id], half_life: 3 h}
    - {name: pair_pause, of: [user_id, video_id], gives: seconds, gap: 30 d}
    - {name: pair_chosen, of: [user_id, video_id], sum: click, gap: 30 d, delay: 5 min}
    - {name: user_shown_lately, of: user_id, half_life: 3 h}
    - {name: user_pause, of: user_id, gives: seconds, gap: 30 d}
    - {name: user_rate, of: user_id, mean: click, gap: 30 d, delay: 5 min,
       prior: 0.37, smooth: 10}
    - {name: user_rate_finish, of: user_id, mean: finish, gap: 30 d, delay: 5 min,
       prior: 0.2, smooth: 10}
    - {name: user_rate_like, of: user_id, mean: like, gap: 30 d, delay: 5 min,
       prior: 0.042, smooth: 24}
    - {name: user_rate_author_id, of: [user_id, author_id], mean: click, gap: 30 d, delay: 5 min, prior: 0.37, smooth: 10}
    - {name: user_rate_category_id, of: [user_id, category_id], mean: click, gap: 30 d, delay: 5 min,
       prior: 0.37, smooth: 10}
features:
  - {names: [user_id, video_id, author_id, tab, category_id]}
  - {names: [duration], kind: dense, transform: [standardize, {clip: [-3, 3]}]}
  - {name: duration_part1, column: duration, kind: dense, transform: [{clip: [10, 32]}, minmax]}
  - {name: duration_part2, column: duration, kind: dense, transform: [{clip: [32, 66]}, minmax]}
  - {name: duration_part3, column: duration, kind: dense, transform: [{clip: [66, 98]}, minmax]}
  - {name: hour, expr: "hour(time_ms / 1000)"}
  - {name: item_rate, kind: dense, expr: "log(item_rate / 0.37)"}
  - {name: item_rate_finish, kind: dense, expr: "log(item_rate_finish / 0.2)"}
  - {name: item_rate_like, kind: dense, expr: "log(item_rate_like / 0.042)"}
  - {name: item_rate_lately, kind: dense, expr: "log(item_rate_lately / 0.37)"}
  - {name: item_shown, kind: dense, expr: "log((1 + item_shown) / 20)"}
  - {name: item_shown_lately, kind: dense, expr: "log((1 + item_shown_lately) / 3)"}
  - {name: item_pause, kind: dense, expr: "log((10 + coalesce(item_pause, 2592000)) / 10800) / 2"}
  - {name: item_shown_ever, kind: dense, expr: "log((1 + item_shown_ever) / 20)"}
  - {name: item_age, kind: dense, expr: "log((10 + coalesce(item_age, 2592000)) / 10800) / 2"}
  - {name: pair_shown, kind: dense, expr: "log1p(pair_shown)"}
  - {name: pair_shown_lately, kind: dense, expr: "log1p(pair_shown_lately)"}
  - {name: pair_pause, kind: dense, expr: "log((10 + coalesce(pair_pause, 2592000)) / 10800) / 2"}
  - {name: pair_chosen, kind: dense, expr: "log1p(pair_chosen)"}
  - {name: user_shown_lately, kind: dense, expr: "log((1 + user_shown_lately) / 6)"}
  - {name: user_pause, kind: dense, expr: "log((10 + coalesce(user_pause, 2592000)) / 10800) / 2"}
  - {name: user_rate, kind: dense, expr: "log(user_rate / 0.37)"}
  - {name: user_rate_finish, kind: dense, expr: "log(user_rate_finish / 0.2)"}
  - {name: user_rate_like, kind: dense, expr: "log(user_rate_like / 0.042)"}
  - {name: user_rate_author_id, kind: dense, expr: "log(user_rate_author_id / 0.37)"}
  - {name: user_rate_category_id, kind: dense, expr: "log(user_rate_category_id / 0.37)"}
tables:
  default: {dim: 8, init: {normal: 0.01}, optimizer: {adagrad: {lr: 0.1}}}
tasks:
  click: {label: click, list_weight: 50}
  finish: {label: finish, list_weight: 50}
  like: {label: like, weight: 2, list_weight: 50}
model: {type: mmoe, experts: {count: 3, layers: [32]}, gates: {layers: []}, towers: {layers: [16]}}
train:
  batch_size: 8192
  lanes: 8
  epochs: 1
  continued_epochs: 1
  optimizer: {adam: {lr: 0.003, weight_decay: 0.11}}
  schedule: {decay: {cosine: {}}}
metrics: {top_k: [5, 10]}
calibration: {}
publish: {with_counters: always}
cluster: {threads: 1, server_threads: 1}

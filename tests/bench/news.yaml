# A session model for the Globo news clicks, for news.py. The settings were chosen by hand on that log.
version: 2
name: news
data:
  train: log
  user: user_id
  time: session_start
  shuffle: false
  counters:
    - {name: history, of: [user_id, session_id], value: click_article_id, last: 20, time: click_timestamp}
    - {name: came_from, of: [user_id, session_id], value: click_referrer_type, last: 1, time: click_timestamp}
    - {name: earlier, of: user_id, value: click_article_id, last: 30, time: click_timestamp}
    - {name: trend, of: click_article_id, half_life: 30 min}
features:
  - {names: [click_article_id, click_region, click_deviceGroup, click_os, click_environment]}
  - {name: came_from, pool: mean}
  - {name: history, table: click_article_id, pool: mean}
  - {name: earlier, table: taste, pool: mean}
  - {name: newest, column: history, table: before, pool: mean, max_len: 1, keep: last}
tables:
  default: {dim: 64, init: {normal: 0.05}, optimizer: {adagrad: {lr: 0.1, initial_accumulator: 1e-4}}}
  click_article_id: {optimizer: {adam: {lr: 0.01}}, evict: {unseen: 12 h}}
  click_article_id_bias: {optimizer: {sgd: {lr: 3}}}
tasks:
  next:
    retrieve:
      item: click_article_id
      user_side: {of: [history, newest, earlier, came_from, click_region, click_deviceGroup, click_os, click_environment]}
      negatives: 256
      normalize: false
      temperature: 1
      seen: earlier
ranking:
  scores: {feed: "next + a * log(trend + 0.1)"}
  params: {a: 0.3}
train: {batch_size: 128}
follow: {complete: rename}
publish: {with_counters: true}
cluster: {threads: 1}

# The mean watch time on KuaiRand-Pure, learned with the Tweedie loss.
# The data and most features come from kuairand-watch.yaml.
#
#   mtps train -c configs/kuairand-tweedie.yaml
name: kuairand-tweedie
include: kuairand-watch.yaml

features:
  # The share of the user's earlier videos that were watched for long.
  - name: long_share
    kind: dense
    expr: 'n_items(long_watch_seq, " ") / max(n_items(watch_seq, " "), 1)'
    transform: [standardize]

tables:
  default: {dim: 8, optimizer: {adagrad: {lr: 0.03}}}
  # Rare ids would overfit in a second epoch, so their embeddings restart in each.
  user_id: {evict: {each_epoch: true}}
  video_id: {evict: {each_epoch: true}}
  author_id: {evict: {each_epoch: true}}
  music_id: {evict: {each_epoch: true}}

tasks:
  odds: null
  share: null
  logs: null
  watch: {label: "play_time_ms / 1000", present: "duration_ms > 0", loss: tweedie}

model:
  type: dnn
  bottom: {layers: [128, 64], activation: silu}
  towers: {layers: []}

train:
  batch_size: 512
  epochs: 3
  optimizer: {adam: {lr: 0.003}}
  schedule: {decay: cosine}

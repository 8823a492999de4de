# A tuned model for KuaiRand-Pure. It extends kuairand-mmoe.yaml with longer histories,
# features for how much and how attentively a user watched, layer norm in the experts, and
# smaller batches.
#
#   mtps train -c configs/kuairand-best.yaml
#
# Tuned on the last training day, then tested on the two following days:
#
#   mtps compare -c configs/kuairand-mmoe.yaml configs/kuairand-best.yaml --seeds 5 --on valid --set 'data.valid={where: "date == 20220503"}'
#   mtps compare -c configs/kuairand-mmoe.yaml configs/kuairand-best.yaml --seeds 5
name: kuairand-best
include: kuairand-mmoe.yaml

features:                         # merged by name with those of the included file
  - {name: watched, max_len: 50}
  - {name: liked, max_len: 50}
  - {name: long_watched, max_len: 50}
  # The fraction of the history that was watched to the end, and the history's length,
  # bucketed so that each bucket gets an embedding.
  - {name: long_rate, kind: dense, expr: 'n_items(long_watch_seq, " ") / max(1, n_items(watch_seq, " "))', transform: [standardize]}
  - {name: history_bucket, expr: 'floor(4 * log2(1 + history_len))'}
  - {name: watched_count, expr: 'n_items(watch_seq, " ")'}

model: {experts: {norm: layer}}
train: {batch_size: 512}

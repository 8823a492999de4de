# Compares the model types from LR to PLE on the same rows and features of KuaiRand-Pure:
#
#   mtps compare -c configs/kuairand-road.yaml --seeds 5 --equal-params --vary \
#     model.type=lr,two_tower,fm,dnn,wide_deep,deepfm,share_bottom,mmoe,cgc,ple
#
# Features, tasks and training come from kuairand-mmoe.yaml. This file adds the keys that
# only some types need; each type ignores the keys of the others.
name: kuairand-road
include: kuairand-mmoe.yaml

# Each type gets its default optimisers, since those of a network would leave lr undertrained.
tables: {default: {optimizer: null}}
train: {optimizer: null}

model:
  type: mmoe
  # --equal-params scales these widths until each type has as many parameters as the first.
  bottom: {layers: [459]}         # for share_bottom, and for each task's network in dnn, wide_deep and deepfm
  experts: {count: 8, own: 1, shared: 4, levels: 2, layers: [64], activation: relu}
  gates: {layers: []}
  towers: {layers: [32]}
  # wide_deep: the ids that the linear part memorises.
  wide: {features: [user_id, video_id, author_id, music_id, tab, duration_bucket]}
  # two_tower: user and context features in one tower, video features in the other.
  user:
    features: [user_id, tab, hour, user_active_degree, "is_*", "*_range", onehot_feat0..17,
               watched, liked, long_watched, history_len, "n_*"]
    layers: [256, 128, 32]
  item:
    features: [video_id, author_id, music_id, "*_type", duration_bucket, tag]
    layers: [256, 128, 32]
  temperature: 0.1

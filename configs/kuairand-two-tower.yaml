# A two-tower model on KuaiRand-Pure: the score is the cosine of a user-and-context vector
# and a video vector. Data, tasks and training come from kuairand-w2.yaml.
#
#   mtps train -c configs/kuairand-two-tower.yaml
#   mtps predict --ckpt runs/kuairand-two-tower --vectors item --keep video_id -o items.csv
name: kuairand-two-tower
include: kuairand-w2.yaml

model:
  type: two_tower
  # Every feature belongs to one tower. Context features go into the user tower.
  user:
    features: [user_id, tab, hour, user_active_degree, "is_*", "*_range", onehot_feat0..17]
    layers: [256, 128, 32]
  item:
    features: [video_id, author_id, music_id, "*_type", duration_bucket, tag]
    layers: [256, 128, 32]        # the last layer is the output vector; same width in both towers
  temperature: 0.1

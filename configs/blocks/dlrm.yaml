# DLRM (Naumov et al. 2019, "Deep Learning Recommendation Model for Personalization and Recommendation
# Systems"). A bottom MLP turns the numbers into one more embedding. The top MLP reads that vector and the
# dot products of all pairs of embeddings. The scenario `tab` is one of the embeddings.
#
#   mtps train -c configs/blocks/dlrm.yaml
#
# It differs from the paper in two ways. Lists are averaged, not summed. The paper has one task, and here
# each task has its own last layer.
name: kuairand-dlrm
include: ../kuairand-mmoe.yaml

tables:
  # Products of embeddings train better with a lower rate, as in fm and deepfm.
  default: {optimizer: {adagrad: {lr: 0.03}}}

model:
  type: blocks
  blocks:
    - {name: bottom, mlp: {layers: [64, 16]}, of: [history_len, "n_*"]}
    - {name: embeddings, concat: ["*"], except: [history_len, "n_*"]}
    - {name: products, pairs: [bottom, embeddings]}
    - {name: top, mlp: {layers: [256, 128, 64]}, of: [bottom, products]}
    - {name: tower, mlp: {out: 1}, of: top, for: tasks}
  output: [tower]

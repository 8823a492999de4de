# BST (Chen et al. 2019, "Behavior Sequence Transformer for E-commerce Recommendation in Alibaba").
# The candidate is appended to the videos that the user watched, and one transformer layer relates them
# all. Every position then goes into the MLP, beside the other features.
#
#   mtps train -c configs/blocks/bst.yaml
#
# It differs from the paper in these ways:
# - A position is an item's place in the list and is added to it. The paper joins an embedding of the item's age.
# - Dropout also applies to the input items, as in SASRec. The paper has it only inside the layer.
# - The activation is relu, not leaky relu.
# - The paper has one task, and here each task has its own last layer.
name: kuairand-bst
include: ../kuairand-mmoe.yaml

features:
  - {name: watched, column: watch_seq, split: " ", keep: last, max_len: 50, table: video_id}

model:
  type: blocks
  blocks:
    - {name: history, sequence: {append: video_id}, of: watched}
    - {name: encoded, self_attention: {heads: 8, hidden: 64, dropout: 0.2}, of: history}
    - {name: positions, pool: {by: flatten}, of: encoded}
    - {name: others, concat: ["*"], except: [watched]}
    - {name: hidden, mlp: {layers: [256, 128, 64]}, of: [others, positions]}
    - {name: tower, mlp: {out: 1}, of: hidden, for: tasks}
  output: [tower]

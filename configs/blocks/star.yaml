# STAR (Sheng et al. 2021, "One Model to Serve All: Star Topology Adaptive Recommender for Multi-Domain CTR
# Prediction"). A layer's weights are shared weights times those of the row's scenario. A small auxiliary
# network, which sees the scenario's embedding, adds to the logit.
#
#   mtps train -c configs/blocks/star.yaml
#
# It differs from the paper in three ways. Layer normalisation stands in for partitioned normalisation,
# because mtps has no batch norm. Only the five most frequent tabs have their own weights. The paper has
# one task, and here each task has its own last layers.
version: 2
name: kuairand-star
include: ../kuairand-mmoe.yaml

features:
  - {name: scenario, column: tab, kind: one_hot, max_levels: 5}

model:
  type: blocks
  blocks:
    - {name: normal, norm: {}, of: ["*"], except: [tab, scenario]}
    - {name: star, chosen: {by: scenario, layers: [128, 64]}, of: normal}
    - {name: tower, chosen: {by: scenario, out: 1}, of: star, for: tasks}
    - {name: auxiliary, mlp: {layers: [32]}, of: [tab, normal]}
    - {name: offset, mlp: {out: 1}, of: auxiliary, for: tasks}
  output: [tower, offset]

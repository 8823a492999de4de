# STAR (Sheng et al. 2021, "One Model to Serve All: Star Topology Adaptive Recommender for Multi-Domain CTR
# Prediction"). A layer's weights are shared weights times those of the row's scenario. A small auxiliary
# network, which sees the scenario's embedding, adds to the logit.
#
#   mtps train -c configs/blocks/star.yaml
#
# It differs from the paper and from the public code of Scenario-Wise Rec in these ways:
# - The norm has a gain and a bias for each scenario, as theirs has. But it normalises each row by itself,
#   because mtps has no batch norm. That code also has a batch norm after each layer.
# - Only the five most frequent tabs have their own weights, which start as the shared ones.
# - They have one task, and here each task has its own last layers.
name: kuairand-star
include: ../kuairand-mmoe.yaml

features:
  - {name: scenario, column: tab, kind: one_hot, max_levels: 5}

model:
  type: blocks
  blocks:
    - {name: normal, norm: {}, of: ["*"], except: [tab, scenario]}
    - {name: gain, mlp: {out: like normal, init: one}, of: scenario}
    - {name: shift, mlp: {out: like normal, init: zero}, of: scenario}
    - {name: scaled, multiply: [normal, gain]}
    - {name: partitioned, add: [scaled, shift]}
    - {name: star, chosen: {by: scenario, layers: [128, 64]}, of: partitioned}
    - {name: tower, chosen: {by: scenario, out: 1}, of: star, for: tasks}
    - {name: auxiliary, mlp: {layers: [32]}, of: ["*"], except: [scenario]}
    - {name: offset, mlp: {out: 1}, of: auxiliary, for: tasks}
  output: [tower, offset]

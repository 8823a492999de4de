# DBMTL (Wang et al. 2019, "Deep Bayesian Multi-Target Learning for Recommender Systems"). A task's last
# hidden layer also reads those of the tasks that lead to it. Here a click leads to the other three.
#
#   mtps train -c configs/blocks/dbmtl.yaml
#
# It has the form of EasyRec and TorchEasyRec, which add optional experts to the paper's shared layers.
# The comments give their fields. Without experts, `tower` reads `bottom`. There is no batch norm.
name: kuairand-dbmtl
include: ../kuairand-mmoe.yaml

model:
  type: blocks
  blocks:
    # bottom_dnn or bottom_mlp
    - {name: bottom, mlp: {layers: [128]}, of: ["*"]}
    # expert_dnn or expert_mlp, num_expert, and gate_mlp as the mixture's `layers`
    - {name: expert, mlp: {layers: [64]}, of: bottom, count: 3}
    - {name: mixed, mixture: {experts: [expert]}, of: bottom, for: tasks}
    # a task tower's dnn or mlp
    - {name: tower, mlp: {layers: [32]}, of: mixed, for: tasks}
    # relation_dnn or relation_mlp, with an input for each of relation_tower_names
    - {name: relation, mlp: {layers: [16]}, of: tower, for: [click]}
    - {name: relation, mlp: {layers: [16]}, of: [tower, relation/click], for: [long_view, finish, like]}
    - {name: logit, mlp: {out: 1}, of: relation, for: tasks}
  output: [logit]

# PEPNet (Chang et al. 2023, "PEPNet: Parameter and Embedding Personalized Network for Infusing with
# Personalized Prior Information"). The scenario `tab` scales the embeddings (EPNet), and the ids of user,
# video and author scale each hidden layer of each task's tower (PPNet).
#
#   mtps train -c configs/blocks/pepnet.yaml
#
# It differs from the paper in two ways. The scenario is described by its id alone, without statistics.
# The features that steer the gates are also ordinary inputs, with the same embeddings.
name: kuairand-pepnet
include: ../kuairand-mmoe.yaml

model:
  type: blocks
  blocks:
    - {name: x, concat: ["*"]}
    - {name: fixed_x, stop_gradient: [x]}
    - {name: epnet, gate: {by: [tab, fixed_x], layers: [64]}, of: x}
    - {name: fixed_epnet, stop_gradient: [epnet]}
    - {name: prior, concat: [user_id, video_id, author_id, fixed_epnet]}
    # A layer has one gate unit for all tasks, so the tasks share its hidden layer.
    - {name: unit1, mlp: {layers: [64]}, of: prior}
    - {name: hidden1, mlp: {layers: [128]}, of: epnet, for: tasks}
    - {name: ppnet1, gate: {by: unit1}, of: hidden1, for: tasks}
    - {name: unit2, mlp: {layers: [64]}, of: prior}
    - {name: hidden2, mlp: {layers: [64]}, of: ppnet1, for: tasks}
    - {name: ppnet2, gate: {by: unit2}, of: hidden2, for: tasks}
    - {name: tower, mlp: {out: 1}, of: ppnet2, for: tasks}
  output: [tower]

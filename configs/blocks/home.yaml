# HoME (Wang et al. 2024, "HoME: Hierarchy of Multi-Gate Experts for Multi-Task Learning at Kuaishou").
# The tasks form two groups, watching and acting. The first level has experts for all tasks and for each
# group, and the second adds one for each task. Feature gates give each group's experts their own view of
# the input. A self-gate adds a task's own expert to its mixture, so that a rare task keeps training it.
#
#   mtps train -c configs/blocks/home.yaml
#
# It is simpler than the paper. The experts have layer norm instead of batch norm, and the gates are linear.
# Only the first level has feature gates, each a single low-rank one, and only the second has self-gates.
name: kuairand-home
include: ../kuairand-mmoe.yaml

model:
  type: blocks
  blocks:
    - {name: x, concat: ["*"]}
    - {name: low_rank, mlp: {out: 16}, of: x, count: 3}
    - {name: shared_x, gate: {by: low_rank/0}, of: x}
    - {name: watch_x, gate: {by: low_rank/1}, of: x}
    - {name: act_x, gate: {by: low_rank/2}, of: x}
    # The first level gives a vector for all tasks, and one for each group.
    - {name: shared1, mlp: &expert {layers: [64], norm: layer, activation: silu}, of: shared_x, count: 2}
    - {name: watch1, mlp: *expert, of: watch_x, count: 2}
    - {name: act1, mlp: *expert, of: act_x, count: 2}
    - {name: shared, mixture: {experts: [shared1, watch1, act1]}, of: shared_x}
    - {name: watch, mixture: {experts: [shared1, watch1]}, of: watch_x}
    - {name: act, mixture: {experts: [shared1, act1]}, of: act_x}
    # On the second level, a task mixes the shared expert, its group's and its own.
    - {name: shared2, mlp: *expert, of: shared}
    - {name: watch2, mlp: *expert, of: watch}
    - {name: act2, mlp: *expert, of: act}
    - {name: own, mlp: *expert, of: watch, for: &watching [click, long_view, finish]}
    - {name: own, mlp: *expert, of: act, for: &acting [like]}
    - {name: mixed, mixture: {experts: [shared2, watch2, own]}, of: [shared, watch], for: *watching}
    - {name: mixed, mixture: {experts: [shared2, act2, own]}, of: [shared, act], for: *acting}
    - {name: self_gate, mlp: {out: 1, last: sigmoid}, of: watch, for: *watching}
    - {name: self_gate, mlp: {out: 1, last: sigmoid}, of: act, for: *acting}
    - {name: residual, multiply: [own, self_gate], for: tasks}
    - {name: sum, add: [mixed, residual], for: tasks}
    - {name: tower, mlp: {layers: [32], out: 1}, of: sum, for: tasks}
  output: [tower]

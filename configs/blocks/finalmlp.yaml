# FinalMLP (Mao et al. 2023, "FinalMLP: An Enhanced Two-Stream MLP Model for CTR Prediction"). Two MLPs
# read the same embeddings through different gates: one is steered by the user and the scenario `tab`, the
# other by the video. The logit is a linear term of both streams plus a bilinear one with several heads.
#
#   mtps train -c configs/blocks/finalmlp.yaml
#
# It follows the authors' code in FuxiCTR, but for two things. Batch norm is an option of the streams there,
# and mtps lacks it. That code has one task, and here each task fuses the streams with its own weights.
name: kuairand-finalmlp
include: ../kuairand-mmoe.yaml

features:                         # the gates have embedding tables of their own
  - {name: gate_user_id, column: user_id}
  - {name: gate_tab, column: tab}
  - {name: gate_video_id, column: video_id}
  - {name: gate_author_id, column: author_id}

model:
  type: blocks
  blocks:
    - {name: x, concat: ["*"], except: ["gate_*"]}
    - {name: selected1, gate: {by: [gate_user_id, gate_tab], layers: [64]}, of: x}
    - {name: selected2, gate: {by: [gate_video_id, gate_author_id], layers: [64]}, of: x}
    - {name: stream1, mlp: {layers: [256, 128, 64]}, of: selected1}
    - {name: stream2, mlp: {layers: [256, 128, 64]}, of: selected2}
    - {name: tower, mlp: {out: 1}, of: [stream1, stream2], for: tasks}
    - {name: fusion, bilinear: {heads: 4}, of: [stream1, stream2], for: tasks}
  output: [tower, fusion]

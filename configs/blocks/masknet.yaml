# The serial MaskNet (Wang et al. 2021, "MaskNet: Introducing Feature-Wise Multiplication to CTR Ranking
# Models by Instance-Guided Mask"). Each of three MaskBlocks multiplies its input by a mask that is computed
# from the row's embeddings, the scenario `tab` among them, and then applies a normalised layer.
#
#   mtps train -c configs/blocks/masknet.yaml
#
# It differs from the paper in four ways. The hidden layer of the first mask is narrower than the mask, not
# wider. The normalised layers have a bias. Numbers are inputs as they are, without embeddings. The paper
# has one task, and here each task has its own last layer.
name: kuairand-masknet
include: ../kuairand-mmoe.yaml

model:
  type: blocks
  blocks:
    - {name: x, concat: ["*"]}
    - {name: normal, norm: {per: field}, of: x}
    - {name: mask1, mlp: {layers: [128], out: like normal}, of: x}
    - {name: masked1, multiply: [normal, mask1]}
    - {name: block1, mlp: {layers: [64], norm: layer}, of: masked1}
    - {name: mask2, mlp: {layers: [128], out: like block1}, of: x}
    - {name: masked2, multiply: [block1, mask2]}
    - {name: block2, mlp: {layers: [64], norm: layer}, of: masked2}
    - {name: mask3, mlp: {layers: [128], out: like block2}, of: x}
    - {name: masked3, multiply: [block2, mask3]}
    - {name: block3, mlp: {layers: [64], norm: layer}, of: masked3}
    - {name: tower, mlp: {out: 1}, of: block3, for: tasks}
  output: [tower]

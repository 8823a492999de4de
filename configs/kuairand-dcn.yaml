# DCN-v2 on KuaiRand-Pure: cross layers between the inputs and a network per task.
# Data, tasks and training come from kuairand-w2.yaml.
#
#   mtps train -c configs/kuairand-dcn.yaml
#   mtps compare -c configs/kuairand-dcn.yaml --vary model.cross.layers=0,1,2,3 --seeds 5 --equal-params
name: kuairand-dcn
include: kuairand-w2.yaml

model:
  type: dnn                       # any type but lr
  # A rank of a quarter of the input width (592) halves a layer's computation. Without
  # `rank`, each layer has a full matrix.
  cross: {layers: 2, rank: 148}
  bottom: {layers: [128, 64]}

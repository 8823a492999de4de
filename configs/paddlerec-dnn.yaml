# PaddleRec's models/rank/dnn on its Criteo sample: 26 ids and a vector of 13 numbers,
# written as "name:value" items. To read the data from another directory:
#   mtps train -c configs/paddlerec-dnn.yaml --set vars.dir=DIR
name: paddlerec-dnn
vars: {dir: PaddleRec/models/rank/dnn/data/sample_data/train}
data:
  format: slot
  slot: {order: name_first}
  train: {files: ["${dir}/sample_train.txt"]}
  eval: {files: ["${dir}/sample_train.txt"]}
features:
  - {names: [1..26], pool: sum, table: feature}
  - {name: dense_feature, kind: dense, width: 13}
tables:
  feature: {dim: 9, init: {uniform: 1e-4}, optimizer: {adagrad: {lr: 0.05}}}
tasks:
  click: {label: click}
model: {type: dnn, bottom: {layers: [512, 256, 128, 32]}}
train: {batch_size: 16, epochs: 1, optimizer: {adam: {lr: 0.001}}}

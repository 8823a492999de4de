# PaddleRec's models/rank/slot_dnn on its sample: 300 slots of 64-bit feasigns, written as
# "feasign:slot" items; slot 1 is the label. To read the data from another directory:
#   mtps train -c configs/paddlerec-slot-dnn.yaml --set vars.dir=DIR
name: paddlerec-slot-dnn
vars: {dir: PaddleRec/models/rank/slot_dnn/data}
data:
  format: slot
  slot: {order: value_first}
  train: {files: ["${dir}/demo_10"]}
  eval: {files: ["${dir}/demo_10"]}
features:
  - {names: [2..301], pool: sum, table: feasign}    # a slot may be absent or have many values
tables:
  feasign: {dim: 9, init: {uniform: 1e-4}, optimizer: {adagrad: {lr: 0.05, initial_accumulator: 3}}}
tasks:
  click: {label: "1"}
model: {type: dnn, bottom: {layers: [512, 256, 128, 128, 128]}}
train: {batch_size: 32, epochs: 1, optimizer: {adam: {lr: 0.001}}}

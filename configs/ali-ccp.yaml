# Click and purchase on Ali-CCP (Taobao), in the version with label-encoded columns (click,
# purchase, 23 ids, 8 numbers). It works on the sample of 100 rows and on the full data set
# (42 million training rows, 43 million test rows). For a funnel model see
# ali-ccp-esmm.yaml.
#
#   mtps train -c configs/ali-ccp.yaml --set vars.dir=DIR
name: ali-ccp
seed: 42
vars: {dir: samples/ali-ccp-sample}

data:
  format: csv
  train: {files: ["${dir}/ali_ccp_train_*.csv.zst"]}
  # Evaluated after every epoch, for monitoring only: there is no early stopping.
  valid: {files: ["${dir}/ali_ccp_val_*.csv.zst"]}
  eval: {files: ["${dir}/ali_ccp_test_*.csv.zst"]}

features:
  # User: id, profile (124 is gender, 125 is age), and the categories, shops, brands and
  # intentions in the history, each encoded as one id. 0 is an ordinary id.
  - {names: [101, 121, 122, 124..129, 109_14, 110_14, 127_14, 150_14]}
  # Item: id, category, shop, intention, brand.
  - {names: [205..207, 210, 216]}
  # User-item combinations: the item's category, shop, brand and intention in the history.
  - {names: [508, 509, 702, 853]}
  - {name: position, column: "301"}       # where the item was shown
  # Weights of the history and combination features, scaled to 0..1.
  - {names: [D109_14, D110_14, D127_14, D150_14, D508, D509, D702, D853],
     kind: dense, transform: [standardize]}

tables:
  default:
    dim: 16
    init: {normal: 0.01}
    optimizer: {adam: {lr: 0.001}}

tasks:
  click: {label: click}
  buy: {label: purchase}                  # defined on all rows, not only on clicked ones

model:
  type: mmoe
  # Includes sizes for other types: --set model.type=cgc --run-dir runs/cgc
  experts: {count: 4, own: 1, shared: 2, levels: 2, layers: [128, 64]}
  gates: {layers: []}
  towers: {layers: [32]}
  bottom: {layers: [256, 64]}

train:
  batch_size: 2048
  epochs: 1
  optimizer: {adam: {lr: 0.001}}

checkpoint: {every: [10 min], keep: 3}

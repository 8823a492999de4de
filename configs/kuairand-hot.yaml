# Adds the task `like` and trains on three more days, starting with the seventh. The
# embedding tables (in other modes also the shared layers) are loaded from the model of
# kuairand-hot-base.yaml.
#
#   mtps train -c configs/kuairand-hot-base.yaml
#   mtps hotstart plan -c configs/kuairand-hot.yaml
#   mtps compare -c configs/kuairand-hot.yaml --seeds 5 --vary hot_start.mode=none,embeddings,all
name: kuairand-hot
include: kuairand-mmoe.yaml
vars: {until: 20220430}

data:
  train: {files: ["${dir}/log_standard*.csv.zst"], where: "date > ${until} and date <= ${last}"}
  # The same rows as data.eval, only to draw a learning curve: there is no early stopping.
  valid: {files: ["${dir}/log_standard*.csv.zst"], where: "date > ${last}"}

# A hot start gives an added task embeddings of its own. This line keeps them with hot_start=null.
tasks: {like: {own_dim: 4}}

train: {eval_every: 5 steps}

hot_start:
  from: runs/kuairand-hot-base
  mode: embeddings

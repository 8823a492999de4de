# Yesterday's model: click, long view and finish on the first six days of KuaiRand-Pure.
# kuairand-hot.yaml hot-starts from it and adds a fourth task (docs/train/hot-start.md).
#
#   mtps train -c configs/kuairand-hot-base.yaml
name: kuairand-hot-base
include: kuairand-mmoe.yaml
vars: {until: 20220430}

data:                             # evaluated on the last two days, like kuairand-hot.yaml
  train: {files: ["${dir}/log_standard*.csv.zst"], where: "date <= ${until}"}

tasks:
  like: null                      # kuairand-hot.yaml adds this task

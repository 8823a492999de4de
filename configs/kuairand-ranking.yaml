# One score to rank the videos of KuaiRand-Pure by (docs/serve/ranking.md). It is the model of
# kuairand-mmoe.yaml, trained on seven days. The next two days are for choosing the weights,
# and the last two for evaluation.
#
#   mtps train -c configs/kuairand-ranking.yaml
#   mtps weights runs/kuairand-ranking --baseline click --maximize like --require 'click>=-0.005'
name: kuairand-ranking
include: kuairand-mmoe.yaml

data:
  valid: {where: "date >= 20220502"}

metrics: {top_k: [5]}

ranking:
  scores:
    feed: "click * (1 + a * like) * pow(finish, b)"
  params: {a: 8, b: 0.5}

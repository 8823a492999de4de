# Click and purchase on Ali-CCP as a funnel: ESMM with the tower sizes of its paper
# (SIGIR'18) on shared embeddings. `buy` is trained and evaluated on all rows. "buy|click",
# the conversion rate after a click, is evaluated on clicked rows.
#
#   mtps train -c configs/ali-ccp-esmm.yaml --set vars.dir=DIR
name: ali-ccp-esmm
include: ali-ccp.yaml

model:
  type: esmm                        # or aitm, or any type that the included file supports
  funnel: [click, buy]
  bottom: {layers: []}              # no shared layers: the towers read the inputs
  towers: {layers: [360, 200, 80]}
  aitm: {constraint: 0.6, stop_gradient: false}

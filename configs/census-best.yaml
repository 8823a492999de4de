# The best shipped configuration for Census-Income. Compared with census-mmoe.yaml, the
# numbers are also used as ids (a capital gain of 99,999 is a code, not an amount) and on a
# second scale, and four small networks with cross layers replace the experts.
#
#   mtps train -c configs/census-best.yaml
#
# The settings were tuned on held-out training rows. This file trains on all rows, with a
# decaying learning rate instead of early stopping.
name: census-best
include: census-mmoe.yaml

data: {valid: null}

features:
  - {name: age_id, column: age}
  - {name: gains_id, column: capital_gains}
  - {name: losses_id, column: capital_losses}
  - {name: dividends_id, column: dividends_from_stocks, bucketize: 50}
  - {name: wage_id, column: wage_per_hour, bucketize: 50}
  - {name: weeks_id, column: weeks_worked_in_year}
  - {name: employer_id, column: num_persons_worked_for_employer}
  - {name: age_linear, kind: dense, column: age, transform: [standardize]}
  - {name: weeks_linear, kind: dense, column: weeks_worked_in_year, transform: [standardize]}
  - {name: dividends_root, kind: dense, expr: "sqrt(dividends_from_stocks) / 50"}
  - {name: gains_root, kind: dense, expr: "sqrt(capital_gains) / 50"}
  - {name: yearly_pay, kind: dense, expr: "min(wage_per_hour, 4000) * weeks_worked_in_year / 52000"}

tables:
  default: {dim: 4, l2: 3e-4, optimizer: {adam: {lr: 0.005}}}
  education: {dim: 8}
  detailed_occupation_recode: {dim: 8}
  # These amounts are rare but informative: a higher learning rate and less l2.
  gains_id: {dim: 8, l2: 1e-5, optimizer: {adam: {lr: 0.02}}}
  losses_id: {dim: 8, l2: 1e-5, optimizer: {adam: {lr: 0.02}}}

tasks: {never_married: {weight: 0.3}}

model:
  type: share_bottom
  members: 4
  cross: {layers: 2, rank: 16}
  bottom: {layers: [64, 32], norm: layer, dropout: 0.1}
  towers: {layers: []}

train:
  batch_size: 1024
  epochs: 6
  optimizer: {adam: {lr: 0.01, weight_decay: 0.05}}
  schedule: {decay: {cosine: {floor: 0.02}}}
  eval_every: null
  early_stop: null

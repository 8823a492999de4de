# Click and conversion on AliExpress search logs (the files of one country), with the
# columns search_id, categorical_1..16, numerical_1..63, click, conversion. It works on the
# sample of 100 rows and on the full data set.
#
#   mtps train -c configs/aliexpress.yaml --set vars.dir=DIR
name: aliexpress
seed: 42
vars: {dir: samples/aliexpress-sample}

data:
  format: csv
  train: {files: ["${dir}/*_train.csv.zst"]}
  eval: {files: ["${dir}/*_test.csv.zst"]}
  group: search_id                # GAUC is computed within the results of one search

features:
  # search_id is not a feature: each value occurs in one search only.
  - {names: [categorical_1..16]}
  # The publishers scaled these to 0..1; many are skewed.
  - {names: [numerical_1..63], kind: dense, transform: [standardize]}

tables:
  default:
    dim: 8
    init: {normal: 0.01}
    optimizer: {adam: {lr: 0.001}}

tasks:
  click: {label: click}
  conversion: {label: conversion}   # defined on all rows, not only on clicked ones

model:
  type: mmoe
  # Includes sizes for other types: --set model.type=ple --run-dir runs/ple
  experts: {count: 8, own: 2, shared: 4, levels: 2, layers: [64]}
  gates: {layers: []}
  towers: {layers: [32]}
  bottom: {layers: [512]}

train:
  batch_size: 2048
  epochs: 1
  optimizer: {adam: {lr: 0.001}}

checkpoint: {every: [10 min], keep: 3}

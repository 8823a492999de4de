# A tiny model for `mtps data synth stream`. The fixed lanes give the same bits on any hosts.
version: 2
name: job
data: {train: log, cache: cache}
features: [{names: [user, item, device]}]
tables: {default: {dim: 4}}
tasks: {click: {label: click}}
model: {type: mmoe, experts: {count: 2, layers: [8]}, gates: {layers: []}, towers: {layers: []}}
train: {batch_size: 128, lanes: 4}
cluster: {threads: 1}

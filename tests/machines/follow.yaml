version: 2
include: job.yaml
data: {time: time, joins: [{files: categories.csv, key: category}]}
features: [{name: shelf}]
follow: {enabled: true, publish: versions, checkpoint_passes: 1}
guard: {models: warn}          # So few rows say little about a model, and the scenarios wait for versions.
checkpoint: {keep: 1000}       # The scenarios check all checkpoints and versions at their end.
publish: {keep: 1000}

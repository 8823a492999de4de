#!/usr/bin/env bash
# predict --vectors gives vectors whose dot product is the score, from a checkpoint and from a bundle.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/retrieval/retrieval_lib.sh"
oracle log 1 2000 >train.csv
oracle log 2 300 >asked.csv
cat >base.yaml <<'YAML'
version: 2
data: {train: train.csv, eval: asked.csv, user: user}
features: [{names: [user, item], key: uint64}]
tables: {default: {dim: 6, init: {normal: 0.1}, optimizer: {adam: {lr: 0.03}}}}
train: {batch_size: 100}
YAML
cat >retrieve.yaml <<'YAML'
include: base.yaml
tasks:
  like: {label: liked}
  next: {label: liked, retrieve: {item: item, negatives: 32, temperature: 0.2}}
model: {type: dnn, bottom: {layers: [8]}}
YAML
cat >match.yaml <<'YAML'
include: base.yaml
tasks: {next: {label: liked}}
model:
  blocks: [{name: score, match: {temperature: 0.5}, of: [user, item], for: tasks}]
  output: [score]
YAML
cat >agree.py <<'PY'
"""agree.py MODEL: the dot products of its vectors give its scores."""
import sys
import numpy as np

model = sys.argv[1]
scores = np.genfromtxt(f"{model}-scores.csv", delimiter=",", names=True)["next"]
user, item = (np.loadtxt(f"{model}-{side}.csv", delimiter=",", skiprows=1)[:, 1:] for side in ("user", "item"))
dots = np.sum(user * item, axis=1)
assert len(dots) == 300 and np.std(dots) > 0.1
if model == "retrieve":
    assert np.all(user[:, -1] == 1) and np.std(item[:, -1]) > 0
    np.testing.assert_allclose(dots, scores, atol=1e-5)
else:  # the logits differ from the cosines over the temperature by one bias
    assert np.ptp(np.log(scores / (1 - scores)) - dots / 0.5) < 1e-5
PY

for model in retrieve match; do
    expect_exit 0 "$model trains" "$MTPS" train -c $model.yaml --run-dir runs/$model -q
    expect_exit 0 "  and is exported" "$MTPS" export runs/$model -o $model -q
    expect_exit 0 "  and scores" "$MTPS" predict runs/$model -o $model-scores.csv -q
    for side in user item; do
        expect_exit 0 "  its checkpoint has $side vectors" "$MTPS" predict runs/$model --vectors $side --keep $side -o $model-$side.csv -q
        expect_exit 0 "  and so has its bundle" "$MTPS" predict $model asked.csv --vectors $side --keep $side -o bundle.csv -q
        same_bytes "  with the same bits" $model-$side.csv bundle.csv
    done
    expect_exit 0 "  their dot products give the scores" "$python" agree.py $model
done
same "only the retrieval task has columns, one more than dim" \
    item,next_0,next_1,next_2,next_3,next_4,next_5,next_6 "$(head -n 1 retrieve-item.csv)"
cut -d, -f1 retrieve-item.csv >items.csv
expect_exit 0 "a bundle needs only the item's columns" "$MTPS" predict retrieve items.csv --vectors item --keep item -o alone.csv -q
same_bytes "  for the same vectors" retrieve-item.csv alone.csv
finish

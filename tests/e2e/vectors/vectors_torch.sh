#!/usr/bin/env bash
# The manual's recipes take embeddings from PyTorch into a run, and back.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
python=$(python_with torch pandas pyarrow) || skip "no Python has PyTorch, pandas and pyarrow"
export MTPS_PYTHON=$python
rows 1 1000 | sed '1s/user,item/user_id,video_id/; s/,i\([0-9]\)/,10\1/' >train.csv
cat >m.yaml <<YAML
data: {train: train.csv}
features: [{names: [user_id, video_id]}]
tasks: {click: click}
model: dnn
hot_start: {freeze: [{names: ["table/*"]}]}
YAML
awk '/^```/ { file = $2 ~ /^file=.*_torch[.]py$/ ? substr($2, 6) : ""; next } file { print >file }' "$TOP/docs/train/hot-start.md"
mkdir vectors
expect_exit 0 "frozen embeddings come back with the same bits" "$python" -B -c '
import pathlib, shutil, subprocess, sys
import numpy, pandas, torch
rows = pandas.read_csv("train.csv")
ids = {name: rows[name].unique()[::-1] for name in ["user_id", "video_id"]}
def network(seed):
    torch.manual_seed(seed)
    return torch.nn.ModuleDict({name: torch.nn.Embedding(len(own), 12) for name, own in ids.items()})
model = network(1)
exec(pathlib.Path("from_torch.py").read_text())
subprocess.check_call([sys.argv[1], "train", "m.yaml", "--from", "vectors/"])
shutil.rmtree("vectors")
subprocess.check_call([sys.argv[1], "ckpt", "dump", "runs/m", "--with-ids", "-o", "vectors/"])
model = network(2)
exec(pathlib.Path("to_torch.py").read_text())
assert all(torch.equal(model[name].weight, network(1)[name].weight) for name in ids)' "$MTPS"
finish

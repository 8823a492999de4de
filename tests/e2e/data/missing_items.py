"""Padded lists with `missing` train and score as the same lists without padding and without the key.

usage: missing_items.py MTPS
"""

import csv
import json
import random
import re
import subprocess
import sys

import mtps_infer
import numpy as np
import pandas as pd

MTPS = sys.argv[1]
N_USERS, N_ROWS, LENGTH = 40, 200, 8
LISTS = ["seen", "authors", "ages", "tags"]


def mtps(*words):
    return subprocess.run([MTPS, *words], check=True, stdout=subprocess.PIPE, text=True).stdout


def draw_user(draw):
    n = draw.randint(1, LENGTH)
    return {
        "seen": [draw.randint(1, 30) for _ in range(n)],
        "authors": [draw.randint(1, 9) for _ in range(n)],
        "ages": [draw.randint(0, 50) for _ in range(n)],
        "tags": [f"{draw.randint(1, 9)}:{draw.randint(1, 4)}" for _ in range(n)],
    }


def pad(lists, draw):
    """Only `seen` tells which positions of `authors` and `ages` are padding."""
    padded = {name: list(items) for name, items in lists.items()}
    while len(padded["seen"]) < LENGTH:
        at = draw.randint(0, len(padded["seen"]))
        for name, filler in zip(LISTS, [0, 5, 7, "0:1"], strict=True):
            padded[name].insert(at, filler)
    return padded


def as_texts(rows):
    return [{name: ";".join(map(str, value)) if name in LISTS else value for name, value in row.items()} for row in rows]


def write_csv(path, rows, columns):
    with open(path, "w", newline="") as file:
        writer = csv.DictWriter(file, columns, extrasaction="ignore")
        writer.writeheader()
        writer.writerows(as_texts(rows))


def train(name, data, missing):
    cut = {"split": ";", "max_len": 4, "keep": "last"}
    config = {
        "version": 2,
        "name": name,
        "data": data,
        "features": [
            {"name": "item", "key": "hash"},
            {"name": "seen", "key": "hash", **cut, **missing},
            {"name": "authors", "key": "hash", **cut},
            {"name": "ages", "bucketize": 4, **cut},
            {"name": "tags", "key": "hash", "weight_split": ":", "pool": "mean", **cut, **missing},
        ],
        "tasks": {"click": {"label": "click"}},
        "model": {
            "blocks": [
                {"name": "history", "sequence": {}, "of": ["seen", "authors", "ages"]},
                {"name": "flat", "pool": {"by": "flatten"}, "of": "history"},
                {"name": "hidden", "mlp": {"layers": [8]}, "of": ["item", "tags", "flat"]},
            ],
            "towers": {"layers": []},
        },
        "train": {"batch_size": 20, "lanes": 1, "form": "gather", "optimizer": {"adam": {"lr": 0.005}}},
        "cluster": {"threads": 1},
    }
    with open(f"{name}.json", "w") as file:
        json.dump(config, file)
    mtps("train", "-q", "-c", f"{name}.json")
    return json.loads(mtps("ckpt", "digest", f"runs/{name}", "--json"))["digest"]


def predict(model, path):
    mtps("predict", "-q", model, path, "-o", "scores.csv")
    return pd.read_csv("scores.csv")["click"].to_numpy()


def expect_scores(got, want):
    np.testing.assert_allclose(got, want, rtol=0, atol=1e-6)


draw = random.Random(1)
users = [draw_user(draw) for _ in range(N_USERS)]
padded_users = [pad(lists, draw) for lists in users]
log = [{"user": draw.randrange(N_USERS), "item": draw.randint(1, 30), "click": draw.randint(0, 1)} for _ in range(N_ROWS)]
padded = [{**row, **padded_users[row["user"]]} for row in log]
columns = list(padded[0])

write_csv("bare.csv", [{**row, **users[row["user"]]} for row in log], columns)
write_csv("padded.csv", padded, columns)
pd.DataFrame(padded).to_json("padded.jsonl", orient="records", lines=True)
pd.DataFrame(padded).to_parquet("padded.parquet")
pd.DataFrame([{**row, "seen": [float(x) for x in row["seen"]]} for row in padded]).to_parquet("floats.parquet")
with open("padded.txt", "w") as file:
    file.writelines(" ".join(f"{name}:{value}" for name, value in row.items()) + "\n" for row in as_texts(padded))
sources = {
    "csv": {"train": "padded.csv"},
    "jsonl": {"train": "padded.jsonl"},
    "parquet": {"train": "padded.parquet"},
    "floats": {"train": "floats.parquet"},
    "slots": {"format": "slot", "train": "padded.txt"},
}
# A side table has all lists, only the first of the sequence, or only those that follow it.
for name, joined in {"joined": LISTS, "leader": ["seen"], "followers": ["authors", "ages"]}.items():
    write_csv(f"{name}-users.csv", [{"user": i, **lists} for i, lists in enumerate(padded_users)], ["user", *joined])
    write_csv(f"{name}.csv", padded, [column for column in columns if column not in joined])
    sources[name] = {"train": f"{name}.csv", "joins": [{"files": [f"{name}-users.csv"], "key": "user"}]}

digest = train("bare", {"train": "bare.csv"}, {})
want = predict("runs/bare", "bare.csv")
assert len(set(want)) > N_ROWS / 2
assert train("unnamed", {"train": "padded.csv"}, {}) != digest
for name, data in sources.items():
    assert train(name, data, {"missing": ["0"]}) == digest, name

mtps("export", "-q", "runs/csv", "-o", "bundle")
mtps("export", "-q", "runs/leader", "-o", "with-table", "--with-joins")
for model, path in [("runs/csv", "padded.csv"), ("bundle", "padded.parquet"), ("bundle", "bare.csv"), ("with-table", "leader.csv")]:
    expect_scores(predict(model, path), want)
model = mtps_infer.Model("bundle")
requests = [{name: row[name] for name in model.inputs} for row in padded]
for rows in (requests, as_texts(requests), pd.DataFrame(requests)):
    expect_scores([scores["click"] for scores in model.score(rows)], want)
# The candidates differ only in the first list, and the user has those that follow it.
user = {"item": 3, "authors": [1, 2, 3], "ages": [0, 20, 50], "tags": ["1:1"]}
candidates = [{"seen": seen} for seen in ([4, 5, 0], [0, 4, 5], [4, 0, 0])]
ranked = sorted(model.rank(user, candidates), key=lambda entry: entry["index"])
expect_scores([entry["scores"]["click"] for entry in ranked], [model.score([{**user, **c}])[0]["click"] for c in candidates])


def hot_warnings(run, *blocks):
    """The features that a hot start warns of, when it adds these blocks for a new task to the model of pooled.json."""
    words = ["train", "-q", "--from", "runs/pooled", "--run-dir", run, "--add-task", "other=item > 9"]
    words += ["--set", f"model.blocks={json.dumps([*blocks, HIDDEN])}", "--set", "tasks.other.tower.of=flat"]
    log = subprocess.run([MTPS, *words], check=True, capture_output=True, text=True).stderr
    return re.findall(r"feature/(\w+) is kept: it now loses the positions that seen skips", log)


# A new sequence takes positions from a list that an old task reads too.
HIDDEN = {"name": "hidden", "mlp": {"layers": [8]}, "of": ["item", "seen", "authors"]}
with open("csv.json") as file:
    pooled = json.load(file)
pooled |= {"name": "pooled", "features": pooled["features"][:3], "model": {"blocks": [HIDDEN], "towers": {"layers": [], "of": "hidden"}}}
for feature in pooled["features"][1:]:
    feature["pool"] = "mean"
with open("pooled.json", "w") as file:
    json.dump(pooled, file)
mtps("train", "-q", "-c", "pooled.json")
flat = {"name": "flat", "pool": {"by": "mean"}, "of": "history"}
assert hot_warnings("aligned", {"name": "history", "sequence": {}, "of": ["seen", "authors"]}, flat) == ["authors"]
assert hot_warnings("alone", {"name": "history", "sequence": {}, "of": ["authors"]}, flat) == []

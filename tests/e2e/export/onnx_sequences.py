"""onnx_sequences.py MODEL: trains a model over sequences, and compares ONNX Runtime with its bundle.

The histories are empty, short, full and too long. Half of the asked rows have ids that training never saw,
whose initial rows are as large as the learnt ones."""
import csv
import json
import os
import random
import re
import subprocess
import sys
from pathlib import Path

import mtps_infer
import numpy as np
import onnxruntime

TOLERANCE = 1e-5
MAX_LEN = 6
LENGTHS = [0, 1, 2, MAX_LEN - 1, MAX_LEN, MAX_LEN + 1, 70]


def listed(name, table="item", **keys):
    return {"name": name, "split": " ", "table": table, "max_len": MAX_LEN, "keep": "last", **keys}


def block(name, kind, of, **options):
    return {"name": name, kind: options, "of": of}


def ranker(lists, blocks, read, **model):
    hidden = block("hidden", "mlp", ["user", "item", *read], layers=[16], activation="tanh")
    return {"features": lists, "model": {"blocks": [*blocks, hidden], "towers": {"layers": []}, **model}}


def weighted(pool):
    return listed(pool, column="rated", weight_split=":", pool=pool)


def attended(name, **keys):
    """A list of any length."""
    pool = {"attention": {"target": "item", "layers": [12, 5], "activation": "tanh"}}
    return {"name": name, "split": " ", "table": "item", "pool": pool, **keys}


HISTORIES = [listed("seen"), listed("authors", "author", max_len=4)]
MODELS = {
    "din": ranker(HISTORIES, [
        block("history", "sequence", ["seen", "authors"]),
        block("interest", "attention", "history", target=["item", "author"], layers=[12, 5], activation="silu"),
    ], ["interest"]),
    "bst": ranker(HISTORIES, [
        block("history", "sequence", ["seen", "authors"], append=["item", "author"]),
        block("encoded", "self_attention", "history", heads=4, dropout=0.1, activation="gelu"),
        block("flat", "pool", "encoded", by="flatten"),
    ], ["flat"]),
    "sasrec": {
        "features": [listed("seen")],
        "tasks": {"next": {"label": "click", "retrieve": {"item": "item", "user_side": {"of": ["taste"]}}}},
        "model": {"blocks": [
            block("encoded", "self_attention", "seen", layers=2, heads=2, causal=True, norm="before"),
            block("taste", "pool", "encoded", by="last"),
        ]},
    },
    "pools": {
        **ranker([{"name": "seen", "split": " ", "table": "item"}, listed("authors", "author", keep="first")], [
            block("history", "sequence", "seen", max_len=MAX_LEN),
            block("backwards", "sequence", "seen", max_len=3, newest="first"),
            block("encoded", "self_attention", "history", causal=True, positions=False),
            block("recent", "sequence", ["encoded", "backwards"], max_len=4),
            block("matched", "attention", "recent", target="user", score="dot", heads=2),
            block("mean", "pool", "encoded", by="mean"),
            block("sum", "pool", "backwards", by="sum"),
            block("last", "pool", "authors", by="last"),
        ], ["matched", "mean", "sum", "last", "seen"]),
        "tables": {"default": {"dim": 8, "init": {"uniform": 0.3}}, "author": {"init": {"constant": 0.2}},
                   "user": {"dim": 5, "init": {"normal": 0.5}}},
    },
    "weights": {
        **ranker([weighted(pool) for pool in ("sum", "mean", "sqrtn")], [
            block("history", "sequence", ["sum", "mean", "sqrtn"], max_len=4),
            block("flat", "pool", "history", by="flatten"),
        ], ["flat", "mean"]),
        "tables": {"default": {"dim": 8, "init": {"normal": 0.3}, "dtype": "bf16"}},
    },
    "members": ranker([listed("seen")], [
        block("encoded", "self_attention", "seen"),
        block("interest", "attention", "encoded", target="item"),
    ], ["interest"], members=3),
    "pooled": ranker([attended("seen")], [], ["seen"]),
    "pooled_parts": ranker([attended("seen"), attended("rated", weight_split=":")], [
        block("crossed", "cross", ["author", "seen", "rated"], layers=1),
    ], ["crossed"], members=2),
}


def draw_row(dice, n_ids):
    seen = [dice.randrange(n_ids) for _ in range(dice.choice(LENGTHS))]
    item = dice.randrange(n_ids)
    return {
        "user": f"u{dice.randrange(n_ids)}",
        "item": f"i{item}",
        "author": f"a{item // 2}",
        "seen": " ".join(f"i{i}" for i in seen),
        "authors": " ".join(f"a{i // 2}" for i in seen),
        "rated": " ".join(f"i{i}:{dice.choice([-1, 0, 0.5, 2])}" for i in seen),
        "click": str(int(bool(seen) and seen[-1] % 2 == item % 2)),
    }


def write_rows(path, rows):
    with open(path, "w", newline="") as file:
        writer = csv.DictWriter(file, rows[0])
        writer.writeheader()
        writer.writerows(rows)


def mtps(*arguments):
    return subprocess.run([os.environ["MTPS"], *arguments, "-q"], check=True, stdout=subprocess.PIPE).stdout


def train(parts):
    config = {
        "version": 2,
        "data": {"train": "train.csv", "eval": "asked.csv"},
        "tables": {"default": {"dim": 8, "init": {"normal": 0.3}}},
        "tasks": {"click": {"label": "click"}},
        "train": {"batch_size": 50, "optimizer": {"adam": {"lr": 0.01}}},
        **parts,
        "features": [{"names": ["user", "item", "author"]}, *parts["features"]],
    }
    Path("model.yaml").write_text(json.dumps(config))
    mtps("train", "-c", "model.yaml", "--run-dir", "run")
    mtps("export", "run", "-o", "bundle")
    mtps("export", "run", "-o", "inside", "--to", "onnx", "--version", "1")
    mtps("export", "run", "-o", "beside", "--to", "onnx", "--version", "1", "--onnx-rows", "0")
    return config


def difference(folder, inputs, want):
    session = onnxruntime.InferenceSession(f"{folder}/1/model.onnx")
    got = session.run(None, {i.name: inputs[i.name] for i in session.get_inputs()})[0]
    assert got.shape == want.shape
    return np.max(np.abs(got - want) / np.maximum(1, np.abs(want)), initial=0)


def look_up(inputs):
    """The inputs of the graph whose tables are beside it, as its card describes them."""
    vectors, card = dict(inputs), Path("beside/1/MODEL_CARD.md").read_text()
    for name, table in re.findall(r"^\| (\S+) \| float .* from table (\S+);", card, re.M):
        files = re.search(rf"^\| {re.escape(table)} \| `(.*)` \| `(.*)` \|$", card, re.M)
        places = {key: i for i, key in enumerate(np.fromfile(f"beside/1/{files[1]}", np.int64))}
        rows = np.fromfile(f"beside/1/{files[2]}", np.float32).reshape(len(places), -1)
        vectors[name] = rows[[places[key] for key in inputs[name]]]
    return vectors


def main(name):
    os.mkdir(name)
    os.chdir(name)
    dice = random.Random(1)
    write_rows("train.csv", [draw_row(dice, 20) for _ in range(1000)])
    known, mixed = ([draw_row(dice, n_ids) for _ in range(150)] for n_ids in (20, 40))
    write_rows("asked.csv", known + mixed)
    config = train(MODELS[name])

    model, (task,) = mtps_infer.Model("bundle"), config["tasks"]

    def ask(rows):
        rows = [{column: row[column] for column in model.inputs} for row in rows]
        return model.onnx_inputs(rows), np.float32([scores[task] for scores in model.score(rows)])

    empty = [row for row in mixed if not row["seen"]]
    assert empty and np.std(ask(mixed)[1]) > 1000 * TOLERANCE
    differences = [difference("inside", *ask(rows)) for rows in (known, mixed, empty, mixed[:1], [])]
    inputs, want = ask(known)
    differences.append(difference("beside", look_up(inputs), want))
    print(name, *(f"{d:.1e}" for d in differences))
    assert np.max(differences) <= TOLERANCE

    report = json.loads(mtps("verify-export", "--ckpt", "run", "--bundle", "bundle", "--json"))
    assert report["onnx_rows"] == len(known + mixed), report


if __name__ == "__main__":
    main(sys.argv[1])

"""Trains a graph, edits it, and compares the scores right after the hot start with the old ones."""

import copy
import csv
import json
import math
import os
import random
import subprocess
import sys
from pathlib import Path

failures = []


def mtps(*args):
    done = subprocess.run([os.environ["MTPS"], *args], capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"mtps {' '.join(args)}: {done.stderr}")
    return done.stdout


def expect(holds, sentence):
    print("ok  " if holds else "FAIL", sentence, flush=True)
    if not holds:
        failures.append(sentence)


def write_rows(path, tabs):
    draw = random.Random(1)
    lines = ["user,item,age,tab,price,click,like"]
    for _ in range(512):
        user, item, tab = draw.randrange(20), draw.randrange(9), draw.choice(tabs)
        click = draw.random() < 0.1 + 0.2 * (user % 3) + 0.3 * (tab == "b")
        lines.append(f"{user},{item},{user % 4},{tab},{draw.random():.2f},{click:d},{item % 2}")
    Path(path).write_text("\n".join(lines) + "\n")


BASE = {
    "version": 1,
    "name": "blocks",
    "data": {"train": {"files": ["old.csv"]}, "cache": "cache"},
    "features": [{"name": "user"}, {"name": "item"}, {"name": "tab", "kind": "one_hot"}],
    "tables": {"default": {"dim": 4, "init": {"normal": 0.3}}},
    "tasks": {"click": {"label": "click"}, "like": {"label": "like"}},
    "train": {"batch_size": 64, "lanes": 1, "epochs": 1, "optimizer": {"adam": {"lr": 0.03}}},
    "model": {
        "blocks": [
            {"name": "x", "gate": {"by": ["tab"], "layers": [4]}, "of": "*"},
            {"name": "dcn", "cross": {"layers": 1}, "of": "x"},
            {"name": "normal", "norm": {"per": "field"}, "of": ["user", "item"]},
            {"name": "products", "pairs": ["normal"]},
            {"name": "members", "mlp": {"layers": [6]}, "of": ["dcn", "products"], "count": 2},
            {"name": "star", "chosen": {"by": "tab", "layers": [6]}, "of": "x"},
            {"name": "mixed", "mixture": {"experts": ["members", "star"]}, "of": "x", "for": "tasks"},
            {"name": "top", "mlp": {"layers": [5], "out": 1}, "of": ["mixed", "products"], "for": "tasks"},
        ],
        "output": ["top"],
    },
}


def block(config, name):
    return next(b for b in config["model"]["blocks"] if b["name"] == name)


def insert(config, before, *entries):
    blocks = config["model"]["blocks"]
    at = blocks.index(block(config, before))
    blocks[at:at] = entries


def scores(run):
    """Gives each task's logits less their first, since a run measures the factors on its odds anew."""
    mtps("predict", "--ckpt", run, "--data", "old.csv", "-o", f"{run}.csv", "-q")
    with open(f"{run}.csv") as file:
        logits = [[-math.log(1 / float(row[task]) - 1) for task in ("click", "like")] for row in csv.DictReader(file)]
    return [z - first for row in logits for z, first in zip(row, logits[0], strict=True)]


def train(run, config):
    Path(f"{run}.yaml").write_text(json.dumps(config))
    mtps("train", "-c", f"{run}.yaml", "--run-dir", run, "-q")
    return scores(run)


def edited(edit):
    """The edited configuration, whose learning rates are too small to move anything."""
    config = copy.deepcopy(BASE)
    config["hot_start"] = {"from": "base", "mode": "all", "new_task": {"open": 10**9}}
    config["train"]["optimizer"] = {"adam": {"lr": 1e-12}}
    config["tables"]["default"]["optimizer"] = {"adagrad": {"lr": 1e-12}}
    edit(config)
    return config


def distance(a, b):
    assert len(a) == len(b) > 0
    return max(abs(a[i] - b[i]) for i in range(len(a)))


def keeps_scores(edit):
    new = train(edit.__name__, edited(edit))
    moved = distance(new, OLD)
    expect(moved < 1e-5, f"{edit.__name__}: the scores stay ({moved:.1g})")
    targets = json.loads(Path(edit.__name__, "hot_start.json").read_text())["targets"]
    lost = [t["name"] for t in targets if t["action"] == "skipped" or t.get("state") == "fresh"]
    expect(not lost, f"{edit.__name__}: all is loaded with its state {lost}")


def plan(edit):
    Path("plan.yaml").write_text(json.dumps(edited(edit)))
    return json.loads(mtps("hotstart", "plan", "-c", "plan.yaml", "--json"))


def restarted_blocks(doc):
    return {t.get("block") for t in doc["targets"] if t["action"] == "initialised"}


def identity_blocks(c):
    insert(
        c,
        "mixed",
        {"name": "scaled", "gate": {"by": ["user"], "init": "identity"}, "of": "star"},
        {"name": "weighted", "senet": {"init": "identity"}, "of": "x"},
    )
    block(c, "mixed").update(mixture={"experts": ["scaled", "members"]}, of="weighted")
    insert(
        c,
        "top",
        {"name": "more", "mlp": {"layers": [3], "out": 6, "init": "zero"}, "of": "mixed", "for": "tasks"},
        {"name": "sum", "add": ["mixed", "more"], "for": "tasks"},
    )
    block(c, "top")["of"] = ["sum", "products"]


def inputs_and_task(c):
    insert(c, "top", {"name": "side", "mlp": {"layers": [6]}, "of": "item"})
    block(c, "top")["of"] = ["side", "products", "tab", "mixed"]
    c["tasks"]["cheap"] = {"label": "price < 0.5"}


def first_term(c):
    insert(c, "top", {"name": "extra", "mlp": {"out": 1, "init": "zero"}, "of": "user", "for": "tasks"})
    c["model"]["output"] = ["extra", "top"]


def new_features(c):
    c["features"] += [{"name": "age"}, {"name": "price", "kind": "dense"}]
    block(c, "normal")["of"] = ["age", "item", "user"]


def other_levels(c):
    c["data"]["train"]["files"] = ["new.csv"]
    c["hot_start"]["statistics"] = "fit"


def other_kind(c):
    del block(c, "star")["chosen"]
    block(c, "star")["mlp"] = {"layers": [6]}


def shared_alone(c):
    c["hot_start"]["mode"] = "sparse+shared"


def copied_gate(c):
    c["tasks"]["cheap"] = {"label": "price < 0.5"}
    c["hot_start"]["new_task"]["gate"] = "click"


def other_label(c):
    c["tasks"]["like"]["label"] = "1 - like"


write_rows("old.csv", "bbbbccd")
write_rows("new.csv", "aaaaaaddddccb")
OLD = train("base", BASE)
for case in (identity_blocks, inputs_and_task, first_term, new_features, other_levels):
    keeps_scores(case)


def follow(config, delivery):
    Path("logs").mkdir(exist_ok=True)
    write_rows(f"logs/{delivery}.csv", "bbbbccd"[: 8 - delivery] + "d")
    config["data"]["train"]["files"] = "logs"
    config["follow"] = {"complete": "rename", "poll": "50 ms", "stop_when_idle": 0}
    config["guard"] = {"passes": "off", "models": "off"}
    config.get("hot_start", {}).pop("from", None)
    Path("job.yaml").write_text(json.dumps(config))
    mtps("train", "-c", "job.yaml", "--follow", "--run-dir", "job", "-q")
    return scores("job")


before = follow(copy.deepcopy(BASE), 1)
after = follow(edited(identity_blocks), 2)
expect(distance(before, after) < 1e-5, "a following job takes new blocks and keeps its scores")
expect("more/click" in mtps("ckpt", "show", "job"), "and its checkpoint has them")
expect("more/click" in Path("job/model.json").read_text(), "and so has its report")

changed = plan(other_kind)
expect(restarted_blocks(changed) == {"star"}, "a block of another kind restarts")
expect("block/star" in [c["name"] for c in changed["changes"]], "and is named among the changes")
sources = {t["name"]: t.get("source") for t in plan(copied_gate)["targets"]}
expect(sources["mixed/cheap/layer0/b"] == "mixed/click/layer0/b", "a new task's mixture copies another's")
expect("x" not in restarted_blocks(plan(shared_alone)), "sparse+shared loads the shared blocks")
changed = plan(other_label)
fresh = {t["name"] for t in changed["targets"] if t["action"] == "initialised"}
expect(fresh == {"top/like/layer1/w", "top/like/layer1/b"}, f"another label restarts the output layer {fresh}")
sys.exit(1 if failures else 0)

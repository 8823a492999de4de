"""Adds a binary task, an amount and a funnel's step to a model, by --add-task, by YAML and by Python.

    added_tasks.py short|draft rows|lists [all]

No hot start may be refused, each new task must beat a constant, and the advice of each warning must remove it.
Without `all`, each task is added in one of the ways, which the four models vary.
"""

import csv
import json
import math
import os
import random
import re
import subprocess
import sys
import warnings
from pathlib import Path

import mtps

FORM, SHAPE = sys.argv[1:3]
HAS_LISTS = SHAPE == "lists"
# The new task, and further keys. The step comes between two old tasks.
ADDED = {"like": {}, "watch": {}, "cart": {"model.funnel": ["click", "cart", "buy"]}}
# A part of each known warning, and the keys that it advises.
ADVICE = {
    r"set (train\.early_stop\.task) to (\w+) and (\S+) to (\w+)$": lambda m: {m[1]: m[2], m[3]: m[4]},
    r"leave cart out of (model\.funnel)": lambda m: {m[1]: ["click", "buy"]},
}
# These warnings only say what has happened.


def write_logs():
    draw = random.Random(1).random  # its sequence is the same in every version of Python

    def normal():
        return math.sqrt(-2 * math.log(1 - draw())) * math.cos(2 * math.pi * draw())

    def happens(logit):
        return int(draw() < 1 / (1 + math.exp(-logit)))

    keen, appeal, loved, long, wanted = ([normal() for _ in range(60)] for _ in range(5))
    request = 0
    for name, lists in ("old", 600), ("new", 600), ("test", 300):
        lines = ["request_id," * HAS_LISTS + "user_id,item_id,click,buy" + ",like,watch,cart" * (name != "old")]
        for _ in range(lists):
            request += 1
            user = int(60 * draw())
            for _ in range(10):
                user, item = user if HAS_LISTS else int(60 * draw()), int(60 * draw())
                click = happens(0.5 * keen[user] + appeal[item])
                cart = click * happens(0.5 + 1.5 * wanted[item])
                line = f"q{request}," * HAS_LISTS + f"u{user},i{item},{click},{cart * happens(0.5)}"
                later = f",{happens(-1 + 1.5 * loved[item])},{math.exp(8 + long[item] + 0.3 * normal()):.0f},{cart}"
                lines.append(line + later * (name != "old"))
        Path(f"{name}.csv").write_text("\n".join(lines) + "\n")


def program(*words):
    """Returns the warnings of a command."""
    done = subprocess.run([os.environ["MTPS"], *words], capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"mtps {' '.join(words)}\n{done.stderr}")
    return re.findall(r"^(?:warning: |\S+ W \S+ \S+ +)(.*)", done.stderr, re.M)


def write_config():
    if FORM == "draft":
        program("init", "--quick", "--data=old.csv", "--eval=test.csv", "--label", "click", "buy", "-o", "old.yaml")
        return
    config = {"data": {"train": "old.csv", "eval": "test.csv"}, "features": ["user_id", "item_id"]}
    config["tasks"] = {"click": "click", "buy": "buy"}
    config["model"] = {"type": "esmm", "funnel": ["click", "buy"], "towers": {"layers": [16]}}
    config["train"] = {"epochs": 3}
    if HAS_LISTS:
        config["data"]["group"] = "request_id"
        config["tasks"] = {task: {"label": task, "weight": 0.02, "list_weight": 50} for task in config["tasks"]}
        config["calibration"] = {"min_rows": 200}
    config["data"]["valid"] = 0.1
    config["train"]["early_stop"] = {"patience": 2}
    Path("old.yaml").write_text(json.dumps(config))


def by_option(task, keys, run):
    sets = [f"--set={key}={json.dumps(value)}" for key, value in keys.items()]
    return program("train", "--from=old", f"--add-task={task}", "--data=new.csv", f"--run-dir={run}", *sets)


def by_yaml(task, keys, run):
    config = {"include": "old.yaml", "data": {"train": {"files": "new.csv"}}, "tasks": {task: {}}}
    config["hot_start"] = {"from": "old", "mode": "all"}
    if FORM == "draft" and HAS_LISTS:  # This draft has several epochs and no early stopping, so --add-task sets the key.
        config["tables"] = {"default": {"evict": {"each_epoch": True}}}
    for key, value in keys.items():
        *sections, last = key.split(".")
        place = config
        for section in sections:
            place = place.setdefault(section, {})
        place[last] = value
    if config["tasks"][task]:
        config["tasks"][task]["label"] = task
    else:
        config["tasks"][task] = task
    Path("new.yaml").write_text(json.dumps(config))
    return program("train", "new.yaml", f"--run-dir={run}")


def by_python(task, keys, run):
    with warnings.catch_warnings(record=True) as said:
        warnings.simplefilter("always")
        mtps.Run("old").add_task(task, "new.csv", set=keys, run_dir=run, progress=False)
    return [str(warning.message) for warning in said]


def column(path, name):
    return [float(row[name]) for row in csv.DictReader(Path(path).read_text().splitlines())]


def checked_scores(task, run):
    """Returns the task's scores of the test rows, which must beat the best constant for these rows."""
    program("predict", run, "test.csv", "-o", "scores.csv")
    labels, scores = column("test.csv", task), column("scores.csv", task)
    mean = sum(labels) / len(labels)
    error = sum((y - p) ** 2 for y, p in zip(labels, scores, strict=True)) / sum((y - mean) ** 2 for y in labels)
    print(f"{run}: the squared error is {error:.3f} of a constant's")
    assert error < 0.95, f"{run}: {task} does not beat a constant"
    return scores


def advised_keys(warnings):
    keys = {}
    for warning in warnings:
        advice = [keys_of(found) for pattern, keys_of in ADVICE.items() if (found := re.search(pattern, warning))]
        assert advice, f"the test cannot follow this warning: {warning}"
        keys.update(*advice)
    return keys


def add(task, way):
    run = f"{task}-{way.__name__}"
    advised = advised_keys(way(task, ADDED[task], run))
    if advised:
        left = advised_keys(way(task, {**ADDED[task], **advised}, f"{run}-advised"))
        assert not left, f"{run}: after {advised}, warnings still advise {left}"
        checked_scores(task, f"{run}-advised")
    return checked_scores(task, run)


write_logs()
write_config()
program("train", "old.yaml", "--run-dir=old", "--set=cluster.threads=1")
WAYS = by_option, by_yaml, by_python
# A draft without lists stops early, so it gets its amount by YAML.
FIRST = {"draft rows": 0, "draft lists": 1, "short rows": 2, "short lists": 0}[f"{FORM} {SHAPE}"]
for i, added in enumerate(ADDED):
    results = [add(added, way) for way in (WAYS if "all" in sys.argv[3:] else [WAYS[(FIRST + i) % 3]])]
    assert all(scores == results[0] for scores in results), f"the ways give {added} different scores"

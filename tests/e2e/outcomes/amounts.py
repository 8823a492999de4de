"""Trains a click and a like beside an amount with one loss, and compares the models with references.

    amounts.py LOSS

The references are the model without the amount, the model of the amount alone, and the amount in another unit.
The script knows nothing of the weights that mtps gives to the losses.
"""

import json
import math
import os
import random
import subprocess
import sys
from pathlib import Path

LOSS = sys.argv[1]
CONFIG = """version: 2
data: {train: train.csv, eval: test.csv, cache: cache}
features: [{names: [user, video]}]
tasks: {click: {label: click}, like: {label: like}}
model: {type: share_bottom, bottom: {layers: [32]}, towers: {layers: [16]}}
train: {batch_size: 64}
cluster: {threads: 1}
"""
# What an amount may cost the AUC of the other tasks, what they may cost its XAUC, and what its unit may change.
# In so short a run, any third task costs the rare like some AUC: a binary one costs it over 0.05.
MAY_COST, MAY_LOSE, UNIT_MAY_COST = 0.03, 0.03, 0.015
failures = []


def write_logs():
    draw = random.Random(1).random  # its sequence is the same in every version of Python

    def normal():
        return math.sqrt(-2 * math.log(1 - draw())) * math.cos(2 * math.pi * draw())

    def happens(logit):
        return int(draw() < 1 / (1 + math.exp(-logit)))

    keen, appeal, kind, loved, patient, gripping = ([normal() for _ in range(200)] for _ in range(6))
    for name, rows in ("train", 20000), ("next", 10000), ("test", 10000):
        lines = ["user,video,click,like,play,stay"]
        for _ in range(rows):
            user, video = int(200 * draw()), int(200 * draw())
            click = happens(-0.5 + keen[user] + appeal[video])
            like = happens(-3.5 + kind[user] + loved[video])
            interest = 0.6 * patient[user] + 0.6 * gripping[video]
            play = happens(1.5 + interest) * math.exp(9.5 + interest + 0.5 * normal())
            stay = happens(-3.5 + 1.5 * interest) * math.exp(9 + 0.5 * normal())
            lines.append(f"u{user},v{video},{click},{like},{play:.0f},{stay:.0f}")
        Path(f"{name}.csv").write_text("\n".join(lines) + "\n")


def train(*keys, run="run"):
    """Returns each task's AUC or XAUC."""
    command = [os.environ["MTPS"], "train", "m.yaml", "-q", "--json", "--fresh", "--run-dir", run]
    done = subprocess.run(command + [f"--set={key}" for key in keys], capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(done.stderr)
    return {task: metrics.get("auc") or metrics["xauc"] for task, metrics in json.loads(done.stdout)["eval"].items()}


def amount(column, unit=1, more=""):
    """The task of a column of milliseconds, in a unit of so many milliseconds."""
    duration = f", duration: '{60000 / unit}'" if LOSS == "completion" else ""
    return f"tasks.y={{label: {column} / {unit}, loss: {LOSS}{duration}{more}}}"


def compare(what, model, reference, allowed, tasks=("click", "like")):
    for task in tasks:
        line = f"{what}: {task} has {model[task]:.3f}, against {reference[task]:.3f}"
        print(line)
        if not model[task] >= reference[task] - allowed:
            failures.append(line)


write_logs()
Path("m.yaml").write_text(CONFIG)
without = train(run="base")

beside = train(amount("play"))
compare("a watch time", beside, without, MAY_COST)
alone = train(amount("play"), "tasks.click=null", "tasks.like=null")
compare("a watch time", beside, alone, MAY_LOSE, ["y"])
compare("a rare amount", train(amount("stay")), without, MAY_COST)
compare("a label that few rows have", train(amount("stay", more=", present: stay > 0")), without, MAY_COST)
compare("a weight that few rows have", train(amount("play", more=", row_weight: like + 0.001")), without, MAY_COST)
formula = ", loss_expression: 'pow(label - prediction, 2)'"
# Behind an exponential link, this loss gets steeper as the model learns. It may cost as much as a binary task.
compare("a written loss", train(amount("play", more=formula)), without, 0.05)

seconds = train(amount("play", 1000))
for unit, other in (1000, seconds), (30000, train(amount("play", 30000))):
    compare(f"a unit of {unit} ms", other, beside, UNIT_MAY_COST)
    compare(f"a unit of {unit} ms", other, beside, MAY_LOSE, ["y"])

for weight in 0.5, 0.01:
    lighter = train(amount("play", 1000, f", weight: {weight}"))
    compare(f"the weight {weight}", lighter, seconds, UNIT_MAY_COST)

for mode in "sparse", "all":
    hot = ["data.train=next.csv", f"hot_start={{from: base, mode: {mode}}}"]
    compare(f"added by a hot start of {mode}", train(*hot, amount("play")), train(*hot), MAY_COST)

sys.exit("\n".join(failures) or 0)

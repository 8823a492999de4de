"""Draws a job, and repeats all its steps in PyTorch. Half of the seeds go on with a hot start that adds a task.

The oracle takes these from a checkpoint of step 0: the first weights and optimiser states, and the scale of a regression.
The boosts of rare tasks and a regression's weight are the run's own. It compares the last weights, the scores and the logged losses.
"""

import copy
import json
import random
from pathlib import Path

import numpy as np
import pandas as pd
import torch
from oracle import draw_ranks, main, predict, same, train
from torch_job import Examples, draw_hot_start, draw_job, draw_log, tensor
from torch_model import members
from torch_training import Training, table_array

# mtps computes in float32, and the oracle in float64. A weight may be off by a share of its tensor's largest change,
# plus the rounding of its updates. Scores and losses have a relative and an absolute tolerance.
SHARE_OF_CHANGE, ROUNDING, SCORE_TOLERANCE = 2e-3, 3e-6, (1e-3, 1e-5)
TASK_WEIGHTS = ("task_boost/", "task_weight/", "weight_cap/")
LOWEST_WEIGHT = -100  # the bias of a closed gate would hide all other changes


def first_checkpoints(job, run):
    """Gives step 0, and a run that has learnt nothing, and so has the first embeddings of every id."""
    idle = copy.deepcopy(job)
    idle.pop("hot_start", None)
    idle["tables"]["user"] = {}
    for part in idle["train"], idle["tables"]["default"], idle["model"]["wide"]:
        part["optimizer"] = {"sgd": {"lr": 0}}
    return train(job, f"{run}-start", "--set", "train.max_steps=0"), train(idle, f"{run}-idle")


def compare_weights(run, checkpoint, training):
    for name, last in training.weights.items():
        first, table = training.versions[0][name], name.removeprefix("table/")
        stored = table_array(checkpoint, table, "weights") if table != name else tensor(checkpoint.tensors[name])
        got, want = (weights.clamp(min=LOWEST_WEIGHT) - first.clamp(min=LOWEST_WEIGHT)
                     for weights in (torch.where(stored.isnan(), first, stored), last))
        same(f"{run}: the change of {name}", got, want, absolute=SHARE_OF_CHANGE * want.abs().max().item() + ROUNDING)


def compare_run(run, training, ranks):
    checkpoint = train(training.job, run, ranks=ranks)
    training.state |= {name: value for name, value in checkpoint.state.items() if name.startswith(TASK_WEIGHTS)}
    training.run()
    compare_weights(run, checkpoint, training)
    lines = map(json.loads, Path(run, "metrics.jsonl").read_text().splitlines())
    (logged,) = (line["loss"] for line in lines if line["kind"] == "train")
    for task in training.tasks:
        same(f"{run}: the logged loss of {task}", logged[task], training.mean_loss(task), *SCORE_TOLERANCE)
    return checkpoint


def check_cold_start(job, log, ranks):
    examples = Examples(job, log, fitted=log)
    training = Training(job, examples, *first_checkpoints(job, "cold"))
    checkpoint, scores = compare_run("cold", training, ranks), predict("cold", "1.csv")
    logits = [member.logits() for member in members(job, training.weights, examples, slice(None))]
    for task in "click", "buy":
        same(f"the scores of {task}", scores[task], torch.stack([z[task].sigmoid() for z in logits]).mean(0), *SCORE_TOLERANCE)
    return checkpoint


def check_hot_start(job, days, old, added, ranks):
    files, loads_network = job["data"]["train"]["files"], job["hot_start"]["mode"] != "sparse"
    log = pd.concat([days[file] for file in files], ignore_index=True)
    examples = Examples(job, log, fitted=days["1.csv"] if loads_network else log)
    for task in job["tasks"].keys() - {added}:  # beside an added task, each keeps at least its source's mean weight
        examples.mean_weight[task] = max(examples.mean_weight[task], Examples(job, days["1.csv"], log).mean_weight[task])
    if "1.csv" in files:
        examples.skip_learnt(job["tasks"].keys() - {added}, len(days["1.csv"]))
    start, untrained = first_checkpoints(job, "hot")
    tensors = [name for name in old.tensors if loads_network or "interactions" in name]
    for name in tensors:
        if old.tensors[name].shape == start.tensors[name].shape:
            same(f"the loaded {name}", start.tensors[name], old.tensors[name])
    loaded = tensors + [f"table/{table}" for table in old.tables]
    compare_run("hot", Training(job, examples, start, untrained, loaded, added), ranks)


def check(seed):
    dice, rng = random.Random(seed), np.random.default_rng(seed)
    job, added, ranks = draw_job(dice), dice.choice([None, None, "like", "watch"]), draw_ranks(dice)
    days = {f"{day}.csv": draw_log(rng, day) for day in (1, 2)}
    for file, log in days.items():
        log.to_csv(file, index=False)
    old_tasks = {name: keys for name, keys in job["tasks"].items() if name != added}
    old = check_cold_start(job | {"tasks": old_tasks}, days["1.csv"], ranks)
    drawn = [job["model"]["type"]] + ["several ranks"] * (ranks > 1)
    if added:
        job["hot_start"] = draw_hot_start(dice)
        backfills = job["hot_start"]["mode"] == "all" and dice.random() < 0.4
        job["data"]["train"] = {"files": list(days) if backfills else ["2.csv"]}
        check_hot_start(job, days, old, added, ranks)
        drawn += [f"hot start of {job['hot_start']['mode']}"] + ["backfill"] * backfills
    return drawn


if __name__ == "__main__":
    torch.set_default_dtype(torch.float64)
    main(check, ["a loss is a mean over all examples", "tables are clipped", "biases decay",
                 "an added tensor counts its own updates"], __doc__)

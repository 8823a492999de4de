"""Draws the log and the configuration of steps.py, and turns the log into tensors."""

import numpy as np
import pandas as pd
import torch
from oracle import maybe

N_IDS = 40  # ids are their own keys, so a table is a matrix of this many rows
TABLE_OF = {"item": "item", "seen": "item", "tags": "tags", "user": "user"}
TYPES = ["lr", "fm", "dnn", "wide_deep", "deepfm", "share_bottom", "omoe", "mmoe", "cgc", "ple", "esmm", "aitm"]
LOSS_KEYS = {"mse": {}, "log_mse": {}, "weighted_logistic": {}, "huber": {"huber_delta": 3},
             "tweedie": {"tweedie_power": 1.3}, "completion": {"duration": "length"}}
FOCAL_LOSS = "-if(label, pow(1 - prediction, 2) * log(prediction), pow(prediction, 2) * log(1 - prediction))"


def draw_log(rng, day):
    """Day 2 has new users."""
    n = rng.choice([96, 110, 150])
    log = pd.DataFrame({
        "time": 1700006400 + 86400 * day + 60 * np.arange(n), "list": 1000 * day + np.cumsum(rng.random(n) < 0.2),
        "user": rng.integers(0, 20 + 10 * day, n), "item": rng.integers(0, 20, n), "price": rng.normal(3, 2, n).round(2),
        "length": rng.choice([10, 30], n), "w": rng.choice([0, 0.5, 1, 1, 3], n),
        "seen": [" ".join(map(str, rng.integers(0, 25, size))) for size in rng.integers(0, 5, n)],
        "tags": [" ".join(f"{tag}:{rng.choice([0.5, 1, 2])}" for tag in rng.integers(0, 9, size)) for size in rng.integers(0, 4, n)]})
    for name, rate in {"click": 0.5, "buy": 0.4, "like": 0.06}.items():
        log[name] = pd.Series(rng.random(n) < rate, dtype=float).mask(rng.random(n) < rng.choice([0, 0.3]))
    # Each day has the same share of these labels. A lower share than the source's would give the run of step 0 another
    # weight of the task, and so other optimiser states, than the real hot start.
    log["watch"] = pd.Series(rng.exponential(8, n).round(1) * (rng.random(n) < 0.8)).mask(rng.random(n).argsort() < n // 2)
    log.loc[n // 2, ["click", "buy", "like", "w"]] = 1  # every task has a positive
    return log


def draw_optimizer(dice, for_network=False):
    """The denominators start well above 0. Otherwise the rounding error of a tiny gradient would become a whole step."""
    kind = dice.choice(["sgd", "adagrad", "adam", "ftrl"] + (["adam"] * 3 if for_network else ["rowwise_adagrad", "adagrad"]))
    keys = {"lr": 0.03}
    if kind == "adam":
        keys = {"lr": dice.choice([0.001, 0.01]), "eps": 1e-5, "beta1": dice.choice([0.9, 0.5]), "beta2": dice.choice([0.999, 0.9])}
    elif kind == "ftrl":
        keys |= {"beta": 0.05, "l1": dice.choice([0, 0.001]), "l2": dice.choice([0, 0.1])}
    elif kind != "sgd":
        keys["initial_accumulator"] = 0.001
    if for_network and kind != "ftrl":
        keys |= maybe(dice, 0.5, weight_decay=0.3)
    return {kind: keys}


def draw_model(dice, activation):
    kind, mlp = dice.choice(TYPES), {"activation": activation, "norm": dice.choice(["none", "none", "layer"])}
    model = {"type": kind, "bottom": mlp | {"layers": [7]}, "towers": mlp | {"layers": [6]},
             "experts": mlp | {"layers": [6], "count": 2, "own": 1, "shared": 1, "levels": 2},
             "wide": {"optimizer": draw_optimizer(dice)}, "members": dice.choice([1, 1, 1, 2]),
             "balance": dice.choice(["fixed"] * 4 + ["uncertainty", {"dwa": {"window": 2, "temperature": 2}}])}
    model |= maybe(dice, 1 if kind in ("esmm", "aitm") else 0.2, funnel=["click", "buy"])
    if kind == "aitm":
        model["aitm"] = {"constraint": 0.6}
    if kind not in ("lr", "fm"):
        model |= maybe(dice, 0.2, cross={"layers": 1, "rank": 3})
    if kind not in ("lr", "fm", "wide_deep", "deepfm"):
        model |= maybe(dice, 0.25, interactions=["user", "item", "tags"])
    return model


def draw_tasks(dice, model):
    tasks = {name: {"label": name} | maybe(dice, 0.15, list_weight=2) | maybe(dice, 0.1, loss_expression=FOCAL_LOSS)
             for name in ("click", "buy", "like")}
    loss = dice.choice(list(LOSS_KEYS))
    tasks["watch"] = {"label": "watch", "loss": loss} | LOSS_KEYS[loss]
    for task in tasks.values():
        task.update(maybe(dice, 0.35, row_weight="w") | maybe(dice, 0.25, weight=dice.choice([0.5, 2])))
        if model["type"] != "lr":
            task.update(maybe(dice, 0.1, own_dim=dice.choice([1, 3])))
    if model["balance"] == "uncertainty":
        tasks["watch"] = {"label": "watch", "loss": "log_mse", "standardize": False}
    return tasks


def draw_training(dice):
    decay = dice.choice(["none", {"cosine": {"floor": 0.1}}, {"step": {"every": 3, "factor": 0.5}}])
    keys = {"batch_size": dice.choice([32, 48]), "lanes": dice.choice([1, 2, 4]), "epochs": dice.choice([1, 2]),
            "optimizer": draw_optimizer(dice, for_network=True), "form": dice.choice(["auto", "gather", "project"]),
            "schedule": {"warmup_steps": dice.choice([0, 0, 2]), "decay": decay}}
    keys |= maybe(dice, 0.4, clip_norm=dice.choice([0.1, 1]))
    return keys | maybe(dice, 0.2, staleness=dice.choice([1, 2]), network_staleness=dice.choice([0, 1]), fresh_steps=1)


def draw_job(dice):
    activation, pools = dice.choice(["relu", "silu", "tanh", "gelu"]), ["sum", "mean", "sqrtn"]
    attention = {"attention": {"target": "item", "layers": [4], "activation": activation}}
    ids = [{"name": "user"}, {"name": "item"}, {"name": "tags", "split": " ", "weight_split": ":", "pool": dice.choice(pools)},
           {"name": "seen", "split": " ", "table": "item", "pool": dice.choice([*pools, attention])}]
    table = {"dim": dice.choice([3, 8]), "init": {"normal": 0.2}, "optimizer": draw_optimizer(dice)} | maybe(dice, 0.3, l2=0.01)
    data = {"train": "1.csv", "time": "time", "shuffle": False, "group": "list"}
    model = draw_model(dice, activation)
    return {"version": 2, "data": data | maybe(dice, 0.2, negatives={"sampled": 0.5, "tasks": ["click"]}),
            "features": [keys | {"key": "uint64"} for keys in ids] + [{"name": "price", "kind": "dense", "transform": ["standardize"]}],
            "tables": {"default": table, "user": maybe(dice, 0.2, admit={"min_count": 3})},
            "model": model, "tasks": draw_tasks(dice, model), "train": draw_training(dice),
            "log": {"every": "1000 steps"}, "cluster": {"threads": dice.choice([1, 1, 2])}}


def draw_hot_start(dice):
    phases = {"only_new": dice.choice([0, 0, 2]), "ramp": dice.choice([0, 0, 3]), "open": 3}
    keys = {"from": "cold", "mode": dice.choice(["all", "all", "sparse", "sparse+shared"]), "new_task": phases}
    return keys | maybe(dice, 0.3, lr_scale={"table/*": 0.5})


def tensor(values):
    return torch.tensor(np.array(values, float))


def pooling_matrix(cells, pool):
    """The weight of each id in each example."""
    matrix = np.zeros((len(cells), N_IDS))
    for row, cell in zip(matrix, cells, strict=True):
        items = [item.partition(":") for item in str(cell).split()]
        weights = np.array([float(weight or 1) for _, _, weight in items])
        divisor = weights.sum() if pool == "mean" else np.linalg.norm(weights) if pool == "sqrtn" else 1
        np.add.at(row, [int(key) for key, _, _ in items], weights / divisor)
    return tensor(matrix)


class Examples:
    """A log as tensors. A missing label has the weight 0. Prices are standardised by those of the log `fitted`."""

    def __init__(self, job, log, fitted):
        self.n, self.lists, self.length = len(log), tensor(log["list"]), tensor(log.length)
        self.price = tensor((log.price - fitted.price.mean()) / fitted.price.std(ddof=0))[:, None]
        self.ids = {f["name"]: pooling_matrix(log[f["name"]], f.get("pool")) for f in job["features"] if f["name"] in TABLE_OF}
        self.negative_weight = 1 / job["data"].get("negatives", {"sampled": 1})["sampled"]
        self.labels, self.weights, self.mean_weight = {}, {}, {}
        for name, task in job["tasks"].items():
            label = log.buy * log.click if name == "buy" and "funnel" in job["model"] else log[name]
            weight = label.notna() * (log.w if "row_weight" in task else 1) * np.where(log.click > 0, 1, self.negative_weight)
            self.labels[name], self.weights[name], self.mean_weight[name] = tensor(label.fillna(0)), tensor(weight), weight.mean()

    def skip_learnt(self, tasks, n_rows):
        """The first rows train only the other tasks. They still count in the mean weights."""
        for name in tasks:
            self.weights[name][:n_rows] = 0

"""Gets the parameters, scores and gradients of a model from the program, by its public commands alone.

A few large steps move every parameter away from its first value. One more step of plain SGD on all rows
then shows the gradient as the difference of two bundles, which are read here without mtps.
"""

import copy
import csv
import json
import os
import struct
import subprocess

import numpy as np

RATE = 64.0  # of the last step: large, so that rounding the parameters hides little of the gradient
TYPES = {"f32": "<f4", "f64": "<f8", "u64": "<u8", "i64": "<i8", "u32": "<u4", "f16": "<f2", "u8": "u1", "i8": "i1"}


class Failed(Exception):
    """A command has failed."""


def mtps(folder, *words, may_refuse=None):
    """Gives the output, or None if the error has the text `may_refuse`."""
    done = subprocess.run([os.environ["MTPS"], *map(str, words)], cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode == 0:
        return done.stdout
    if done.returncode == 64 and may_refuse and may_refuse in done.stderr:
        return None
    raise Failed(f"mtps {' '.join(map(str, words))} exits with {done.returncode}: {done.stderr.strip()[-600:]}")


def sections_of(bundle):
    (path,) = bundle.glob("*/model.mtps")
    data = path.read_bytes()
    (size,) = struct.unpack_from("<Q", data, 16)
    sections, at = {}, 64 + size
    for name, kind, rows, cols, _ in json.loads(data[64:at])["sections"]:
        at = (at + 63) // 64 * 64
        values = np.frombuffer(data, TYPES[kind], rows * max(cols, 1), at)
        sections[name] = values.reshape(rows, cols) if cols else values
        at += values.nbytes
    return sections


def parameters_of(sections):
    """Dense tensors by their names, and `table/NAME` with a row for each id from 0 on."""
    found = {}
    for name, values in sections.items():
        if name.startswith("tensor/"):
            found[name.removeprefix("tensor/")] = values.astype(np.float64)
        elif name.startswith("table/") and name.endswith("/rows") and len(values):
            table = name.removesuffix("/rows")
            ids = sections[f"{table}/keys"].astype(np.int64)
            found[table] = np.zeros((ids.max() + 1, values.shape[1]))
            found[table][ids] = values
    return found


def train(folder, name, config):
    (folder / f"{name}.yaml").write_text(json.dumps(config))
    mtps(folder, "train", "-c", f"{name}.yaml", "--run-dir", name, "-q")


def with_training(config, n_rows, steps, optimizer):
    config = copy.deepcopy(config)
    config.setdefault("train", {}).update(batch_size=n_rows, epochs=steps, optimizer=optimizer, clip_norm=0)
    config["train"]["schedule"] = {"warmup_steps": 0, "decay": "none"}
    config.setdefault("tables", {}).setdefault("default", {})["optimizer"] = optimizer
    return config


class Probe:
    """The configuration's ids must be small numbers with `key: uint64`, and data.train must be rows.csv.

    parameters  by name, as parameters_of() gives them
    gradients   of the sum over the tasks of the mean loss
    scores      by task, without their factors
    sections    of the bundle `first-bundle`, which is exported from the run `first` of first.yaml
    """

    def __init__(self, folder, config, n_rows):
        train(folder, "first", with_training(config, n_rows, 3, {"adam": {"lr": 0.03}}))
        last = with_training(config, n_rows, 1, {"sgd": {"lr": RATE}})
        train(folder, "last", {**last, "hot_start": {"from": "first", "mode": "all", "relearn": True, "state": {"sparse": "reset", "dense": "reset"}}})
        for run in ("first", "last"):
            mtps(folder, "export", run, "-o", f"{run}-bundle", "-q")
        self.sections = sections_of(folder / "first-bundle")
        self.parameters = parameters_of(self.sections)
        after = parameters_of(sections_of(folder / "last-bundle"))
        self.gradients = {name: (values - after[name]) / RATE for name, values in self.parameters.items()}
        rows = list(csv.DictReader(mtps(folder, "predict", "first-bundle", "rows.csv", "-q").splitlines()))
        self.scores = {}
        for task in config["tasks"]:
            scores, factor = np.array([float(row[task]) for row in rows]), self.sections.get(f"state/factor/{task}", 1)
            self.scores[task] = scores / (scores + factor * (1 - scores))

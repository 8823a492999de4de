#!/usr/bin/env python3
"""Compares `mtps weights` on KuaiRand-Pure with an exhaustive grid that numpy computes.

    tests/bench/weights.py [SEEDS]     (default: 3; about half a minute of processor time each)

For each seed it trains configs/kuairand-ranking.yaml, and asks for the highest like GAUC with
a click GAUC at most 0.005 below that of ranking by click. All figures are changes on the
evaluation days, with standard errors from resampling users. The grid chooses once on the
validation days, and once with hindsight on the evaluation days themselves.

It fails if a constraint is missed by more than its standard error, or if a goal is more than
its standard error below the grid's choice on the validation days. MTPS names the program.
"""

import csv
import itertools
import json
import os
import subprocess
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

import numpy as np

TOP = Path(__file__).resolve().parents[2]
MTPS = Path(os.environ.get("MTPS", TOP / "build/release/bin/mtps")).resolve()
LOG = "datasets/kuairand-pure/log_standard_20220425_to_0505.csv.zst"
BOUND = -0.005
GRID = list(itertools.product(np.linspace(0, 32, 129), np.linspace(0, 2, 81)))  # the default ranges
RESAMPLES = 1000


def mtps(*words: str) -> str:
    return subprocess.run([MTPS, *words, "-q"], cwd=TOP, check=True, stdout=subprocess.PIPE, text=True).stdout


class Pairs:
    """Every (positive, negative) pair of one user's rows, for one label."""

    def __init__(self, rows: list[dict[str, str]], label: str) -> None:
        users: dict[str, tuple[list[int], list[int]]] = defaultdict(lambda: ([], []))
        for i, row in enumerate(rows):
            users[row["user_id"]][int(row[label])].append(i)
        mixed = [(no, yes) for no, yes in users.values() if no and yes]
        self.user, self.positive, self.negative = np.array(
            [(user, i, j) for user, (no, yes) in enumerate(mixed) for i in yes for j in no]
        ).T
        self.count = np.bincount(self.user)
        self.weight = np.array([len(no) + len(yes) for no, yes in mixed])
        self.share = (self.weight / self.count / self.weight.sum())[self.user]  # of each pair in the GAUC

    def gauc(self, score: np.ndarray) -> float:
        return float(self.share @ np.sign(score[self.positive] - score[self.negative]) + 1) / 2

    def aucs(self, score: np.ndarray) -> np.ndarray:
        return np.bincount(self.user, (np.sign(score[self.positive] - score[self.negative]) + 1) / 2) / self.count


class Days:
    def __init__(self, rows: list[dict[str, str]], first: int, last: int) -> None:
        rows = [row for row in rows if first <= int(row["date"]) <= last]
        self.p = {task: np.array([row[task] for row in rows], np.float32).astype(float) for task in ("click", "like", "finish")}
        self.pairs = {task: Pairs(rows, f"is_{task}") for task in ("click", "like")}
        self.powers: dict[float, np.ndarray] = {}
        self.baseline = {task: pairs.aucs(self.p["click"]) for task, pairs in self.pairs.items()}

    def score(self, a: float, b: float) -> np.ndarray:
        if b not in self.powers:
            self.powers[b] = self.p["finish"] ** b
        return (self.p["click"] * (1 + a * self.p["like"]) * self.powers[b]).astype(np.float32)

    def differences(self, a: float, b: float) -> dict[str, np.ndarray]:
        return {task: pairs.aucs(self.score(a, b)) - self.baseline[task] for task, pairs in self.pairs.items()}

    def changes(self, a: float, b: float) -> dict[str, float]:
        return {task: np.average(d, weights=self.pairs[task].weight) for task, d in self.differences(a, b).items()}

    def errors(self, a: float, b: float) -> dict[str, float]:
        rng, errors = np.random.default_rng(0), {}
        for task, d in self.differences(a, b).items():
            draws = rng.integers(len(d), size=(RESAMPLES, len(d)))
            errors[task] = np.average(d[draws], weights=self.pairs[task].weight[draws], axis=1).std()
        return errors

    def best_of_grid(self) -> tuple[float, float]:
        """Goes down the grid by like GAUC, to the first point that meets the constraint."""
        least = self.pairs["click"].gauc(self.p["click"]) + BOUND
        by_like = sorted(GRID, key=lambda point: -self.pairs["like"].gauc(self.score(*point)))
        return next(point for point in by_like if self.pairs["click"].gauc(self.score(*point)) >= least)


def try_seed(seed: int, work: str) -> bool:
    run, scores = f"{work}/{seed}", f"{work}/scores.csv"
    mtps("train", "-c", "configs/kuairand-ranking.yaml", f"--seed={seed}", f"--run-dir={run}", f"--set=data.cache={work}/cache")
    result = json.loads(mtps("weights", run, "--baseline=click", "--maximize=like", f"--require=click>={BOUND}", "--json"))
    mtps("predict", f"--ckpt={run}", f"--data={LOG}", "--keep=user_id,date,is_click,is_like", "-o", scores)
    with open(scores) as file:
        rows = list(csv.DictReader(file))
    valid, later = Days(rows, 20220502, 20220503), Days(rows, 20220504, 20220505)
    chosen, grid = (result["params"]["a"], result["params"]["b"]), valid.best_of_grid()
    for name, point in (("mtps weights", chosen), ("grid", grid), ("grid with hindsight", later.best_of_grid())):
        changes, errors = later.changes(*point), later.errors(*point)
        figures = "".join(f"  {task} {changes[task]:+.4f} ± {errors[task]:.4f}" for task in ("like", "click"))
        print(f"seed {seed}  {name:20} a {point[0]:<6.4g} b {point[1]:<8.4g}{figures}", flush=True)
    changes, errors = later.changes(*chosen), later.errors(*chosen)
    for task in ("like", "click"):
        said = result["eval"][f"{task}.gauc"]
        assert abs(said["change"] - changes[task]) < 1e-5 and abs(said["error"] - errors[task]) <= 0.1 * errors[task], said
    return changes["click"] >= BOUND - errors["click"] and changes["like"] >= later.changes(*grid)["like"] - errors["like"]


def main() -> None:
    with tempfile.TemporaryDirectory(prefix="mtps-weights-") as work:
        met = [try_seed(seed, work) for seed in range(1, 1 + int(sys.argv[1] if sys.argv[1:] else 3))]
    print(f"the constraint and the goal are both met with {sum(met)} of {len(met)} seeds")
    sys.exit(not all(met))


if __name__ == "__main__":
    main()

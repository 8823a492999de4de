#!/usr/bin/env python3
"""Compares each task of a short file with a model of that task alone.

    tests/bench/task_alone.py DATA [LOG...] [--parts together added amount] [--epochs N] [--other PROGRAM]

The default MMoE trains on the first 80 % of a log (tests/bench/task_logs.py), and is tested on the rest.

    together   all tasks in one model, against each task alone
    added      a hot start adds the last task on the last 25 % of the log before the test, against that task alone on those rows
    amount     the same for a numeric label, in the logs that have one; it is judged by its XAUC and its mean absolute error

The error of a difference counts the seeds and the test rows. --other adds the differences from another program, such as
the last release. MTPS names the program. The script needs pandas and pyarrow.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd
from task_logs import LOGS, Log

CUTS = {"old": (0, 55), "new": (55, 80), "test": (80, 100)}  # in per cent of the rows
PARTS = ["together", "added", "amount"]
Scores = list[pd.DataFrame]  # of the test rows, for each seed


@dataclass
class Trainer:
    program: str
    folder: Path
    log: Log
    args: argparse.Namespace

    def mtps(self, *words: str) -> None:
        done = subprocess.run([self.program, *words], cwd=self.folder, capture_output=True, text=True, check=False)
        if done.returncode:
            sys.exit(done.stderr)

    def scores(self, tasks: list[str], files: list[str], name: str = "run", mode: str = "") -> Scores:
        scores = []
        for seed in self.args.seeds:
            config = {"data": {"train": files}, "features": self.log.features, "tasks": tasks, "model": "mmoe"}
            config |= {"seed": seed, "train": {"epochs": self.args.epochs}, "cluster": {"threads": 1}}
            if mode:
                config["hot_start"] = {"from": f"base{seed}", "mode": mode}
            (self.folder / "m.yaml").write_text(json.dumps(config))
            self.mtps("train", "m.yaml", "-q", "--fresh", f"--run-dir={name}{seed}")
            self.mtps("predict", f"{name}{seed}", "test.csv", "-o", "scores.csv")
            scores.append(pd.read_csv(self.folder / "scores.csv"))
        return scores

    def tasks(self, part: str) -> list[str]:
        return [*self.log.tasks, self.log.amount] if part == "amount" else self.log.tasks

    def models(self, part: str) -> dict[str, Scores]:
        if part == "together":
            return {part: self.scores(self.log.tasks, ["old.csv", "new.csv"])}
        tasks = self.tasks(part)
        self.scores(tasks[:-1], ["old.csv"], "base")
        return {mode: self.scores(tasks, ["new.csv"], mode=mode) for mode in ("sparse", "all")}

    def alone(self, part: str) -> dict[str, Scores]:
        if part == "together":
            return {task: self.scores([task], ["old.csv", "new.csv"]) for task in self.log.tasks}
        return {task: self.scores([task], ["new.csv"]) for task in self.tasks(part)[-1:]}


class Quality:
    def __init__(self, test: pd.DataFrame, task: str, scores: Scores) -> None:
        y = test[task] > 0
        p = pd.concat([seed[task] for seed in scores], axis=1, ignore_index=True)
        self.logloss = float(-np.log(p.where(y, 1 - p, axis=0).clip(lower=1e-9)).to_numpy().mean())
        self.pcoc = float(p.to_numpy().mean() / y.mean())
        below = p.rank() - p.groupby(y).rank()  # rows of the other class
        wins = (below / (~y).sum()).where(y, 1 - below / y.sum(), axis=0)
        self.aucs = wins[y].mean()
        parts = (wins.mean(axis=1) - self.aucs.mean()) / np.where(y, y.sum(), (~y).sum())
        self.parts = parts.groupby(test.iloc[:, 0]).sum()  # of the sampling error (DeLong), by the first feature

    def minus(self, other: Quality) -> str:
        return difference(self.aucs - other.aucs, self.parts - other.parts)


class AmountQuality:
    """The XAUC, from the same random pairs of rows for every model, and the mean absolute error."""

    PARTNERS = 200  # of each row

    def __init__(self, test: pd.DataFrame, task: str, scores: Scores) -> None:
        y, p = test[task].to_numpy()[:, None], np.column_stack([seed[task] for seed in scores])
        wins, pairs, random = np.zeros(p.shape), np.zeros(y.shape), np.random.default_rng(1)
        for _ in range(self.PARTNERS):
            partner = random.permutation(len(y))
            order = np.sign(y - y[partner])
            wins += (np.abs(order) + order * np.sign(p - p[partner])) / 2
            pairs += np.abs(order)
        self.xaucs = pd.Series(wins.sum(axis=0) / pairs.sum())
        self.maes = pd.Series(np.abs(p - y).mean(axis=0))
        # Each row's part of the sampling errors, by the first feature. A row is in its own pairs and in its partners'.
        of_xauc = 2 * (wins.mean(axis=1) - self.xaucs.mean() * pairs[:, 0]) / pairs.sum()
        of_mae = (np.abs(p - y).mean(axis=1) - self.maes.mean()) / len(y)
        self.parts = pd.DataFrame({"xauc": of_xauc, "mae": of_mae}).groupby(test.iloc[:, 0]).sum()

    def minus(self, other: AmountQuality) -> str:
        parts, unit = self.parts - other.parts, other.maes.mean()
        mae = difference((self.maes - other.maes) / unit, parts.mae / unit)
        return f"xauc {difference(self.xaucs - other.xaucs, parts.xauc)}, relative mae {mae}"


def standard_error(of_seeds: pd.Series, of_samples: pd.Series) -> float:
    return float(np.hypot(np.nan_to_num(of_seeds.sem()), np.linalg.norm(of_samples)))


def difference(of_seeds: pd.Series, of_samples: pd.Series) -> str:
    return f"{of_seeds.mean():+.4f} ± {standard_error(of_seeds, of_samples):.4f}"


def amount_line(test: pd.DataFrame, task: str, scores: Scores, references: dict[str, Scores | None]) -> str:
    q = AmountQuality(test, task, scores)
    line = f"{task:20}  xauc {q.xaucs.mean():.4f}  mae {q.maes.mean():.4g}"
    for name, reference in references.items():
        if reference:
            line += f"  over {name} {q.minus(AmountQuality(test, task, reference))}"
    return line


def report(name: str, folder: Path, args: argparse.Namespace) -> None:
    log = LOGS[name](args.data)
    for file, (first, end) in CUTS.items():
        log.rows[len(log.rows) * first // 100 : len(log.rows) * end // 100].to_csv(folder / f"{file}.csv", index=False)
    test = pd.read_csv(folder / "test.csv")
    trainer = Trainer(os.environ.get("MTPS", "mtps"), folder, log, args)
    for part in args.parts:
        if part == "amount" and not log.amount:
            continue
        alone = {} if args.without_alone else trainer.alone(part)
        others = Trainer(args.other, folder, log, args).models(part) if args.other else {}
        for model, scores in trainer.models(part).items():
            for task in log.tasks:
                q = Quality(test, task, scores)
                line = f"{name:15}{model:9}{task:14}{log.rows[task].mean():6.1%}  auc {q.aucs.mean():.4f}"
                line += f"  over alone {q.minus(Quality(test, task, alone[task]))}" if task in alone else " " * 29
                if others:
                    o = Quality(test, task, others[model])
                    line += f"  over other {q.minus(o)}  logloss {q.logloss - o.logloss:+.4f}  pcoc {o.pcoc:.2f} -> {q.pcoc:.2f}"
                print(line, flush=True)
            if part == "amount":
                references = {"alone": alone.get(log.amount), "other": others.get(model)}
                print(f"{name:15}{model:9}{amount_line(test, log.amount, scores, references)}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("logs", nargs="*", default=list(LOGS))
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument("--seeds", nargs="+", type=int, default=[11, 12, 13])
    parser.add_argument("--epochs", type=int, default=1)
    parser.add_argument("--other", type=os.path.abspath)
    parser.add_argument("--without-alone", action="store_true", help="compares only with --other")
    args = parser.parse_args()
    for name in args.logs:
        with tempfile.TemporaryDirectory() as folder:
            report(name, Path(folder), args)


if __name__ == "__main__":
    main()

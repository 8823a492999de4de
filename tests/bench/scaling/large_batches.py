#!/usr/bin/env python3
"""Measures what a large batch costs in held-out AUC and log loss after one epoch.

A run is written BATCH:RECIPE, or BATCH:RECIPE:SEED. With k = BATCH / 1,024, the recipes are:

  same      the settings of batch 1,024
  sqrt      both learning rates times the square root of k
  linear    both learning rates times k
  adam      only Adam's rate, for the network, times the square root of k
  matched   the same, and AdaGrad's initial accumulator divided by k squared

RECIPE@K uses K in place of k, so `1024:matched@8` shows whether the settings of a larger batch would have
helped the small one too. RECIPE+warm adds a warm-up over a twentieth of the steps, and RECIPE+stale adds
staleness 1 and bf16 messages.

The click log is generated in FOLDER unless it is there, which takes 12 GB with its cache. Finished runs are
kept in FOLDER/results.json, and are not repeated. It needs NumPy and pyarrow."""

import argparse
import json
import math
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import numpy as np

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tests/bench/peers"))
import click_log  # noqa: E402

BASE_BATCH = 1024
FILE_ROWS = 1_000_000
HELD_OUT = 999  # the number of the held-out file, which seeds its rows
ADAM_RATE = 0.001
# The powers of k that multiply Adam's rate, AdaGrad's rate and AdaGrad's initial accumulator.
RECIPES = {
    "same": (0, 0, 0),
    "sqrt": (0.5, 0.5, 0),
    "linear": (1, 1, 0),
    "adam": (0.5, 0, 0),
    "matched": (0.5, 0, -2),
}


@dataclass
class Workload:
    """A configuration, with the settings of its AdaGrad at batch 1,024."""

    name: str
    config: Path
    sets: dict[str, object]
    rows: int
    adagrad_rate: float
    accumulator: float


def generate(folder: Path, first: int, files: int) -> None:
    size = [f"--rows={files * FILE_ROWS}", f"--files={files}", f"--first={first}"]
    subprocess.run([sys.executable, click_log.__file__, folder, *size], check=True)


def click_workload(folder: Path, model: str, millions: int) -> Workload:
    files = [folder / f"part-{number:03}.tsv" for number in range(millions)]
    held_out = folder / "held-out" / f"part-{HELD_OUT}.tsv"
    if not files[-1].exists():
        generate(folder, 0, millions)
    if not held_out.exists():
        generate(held_out.parent, HELD_OUT, 1)
    sets: dict[str, object] = {"data.train.files": [str(f) for f in files], "data.eval.files": [str(held_out)]}
    if model == "dnn":
        sets |= {"model.bottom.layers": [64, 32], "tables.default.dim": 8}
    return Workload(f"{model}-{millions}m", held_out.parent / f"{model}.yaml", sets, millions * FILE_ROWS, 0.05, 1e-6)


def kuairand_workload() -> Workload:
    sets: dict[str, object] = {"vars.dir": str(ROOT / "datasets/kuairand-pure")}
    return Workload("kuairand-w2", ROOT / "configs/kuairand-w2.yaml", sets, 154_071, 0.1, 1e-7)


def print_ceiling() -> None:
    """Scores the held-out rows with the probabilities that their labels were drawn from."""
    labels, counts, ids = click_log.draw(np.random.default_rng([0, HELD_OUT]), FILE_ROWS)
    p = click_log.click_probability(counts, ids)
    clicks = labels.sum()
    ranks = np.flatnonzero(labels[np.argsort(p)]) + 1
    auc = (ranks.sum() - clicks * (clicks + 1) / 2) / (clicks * (FILE_ROWS - clicks))
    print(f"true probabilities: auc {auc:.4f}  logloss {-np.log(np.where(labels, p, 1 - p)).mean():.4f}")


def settings_of(workload: Workload, run: str) -> dict[str, object]:
    batch, recipe, *seed = run.split(":")
    recipe, *additions = recipe.split("+")
    name, _, factor = recipe.partition("@")
    k = float(factor) if factor else int(batch) / BASE_BATCH
    adam, adagrad, accumulator = (k**power for power in RECIPES[name])
    sets = workload.sets | {
        "seed": int(seed[0]) if seed else 1,
        "train.batch_size": int(batch),
        "train.optimizer.adam.lr": ADAM_RATE * adam,
        "tables.default.optimizer.adagrad.lr": workload.adagrad_rate * adagrad,
        "tables.default.optimizer.adagrad.initial_accumulator": workload.accumulator * accumulator,
    }
    known = {
        "warm": {"train.schedule.warmup_steps": math.ceil(workload.rows / int(batch) / 20)},
        "stale": {"train.staleness": 1, "cluster.wire": "bf16"},
    }
    for addition in additions:
        sets |= known[addition]
    return sets


def train(args: argparse.Namespace, workload: Workload, run: str) -> dict:
    run_dir = args.folder / "run"
    shutil.rmtree(run_dir, ignore_errors=True)
    sets = [f"--set={key}={json.dumps(value)}" for key, value in settings_of(workload, run).items()]
    command = [args.mtps.resolve(), "train", "-q", "--json", "-c", workload.config, "--run-dir", run_dir, *sets]
    command += [f"--set=cluster.threads={args.threads}", "--set=checkpoint.every=never"]
    result = json.loads(subprocess.run(command, cwd=args.folder, stdout=subprocess.PIPE, check=True).stdout)
    shutil.rmtree(run_dir)
    return {"steps": result["steps"], "eval": result["eval"]}


def result_of(args: argparse.Namespace, workload: Workload, run: str) -> dict:
    path, key = args.folder / "results.json", f"{workload.name} {run}"
    results = json.loads(path.read_text()) if path.exists() else {}
    if key not in results:
        results[key] = train(args, workload, run)
        path.write_text(json.dumps(results, indent=1))
    return results[key]


def print_run(args: argparse.Namespace, workload: Workload, run: str) -> None:
    runs = [run, *(f"{run}:{seed}" for seed in range(2, args.seeds + 1))]
    results = [result_of(args, workload, each) for each in runs]
    line = f"{workload.name} {run:20} {results[0]['steps']:6} steps"
    for task in results[0]["eval"]:
        auc, logloss = (np.mean([r["eval"][task][metric] for r in results]) for metric in ("auc", "logloss"))
        line += f"  {task}: auc {auc:.4f}  logloss {logloss:.4f}"
    print(line, flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=lambda text: Path(text).resolve())
    parser.add_argument("model", choices=["dnn", "lr", "kuairand"], help="dnn and lr train on the click log")
    parser.add_argument("runs", nargs="*", metavar="RUN", help="without any, print the click log's best possible AUC")
    parser.add_argument("--millions", type=int, default=30, help="rows of the click log (default: 30)")
    parser.add_argument("--seeds", type=int, default=1, help="print the mean of so many seeds")
    parser.add_argument("--threads", default="auto")
    parser.add_argument("--mtps", type=Path, default=ROOT / "build/release/bin/mtps")
    args = parser.parse_intermixed_args()
    if not args.runs:
        print_ceiling()
        return
    args.folder.mkdir(parents=True, exist_ok=True)
    real = args.model == "kuairand"
    workload = kuairand_workload() if real else click_workload(args.folder, args.model, args.millions)
    for run in args.runs:
        print_run(args, workload, run)


if __name__ == "__main__":
    main()

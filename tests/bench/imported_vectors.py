#!/usr/bin/env python3
"""Compares hot starts from PyTorch's embeddings with a cold start, on real logs.

Usage: MTPS=PROGRAM imported_vectors.py DATA [LOG...] [--seeds N], with a Python that has PyTorch, pandas and pyarrow.
DATA has a folder for each log (data.md). PyTorch learns the old tasks on the first 60 % of a log, with Adam at 0.05
for three epochs. mtps adds a task on the next 20 %, and is tested on the rest. The table has mean AUCs.
It exits with 1 if a hot start loses on an old task."""

from __future__ import annotations

import argparse
import io
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

import pandas as pd
import torch

PROGRAM = os.path.abspath(os.environ.get("MTPS", "build/release/bin/mtps"))
DIM, BATCH, EPOCHS, RATE = 16, 1024, 3, 0.05
SPREADS = (1.0, 0.01)  # of the initial embeddings


class Log(NamedTuple):
    file: str
    ids: list[str]  # the user comes first
    time: str | None  # None: the rows are shuffled
    labels: dict[str, str]  # expressions of pandas; the last task is the added one
    thinning: int = 1  # one user of so many is kept


LOGS = {
    "kuairand-pure": Log(
        "log_standard_20220425_to_0505.csv.zst",
        ["user_id", "video_id"],
        "time_ms",
        {"click": "is_click", "watch": "long_view", "like": "is_like"},
    ),
    "movielens-1m": Log(
        "ratings.csv.zst",
        ["user_id", "movie_id"],
        None,
        {"good": "rating >= 4", "best": "rating == 5", "bad": "rating <= 2"},
        thinning=5,
    ),
    "movietweetings": Log(
        "ratings.csv.zst",
        ["user_id", "movie_id"],
        "timestamp",
        {"good": "rating >= 8", "best": "rating == 10", "bad": "rating <= 5"},
    ),
    "ebnerd-week1": Log(
        "train.csv.zst",
        ["user_id", "article_id"],
        "impression_time",
        {"clicked": "click", "read": "long_read", "finished": "read_to_end"},
    ),
}


def read(folder: Path, log: Log) -> pd.DataFrame:
    rows = pd.read_csv(io.BytesIO(subprocess.check_output(["zstd", "-dc", folder / log.file])))
    rows = rows[rows[log.ids[0]] % log.thinning == 0]
    rows = rows.sort_values(log.time, kind="stable") if log.time else rows.sample(frac=1, random_state=1)
    return rows[log.ids].assign(**{task: rows.eval(label).astype(int) for task, label in log.labels.items()})


def write_vectors(old: pd.DataFrame, log: Log, spread: float, seed: int, folder: Path) -> None:
    """Trains embeddings under a small network, and saves them."""
    torch.manual_seed(seed)
    coded = [pd.factorize(old[name]) for name in log.ids]
    codes = torch.stack([torch.from_numpy(own) for own, _ in coded], 1)
    labels = torch.tensor(old[list(log.labels)[:-1]].to_numpy(), dtype=torch.float32)
    tables = [torch.nn.Parameter(spread * torch.randn(len(ids), DIM)) for _, ids in coded]
    layers = torch.nn.Linear(DIM * len(tables), 64), torch.nn.ReLU(), torch.nn.Linear(64, labels.shape[1])
    network = torch.nn.Sequential(*layers)
    optimizer = torch.optim.Adam([{"params": tables, "lr": RATE}, {"params": network.parameters()}], fused=True)
    for batch in (batch for _ in range(EPOCHS) for batch in torch.randperm(len(old)).split(BATCH)):
        logits = network(torch.cat([table[codes[batch, i]] for i, table in enumerate(tables)], 1))
        optimizer.zero_grad()
        torch.nn.functional.binary_cross_entropy_with_logits(logits, labels[batch]).backward()
        optimizer.step()
    folder.mkdir(exist_ok=True)
    for name, (_, ids), table in zip(log.ids, coded, tables, strict=True):
        pd.DataFrame({"id": ids, "vector": list(table.detach().numpy())}).to_parquet(folder / f"{name}.parquet")


def aucs(run: str, *options: str) -> dict[str, float]:
    words = [PROGRAM, "train", "job.yaml", "--json", "-q", f"--run-dir={run}", *options]
    return {task: own["auc"] for task, own in json.loads(subprocess.check_output(words))["eval"].items()}


def compare(folder: Path, log: Log, seeds: int) -> pd.DataFrame:
    """The mean AUC of each start and task."""
    rows = read(folder, log)
    n = len(rows) // 5
    rows[3 * n : 4 * n].to_csv("new.csv", index=False)
    rows[4 * n :].to_csv("test.csv", index=False)
    *old_tasks, added = log.labels
    job = {
        "data": {"train": "new.csv", "eval": "test.csv"},
        "features": [{"names": log.ids}],
        "tables": {"default": {"dim": DIM}},
        "tasks": {task: task for task in old_tasks},
        "model": "mmoe",
        "cluster": {"threads": 1},
    }
    Path("job.yaml").write_text(json.dumps(job))
    results = []
    for seed in range(1, seeds + 1):
        results.append({"start": "cold", **aucs(f"cold-{seed}", f"--seed={seed}", f"--set=tasks.{added}={added}")})
        for spread in SPREADS:
            write_vectors(rows[: 3 * n], log, spread, seed, Path("vectors"))
            hot = aucs(f"hot-{spread}-{seed}", f"--seed={seed}", "--from=vectors", f"--add-task={added}")
            results.append({"start": f"from N(0, {spread:g}²)", **hot})
    return pd.DataFrame(results).groupby("start", sort=False).mean()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=lambda text: Path(text).resolve())
    parser.add_argument("logs", nargs="*", default=list(LOGS), metavar="LOG")
    parser.add_argument("--seeds", type=int, default=3)
    args = parser.parse_args()
    torch.set_num_threads(1)
    loses = False
    for name in args.logs:
        with tempfile.TemporaryDirectory() as folder:
            os.chdir(folder)
            table = compare(args.data / name, LOGS[name], args.seeds)
        print(f"{name}\n{table.round(4).to_string()}\n", flush=True)
        loses |= bool((table.iloc[1:, :-1] <= table.iloc[0, :-1]).any(axis=None))
    return int(loses)


if __name__ == "__main__":
    sys.exit(main())

#!/usr/bin/env python3
"""Measures what the embeddings of an old model give a new task.

    tests/bench/old_embeddings.py videos
    tests/bench/old_embeddings.py movielens DATA/movielens-1m

A quick draft learns one task on the first six sevenths of a log. A second task is added on the last seventh, once with
a cold start and once with the old embeddings. It needs NumPy and pyarrow.

  videos     a generated log with lists of six videos, whose labels follow each user's taste for the author
  movielens  every tenth user's ratings, and ten unrated films for each, in random order
"""

from __future__ import annotations

import argparse
import json
import statistics
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pyarrow as pa
from pyarrow import csv

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests/bench/scaling"))
from large_batches import watched_rows  # noqa: E402

LISTS, PLACES, USERS, AUTHORS, VIDEOS, TASTES = 84_000, 6, 2_500, 500, 10_000, 4
TEST_SHARE = 0.05


@dataclass
class Log:
    rows: pa.Table  # the last ones are the test
    roles: list[str]
    old_label: str
    new_label: str
    metric: str


def videos() -> Log:
    rng, n = np.random.default_rng(0), LISTS * PLACES
    user, video = rng.integers(USERS, size=LISTS).repeat(PLACES), rng.integers(VIDEOS, size=n)
    author = rng.integers(AUTHORS, size=VIDEOS)[video]
    taste = (rng.normal(size=(USERS, TASTES))[user] * rng.normal(size=(AUTHORS, TASTES))[author]).sum(axis=1) / 2
    columns = {"request_id": np.arange(LISTS).repeat(PLACES), "user_id": user, "video_id": video, "author_id": author}
    for label, bias in ("click", -0.7), ("like", -3.0):
        appeal = rng.normal(0, 0.4, VIDEOS)[video]
        columns[label] = (rng.logistic(size=n) < taste + appeal + bias).astype("i1")
    roles = ["--user=user_id", "--item=video_id", "--group=request_id"]
    return Log(pa.table(columns), roles, "click", "like", "list_auc")


def movielens(folder: Path) -> Log:
    rows = watched_rows(folder)
    rows = rows.filter(rows["user_id"].to_numpy() % 10 == 0)
    return Log(rows, ["--user=user_id", "--item=movie_id"], "watched", "hate", "auc")


def write_parts(log: Log, work: Path) -> None:
    test = round(len(log.rows) * (1 - TEST_SHARE))
    later = test * 6 // 7
    csv.write_csv(log.rows[:later].drop_columns(log.new_label), work / "first.csv")
    csv.write_csv(log.rows[later:test], work / "later.csv")
    csv.write_csv(log.rows[test:], work / "test.csv")


def measure(log: Log, mtps: Path, seeds: int, work: Path) -> None:
    def run(*words: str) -> str:
        return subprocess.check_output([mtps, *words, "-q"], cwd=work, text=True)

    def train(name: str, *keys: str) -> dict:
        sets = [f"--set={key}" for key in (*keys, "cluster.threads=1")]
        return json.loads(run("train", "draft.yaml", "--json", f"--run-dir={name}", *sets))["eval"]

    write_parts(log, work)
    run("init", "--quick", "--data=first.csv", "--eval=test.csv", f"--label={log.old_label}", *log.roles, "-o", "draft.yaml")
    train("old")
    task = log.new_label
    added = ["data.train.files=[later.csv]", f"tasks.{task}={{label: {task}, own_dim: 1}}"]
    print(f"{len(log.rows)} rows; {log.metric} of {task}")
    for start, keys in ("cold", []), ("sparse", ["hot_start={from: old, mode: sparse}"]):
        values = [train(f"{start}-{seed}", *added, *keys, f"seed={seed}")[task][log.metric] for seed in range(1, seeds + 1)]
        print(f"{start}: {statistics.mean(values):.3f} ({' '.join(f'{value:.3f}' for value in values)})", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("log", choices=["videos", "movielens"])
    parser.add_argument("folder", nargs="?", type=Path, help="of MovieLens-1M, with ratings.csv.zst")
    parser.add_argument("--mtps", type=Path, default=TOP / "build/release/bin/mtps")
    parser.add_argument("--seeds", type=int, default=3, help="of the later trainings")
    args = parser.parse_args()
    if args.log == "movielens" and not args.folder:
        parser.error("movielens needs its folder")
    log = videos() if args.log == "videos" else movielens(args.folder)
    with tempfile.TemporaryDirectory() as work:
        measure(log, args.mtps.resolve(), args.seeds, Path(work))


if __name__ == "__main__":
    main()

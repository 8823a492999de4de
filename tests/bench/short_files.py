#!/usr/bin/env python3
"""Measures whether a short, written file gives a good model, whatever else its log has.

    tests/bench/short_files.py LOG [--source FILE] [--seeds N] [--first-seed N] [--only WORD...]

    kuairand, census   come with mtps
    bank, hillstrom    need --source, which is their CSV (tests/bench/data.md)

The default MMoE learns two binary tasks. Each row of the table changes one thing that should not harm them, and has
the means over the seeds. A row that a hot start trains is compared with the same hot start without the added task.
MTPS names the program. The script needs pandas and zstandard.
"""

import argparse
import json
import os
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

import pandas as pd

DATASETS = Path(__file__).resolve().parents[2] / "datasets"


@dataclass
class Log:
    train: pd.DataFrame
    test: pd.DataFrame
    features: str
    common: str  # the columns of the two binary tasks
    rare: str
    amount: str
    rare_amount: str  # mostly 0
    sorted_by: str


def split(rows: pd.DataFrame) -> tuple[pd.DataFrame, pd.DataFrame]:
    rows = rows.sample(frac=1, random_state=1)
    return rows[: len(rows) * 7 // 10], rows[len(rows) * 7 // 10 :]


def kuairand(_: Path) -> Log:
    rows = pd.read_csv(DATASETS / "kuairand-pure/log_standard_20220425_to_0505.csv.zst")
    train = rows[rows.date <= 20220503].sort_values("time_ms", kind="stable")
    features = "user_id, video_id, tab, duration_ms"
    test = rows[rows.date > 20220503]
    return Log(train, test, features, "is_click", "is_like", "play_time_ms", "comment_stay_time", "user_id")


def census(_: Path) -> Log:
    train, test = (pd.read_csv(DATASETS / f"census-income/census-income.{part}.csv.zst") for part in ("train", "test"))
    for rows in train, test:
        rows["single"] = (rows.marital_stat == "Never married").astype(int)
    features = "age, class_of_worker, education, major_occupation_code, sex, tax_filer_stat, citizenship"
    return Log(train, test[:40000], features, "single", "income", "weeks_worked_in_year", "capital_gains", "education")


def bank(source: Path) -> Log:
    rows = pd.read_csv(source, sep=";")
    rows = rows.assign(owner=(rows.housing == "yes").astype(int), signs=(rows.y == "yes").astype(int))
    features = "age, job, marital, education, balance, contact, month, campaign"
    return Log(*split(rows), features, "owner", "signs", "duration", "previous", "month")


def hillstrom(source: Path) -> Log:
    features = "recency, mens, womens, zip_code, newbie, channel, segment"
    return Log(*split(pd.read_csv(source)), features, "visit", "conversion", "history", "spend", "segment")


def changes(log: Log) -> dict[str, list[str]]:
    hot = ["data.train=late.csv", "hot_start={from: early, mode: all}"]
    return {
        "plain": [],
        "an amount, with log_mse": [f"tasks.third={{label: {log.amount}, loss: log_mse}}"],
        "with mse at weight 0.5": [f"tasks.third={{label: {log.amount}, loss: mse, weight: 0.5}}"],
        "a rare Tweedie amount": [f"tasks.third={{label: {log.rare_amount}, loss: tweedie}}"],
        "sorted by the rare task": ["data.train=by-label.csv"],
        "sorted by an id": ["data.train=by-id.csv"],
        "batch 128": ["train.batch_size=128"],
        "a hot start": hot,
        "a hot start that adds the amount": [*hot, f"tasks.third={{label: {log.amount}, loss: log_mse}}"],
        "a hot start that adds the rare amount": [*hot, f"tasks.third={{label: {log.rare_amount}, loss: tweedie}}"],
    }


def write_files(log: Log, folder: Path) -> None:
    (folder / "m.yaml").write_text(
        f"data: {{train: train.csv, eval: test.csv, cache: cache}}\nfeatures: [{log.features}]\n"
        f"tasks: [{log.common}, {log.rare}]\nmodel: mmoe\n"
    )
    cut = len(log.train) * 2 // 3
    files = {"train": log.train, "test": log.test, "early": log.train[:cut], "late": log.train[cut:]}
    files["by-label"] = log.train.sort_values(log.rare, kind="stable")
    files["by-id"] = log.train.sort_values(log.sorted_by, kind="stable")
    for name, rows in files.items():
        rows.to_csv(folder / f"{name}.csv", index=False)


def train(folder: Path, keys: list[str], seed: int, run: str = "run") -> dict[str, float]:
    command = [os.environ.get("MTPS", "mtps"), "train", "m.yaml", "-q", "--json", "--fresh", f"--seed={seed}"]
    command += [f"--run-dir={run}", *(f"--set={key}" for key in ["cluster.threads=1", *keys])]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(done.stderr)
    return {task: metrics.get("auc") or metrics["xauc"] for task, metrics in json.loads(done.stdout)["eval"].items()}


def main() -> None:
    logs = {log.__name__: log for log in (kuairand, census, bank, hillstrom)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("log", choices=logs)
    parser.add_argument("--source", type=Path)
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--first-seed", type=int, default=1)
    parser.add_argument("--only", nargs="+", default=[""], help="keeps the rows whose names have one of these words")
    args = parser.parse_args()
    log = logs[args.log](args.source)
    rows = {name: keys for name, keys in changes(log).items() if any(word in name for word in args.only)}
    results = []
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        write_files(log, folder)
        for seed in range(args.first_seed, args.first_seed + args.seeds):
            if any("hot start" in name for name in rows):
                train(folder, ["data.train=early.csv"], seed, "early")
            results += [{"change": name} | train(folder, keys, seed) for name, keys in rows.items()]
    table = pd.DataFrame(results).groupby("change", sort=False).mean()
    print(table.to_string(float_format="%.4f", na_rep="", index_names=False))


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Measures how steady a rare task's mean score is with and without train.average_weights, and how far it lags.

    averaged_weights.py MTPS kuairand [--seeds N]
    averaged_weights.py MTPS chain|followed [--rows N] [--seeds N]
    averaged_weights.py MTPS bank --source FILE [--seeds N]

A first run learns four days, and each later day is a night. `kuairand` has five nights of that log; the others have
sixty generated ones, as hot starts or as files of a followed job. Every model scores the same later rows.

    swing     the root mean square of the mean score's change from night to night, in per cent
    fall N    how far the mean score falls if the nights N - 1 and N lose half of their positives, in per cent

`bank` cuts Bank Marketing, whose rate of sales keeps rising, into 15 days, and tests each night on the next day.
"""

import argparse
import json
import shutil
import subprocess
import tempfile
from pathlib import Path

import numpy as np
import pandas as pd

KUAIRAND = Path(__file__).resolve().parents[2] / "datasets/kuairand-pure/log_standard_20220425_to_0505.csv.zst"
FIRST_DAYS, NIGHTS = 4, 60


def kuairand() -> list[pd.DataFrame]:
    """The rows of the first run, of each night, and of the test."""
    rows = pd.read_csv(KUAIRAND).rename(columns={"is_click": "click", "is_like": "like"})
    parts = (rows["date"].rank(method="dense") - FIRST_DAYS).clip(0, 6)
    return [part for _, part in rows[["user_id", "video_id", "tab", "click", "like"]].groupby(parts)]


def generated(n_rows: int, seed: int) -> list[pd.DataFrame]:
    dice = np.random.default_rng(seed)
    users, videos = dice.normal(0, 0.7, (2, 2, 300))

    def day(n: int) -> pd.DataFrame:
        user, video = dice.integers(300, size=(2, n))
        logits = users[:, user] + videos[:, video] - np.array([[0], [3.5]])
        click, like = (dice.logistic(size=(2, n)) < logits).astype(int)
        return pd.DataFrame({"user_id": user, "video_id": video, "tab": dice.integers(4, size=n), "click": click, "like": like})

    return [day(FIRST_DAYS * n_rows), *(day(n_rows) for _ in range(NIGHTS)), day(5000)]


def live_night(args: argparse.Namespace, folder: Path, night: int, rows: pd.DataFrame) -> dict[str, float]:
    def mtps(*words: str) -> str:
        return subprocess.run([args.mtps, *words], cwd=folder, capture_output=True, text=True, check=True).stdout

    rows.to_csv(folder / f"log/{night:02}.csv", index=False)
    if args.way == "followed":
        mtps("train", "m.yaml", "--run-dir=run", "--follow", "--set=follow.complete=rename", "--set=follow.stop_when_idle=0",
             "--set=guard.ignore=[like]")
        result = mtps("eval", "run", "-i", "test.csv", "--json")
    else:
        start = [f"--set=hot_start={{from: run{night - 1}, mode: all}}"] if night else []
        result = mtps("train", "m.yaml", f"--run-dir=run{night}", f"--set=data.train=log/{night:02}.csv",
                      "--set=data.eval=test.csv", "--json", *start)
        shutil.rmtree(folder / f"run{night - 1}", ignore_errors=True)
    answer = json.loads(result.splitlines()[-1])
    return dict(answer.get("eval", answer.get("tasks"))["like"])


def halved(args: argparse.Namespace, folder: Path, last_night: int, days: list[pd.DataFrame]) -> float:
    """Lives two nights with half of the positives, and then puts the folder back."""
    kept = shutil.copytree(folder, folder.with_name("kept"), symlinks=True)
    for night in last_night - 1, last_night:
        like = days[night]["like"]
        metrics = live_night(args, folder, night, days[night].assign(like=like * (like.cumsum() % 2)))
    shutil.rmtree(folder)
    kept.rename(folder)
    return metrics["pcoc"]


def measure(args: argparse.Namespace, seed: int, averages: bool) -> dict[str, float]:
    *days, test = kuairand() if args.way == "kuairand" else generated(args.rows, seed)
    small = {"type": "mmoe", "experts": {"layers": [32, 16]}, "towers": {"layers": [16]}}
    config = {"seed": seed, "cluster": {"threads": 1}, "data": {"train": "log"}, "tasks": ["click", "like"],
              "features": [{"names": ["user_id", "video_id", "tab"], "kind": "id"}],
              "model": "mmoe" if args.way == "kuairand" else small, "train": {"average_weights": averages}}
    nights, fallen = [], {}
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch) / "job"
        (folder / "log").mkdir(parents=True)
        (folder / "m.yaml").write_text(json.dumps(config))
        test.to_csv(folder / "test.csv", index=False)
        for night, rows in enumerate(days):
            if night + 1 in (5, NIGHTS):
                fallen[night + 1] = halved(args, folder, night + 1, days)
            nights.append(live_night(args, folder, night, rows))
    levels = [metrics["pcoc"] for metrics in nights]
    return {"swing": 100 * np.sqrt(np.mean(np.diff(np.log(levels)) ** 2)),
            **{f"fall {night}": 100 * (1 - level / levels[night]) for night, level in fallen.items()},
            "auc": nights[-1]["auc"], "logloss": nights[-1]["logloss"]}


def measure_bank(args: argparse.Namespace, seed: int, averages: bool) -> dict[str, float]:
    """Gives the means over the nights. The sale takes the place of the like."""
    rows = pd.read_csv(args.source, sep=";")
    rows["like"] = (rows["y"] == "yes").astype(int)
    days = [day for _, day in rows.groupby(np.maximum(np.arange(len(rows)) * 15 // len(rows), FIRST_DAYS - 1))]
    config = {"seed": seed, "cluster": {"threads": 1}, "data": {"train": "log"}, "tasks": ["like"], "model": "mmoe",
              "features": ["age", "job", "marital", "education", "balance", "housing", "contact", "campaign", "poutcome"],
              "train": {"average_weights": averages, "batch_size": 128}}
    nights = []
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        (folder / "log").mkdir()
        (folder / "m.yaml").write_text(json.dumps(config))
        for night, day in enumerate(days[:-1]):
            days[night + 1].to_csv(folder / "test.csv", index=False)
            nights.append(live_night(args, folder, night, day))
    return {**pd.DataFrame(nights[1:])[["auc", "logloss"]].mean(), "last logloss": nights[-1]["logloss"]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("mtps", type=lambda name: Path(shutil.which(name) or name).resolve())
    parser.add_argument("way", choices=["kuairand", "chain", "followed", "bank"])
    parser.add_argument("--source", type=Path, help="the CSV of Bank Marketing (data.md)")
    parser.add_argument("--rows", type=int, default=10000, help="of a generated night")
    parser.add_argument("--seeds", type=int, default=1)
    args = parser.parse_args()
    if args.way == "bank" and not args.source:
        parser.error("bank needs --source")
    method = measure_bank if args.way == "bank" else measure
    for averages in False, True:
        table = pd.DataFrame(method(args, seed, averages) for seed in range(1, args.seeds + 1))
        summary = table.agg(["median", "min", "max"]) if args.seeds > 1 else table
        print("averaged" if averages else "raw", summary.to_string(float_format="{:.4g}".format), sep="\n", flush=True)


if __name__ == "__main__":
    main()

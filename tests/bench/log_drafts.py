#!/usr/bin/env python3
"""Measures what `mtps init` drafts for logs, and the processor time from the text to the model.

    tests/bench/log_drafts.py DATA [LOG...] [--roads short quick trials] [--mtps PROGRAM]

DATA has the folders that tests/bench/data.md describes. Each LOG is one of these:

  kuairand        the included log, tested on its newest tenth
  ebnerd          DATA/ebnerd-week1
  expedia         DATA/expedia-sample
  movietweetings  DATA/movietweetings, tested on its newest tenth
  movielens       DATA/movielens-1m: each rating and ten unrated films, in random order
  videos          a generated week of lists, tested on the next six hours

These logs have no impressions, so their labels are made from the events. Each is tested on its newest tenth:

  taobao, tmall   DATA/taobao-events, DATA/tmall-brands: the event is a purchase, or a favourite
  retail          DATA/online-retail: the line of an invoice has at least a dozen pieces
  globo           DATA/globo-week1, the first 48 hours: the reader clicks again in the same session
  grocery         DATA/amazon-grocery: the row is a review, and not one of two items drawn at random for it
  movielens100k   DATA/movielens-100k: the same for its ratings

The road `short` trains a short file with `model: deepfm`. The others train an unedited draft, made with --quick or with
trials. The figure is the AUC, within the lists if the log has lists. Its standard error counts the test rows and the
seeds. The seconds are those of init and of the first seed's training. It needs NumPy, pandas, pyarrow and zstandard.
"""

from __future__ import annotations

import argparse
import json
import math
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd
from task_drafts import Figure, auc_of_lists, auc_of_rows, seed_error

TOP = Path(__file__).resolve().parents[2]
ROADS = ["short", "quick", "trials"]
Split = tuple[pd.DataFrame, pd.DataFrame]  # training rows, test rows


def read(path: Path, delimiter: str = ",") -> pd.DataFrame:
    return pd.read_csv(path, sep=delimiter, dtype=str, keep_default_na=False)


def newest_tenth(rows: pd.DataFrame, time: str) -> Split:
    parse = pd.to_numeric if rows[time].str.isdigit().all() else pd.to_datetime
    rows = rows.sort_values(time, key=parse, kind="stable")
    cut = len(rows) * 9 // 10
    return rows[:cut], rows[cut:]


def kuairand(_: Path) -> Split:
    return newest_tenth(read(TOP / "datasets/kuairand-pure/log_standard_20220425_to_0505.csv.zst"), "time_ms")


def two_files(name: str) -> Callable[[Path], Split]:
    return lambda data: (read(data / name / "train.csv.zst"), read(data / name / "test.csv.zst"))


def movietweetings(data: Path) -> Split:
    rows = read(data / "movietweetings/ratings.csv.zst")
    stars = pd.to_numeric(rows.pop("rating"))
    return newest_tenth(rows.assign(good=(stars >= 8).astype(int), bad=(stars <= 3).astype(int)), "timestamp")


def shop_events(name: str, kind: str, time: str) -> Callable[[Path], Split]:
    def load(data: Path) -> Split:
        rows = read(data / name / "events.csv.zst")
        kinds = rows.pop(kind)
        return newest_tenth(rows.assign(buy=(kinds == "buy").astype(int), fav=(kinds == "fav").astype(int)), time)

    return load


def retail(data: Path) -> Split:
    rows = read(data / "online-retail/invoices.csv.zst").query("CustomerID != ''").drop(columns="InvoiceNo")
    pieces = pd.to_numeric(rows.pop("Quantity"))
    return newest_tenth(rows.assign(dozen=(pieces >= 12).astype(int)), "InvoiceDate")


def globo(data: Path) -> Split:
    hours = sorted((data / "globo-week1/clicks").iterdir())[:48]
    rows = pd.concat(map(read, hours), ignore_index=True).sort_values("click_timestamp", kind="stable")
    rows["again"] = rows.duplicated("session_id", keep="last").astype(int)
    return newest_tenth(rows.drop(columns=["session_id", "session_start", "session_size"]), "click_timestamp")


def with_negatives(events: pd.DataFrame) -> Split:
    """Gives each event two rows with random items, and shuffles the rows of the same time."""
    rng = np.random.default_rng(0)
    drawn = [events.assign(item_id=rng.choice(events.item_id.unique(), len(events)), chosen=0) for _ in range(2)]
    return newest_tenth(pd.concat([events.assign(chosen=1), *drawn]).sample(frac=1, random_state=0), "time")


def grocery(data: Path) -> Split:
    return with_negatives(read(data / "amazon-grocery/events.csv.zst"))


def movielens100k(data: Path) -> Split:
    rows = read(data / "movielens-100k/ml-100k.inter.tsv.zst", "\t")
    return with_negatives(rows.set_axis(["user_id", "item_id", "rating", "time"], axis=1).drop(columns="rating"))


def movielens(data: Path) -> Split:
    sys.path.insert(0, str(TOP / "tests/bench/scaling"))
    from large_batches import watched_rows

    rows = watched_rows(data / "movielens-1m").to_pandas().drop(columns="hate")
    return rows[len(rows) // 20 :], rows[: len(rows) // 20]


def videos(_: Path) -> Split:
    """Lists of six videos, which live about a day. Labels follow the video's appeal and the user's taste for its author."""
    rng, places, users, authors, daily, day = np.random.default_rng(0), 6, 5_000, 1_000, 2_500, 86_400
    n_lists = 172_000
    seconds = np.sort(rng.integers(0, 7.25 * day, n_lists)).repeat(places)
    activity = rng.lognormal(size=users)
    user = rng.choice(users, n_lists, p=activity / activity.sum()).repeat(places)
    age = np.minimum(rng.exponential(1, len(user)), 8)
    video = ((8 + seconds / day - age) * daily).astype(int)
    author = (authors * rng.random(16 * daily) ** 3).astype(int)[video]
    taste = (rng.normal(size=(users, 4))[user] * rng.normal(size=(authors, 4))[author]).sum(axis=1) / 2
    rows = pd.DataFrame({"request_id": np.arange(n_lists).repeat(places), "time": 1_700_000_000 + seconds})
    rows = rows.assign(user_id=user, video_id=rng.permutation(16 * daily)[video], author_id=author)
    appeal = rng.normal(0, 0.5, 16 * daily)[video]
    for label, bias in ("click", -0.8), ("like", -3.5):
        rows[label] = (rng.logistic(size=len(rows)) < taste + appeal + bias).astype(int)
    return rows[seconds < 7 * day], rows[seconds >= 7 * day]


@dataclass
class Log:
    load: Callable[[Path], Split]
    labels: str
    ids: str  # the features of the short file, with the user first
    list_id: str = ""


LOGS = {
    "kuairand": Log(kuairand, "is_click is_like is_comment", "user_id video_id tab"),
    "ebnerd": Log(two_files("ebnerd-week1"), "click long_read read_to_end", "user_id article_id", "impression_id"),
    "expedia": Log(two_files("expedia-sample"), "click_bool booking_bool", "site_id prop_id prop_starrating", "srch_id"),
    "movietweetings": Log(movietweetings, "good bad", "user_id movie_id"),
    "movielens": Log(movielens, "watched", "user_id movie_id"),
    "videos": Log(videos, "click like", "user_id video_id author_id", "request_id"),
    "taobao": Log(shop_events("taobao-events", "event", "time"), "buy fav", "user item"),
    "tmall": Log(shop_events("tmall-brands", "type", "visit_datetime"), "buy fav", "user_id brand_id"),
    "retail": Log(retail, "dozen", "CustomerID StockCode"),
    "globo": Log(globo, "again", "user_id click_article_id"),
    "grocery": Log(grocery, "chosen", "user_id item_id"),
    "movielens100k": Log(movielens100k, "chosen", "user_id item_id"),
}


def seconds_of(work: Path, *command: object) -> float:
    before = sum(os.times()[2:4])
    subprocess.run([str(word) for word in command], cwd=work, check=True, stdout=subprocess.DEVNULL)
    return sum(os.times()[2:4]) - before


def draft(mtps: Path, log: Log, road: str, work: Path) -> float:
    labels = log.labels.split()
    if road == "short":
        data = {"train": "../train.csv", "eval": "../test.csv"}
        file = {"version": 2, "data": data, "features": [{"names": log.ids.split()}], "tasks": labels, "model": "deepfm"}
        (work / "model.yaml").write_text(json.dumps(file))
        return 0
    options = ["--data=../train.csv", "--eval=../test.csv", "-o", "model.yaml", "--label", *labels]
    return seconds_of(work, mtps, "init", "-q", *options, *["--quick"] * (road == "quick"))


def train(mtps: Path, log: Log, road: str, n_seeds: int, work: Path) -> list[float]:
    """Leaves each seed's scores in `work`, and gives the seconds of init and of the first training."""
    seconds = [draft(mtps, log, road, work)]
    for seed in range(1, n_seeds + 1):
        common = ["-q", "--set=cluster.threads=1"]
        seconds.append(seconds_of(work, mtps, "train", "model.yaml", *common, f"--seed={seed}", f"--run-dir={seed}"))
        seconds_of(work, mtps, "predict", seed, *common, "-o", f"{seed}.csv")
    return seconds[:2]


def figure_of(log: Log, test: pd.DataFrame, label: str, work: Path) -> Figure:
    auc_of, group = (auc_of_lists, log.list_id) if log.list_id else (auc_of_rows, log.ids.split()[0])
    found = [auc_of(test[label] == 1, pd.read_csv(path)[label], test[group]) for path in sorted(work.glob("*.csv"))]
    return Figure(np.array([auc for auc, _ in found]), sum(terms for _, terms in found) / len(found))


def describe(figure: Figure) -> str:
    of_seeds = seed_error(figure) if len(figure.of_seeds) > 1 else 0
    return f"{figure.of_seeds.mean():.4f} ± {math.hypot(np.linalg.norm(figure.of_groups), of_seeds):.4f}"


def measure(name: str, args: argparse.Namespace, folder: Path) -> None:
    log = LOGS[name]
    if not (folder / "test.csv").exists():
        folder.mkdir(parents=True, exist_ok=True)
        for part, rows in zip(("train", "test"), log.load(args.data), strict=True):
            rows.to_csv(folder / f"{part}.csv", index=False)
    test = pd.read_csv(folder / "test.csv")
    for road in args.roads:
        work = Path(tempfile.mkdtemp(prefix=f"{road}-", dir=folder))
        init, training = train(args.mtps.resolve(), log, road, args.seeds, work)
        figures = ", ".join(f"{label} {describe(figure_of(log, test, label, work))}" for label in log.labels.split())
        print(f"{name}, {work.name}: {figures}; init {init:.1f} s, train {training:.1f} s", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("logs", nargs="*", metavar="LOG", default=list(LOGS))
    parser.add_argument("--roads", nargs="+", choices=ROADS, default=ROADS)
    parser.add_argument("--mtps", type=Path, default=TOP / "build/release/bin/mtps")
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--keep", type=Path, help="folder for the data and runs (default: removed)")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        for name in args.logs:
            measure(name, args, (args.keep or Path(scratch)).resolve() / name)


if __name__ == "__main__":
    main()

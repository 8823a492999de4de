#!/usr/bin/env python3
"""Measures the ways to keep an unedited draft of a feed current. tests/bench/data.md describes the data.

    tests/bench/every_day.py FILE TIME [--days N] [--ways WAY...] [OPTION OF INIT...]

FILE is a CSV of events, and its column TIME has dates or seconds. A feed is drafted and trained on all but the
last N + 1 whole days. Each way then takes in one day after another and publishes, and that version is measured on the
next day. The script prints served.recall@20 over the users of all N days, the standard error of its difference from
the first way, and the processor seconds of a day. MTPS names the program. The script needs pandas and zstandard.

    anew            trains on all days
    late            lacks the newest day, as launch/retrain.sh does if that is the test; it reuses the runs of `anew`
    late-counted    the same with --count-test
    hot             hot-starts on the new day
    follow-trained  follows the new days, after a hot start from the first training
    follow          follows the log from its first day
    never           keeps the first training
"""

import argparse
import json
import math
import os
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import pandas as pd
from feeds import MTPS, mtps, processor_seconds, train

WAYS = ("anew", "late", "late-counted", "hot", "follow-trained", "follow", "never")
FOLLOW = ("follow.enabled=true", "follow.stop_when_idle=0", "follow.complete=rename")


def write_days(file: Path, column: str) -> list[Path]:
    """The last day of a log is left out, since it is seldom whole."""
    log = pd.read_csv(file, dtype=str)
    is_seconds = log[column].str.isdigit().all()
    times = pd.to_datetime(log[column].astype(int), unit="s") if is_seconds else pd.to_datetime(log[column])
    Path("days").mkdir()
    for date, rows in log.groupby(times.dt.date):
        rows.to_csv(f"days/{date}.csv", index=False)
    return sorted(Path("days").iterdir())[:-1]


def publish(way: str, run: str, *keys: str) -> None:
    train("draft.yaml", f"runs/{run}", "data.holdout=null", "cluster.threads=1", f"follow.publish=served/{way}", *keys)


def take_in(way: str, number: int, day: Path) -> None:
    """The folder `log` has all days so far, and `new` those after the first training."""
    if way == "anew":
        publish(way, f"anew{number + 1}")
    elif way in ("late", "late-counted"):
        counted = [f"data.eval={day}", "data.eval_counters=continued"] if way == "late-counted" else []
        Path("log", day.name).unlink()
        publish(way, f"anew{number}", *counted)
        shutil.copy(day, "log")
    elif way == "hot":
        before = f"hot{number - 1}" if number else "anew0"
        publish(way, f"hot{number}", f"data.train.files={day}", f"hot_start={{from: runs/{before}, mode: all}}")
    elif way == "follow-trained":
        publish(way, way, *FOLLOW, "data.train.files=new", "hot_start={from: runs/anew0, mode: all}")
    elif way == "follow":
        publish(way, way, *FOLLOW)


def compare(way: str, other: str, day: Path) -> dict[str, Any]:
    words = [MTPS, "eval", "-q", "--json", f"served/{way}", day, "--against", f"served/{other}"]
    done = subprocess.run([str(word) for word in words], check=False, stdout=subprocess.PIPE, text=True)
    if done.returncode != 1:  # a worse model is a result here
        done.check_returncode()
    result: dict[str, Any] = json.loads(done.stdout)["tasks"]["next"]
    return result


def show(way: str, days: list[dict[str, Any]]) -> None:
    users = sum(day["pairs"] for day in days)
    recall = sum(day["pairs"] * day["new"] for day in days) / users
    error = math.hypot(*(day["pairs"] * day["standard_error"] for day in days)) / users
    seconds = sum(day["seconds"] for day in days) / len(days)
    by_day = " ".join(f"{day['new']:.3f}" for day in days)
    print(f"{way:15} recall {recall:.4f} ± {error:.4f}  {seconds:5.1f} s a day  {users} users  by day: {by_day}")


def measure(days: list[Path], n: int, ways: list[str], init: list[str]) -> None:
    for folder in ("log", "new"):
        Path(folder).mkdir()
    for day in days[: -n - 1]:
        shutil.copy(day, "log")
    mtps("init", "--data", "log", "-o", "draft.yaml", *init)
    publish("never", "anew0")
    if "follow" in ways:
        publish("follow", "follow", *FOLLOW)
    results: dict[str, list[dict[str, Any]]] = {way: [] for way in ways}
    for number, (day, next_day) in enumerate(zip(days[-n - 1 : -1], days[-n:], strict=True)):
        for folder in ("log", "new"):
            shutil.copy(day, folder)
        for way in ways:
            start = processor_seconds()
            take_in(way, number, day)
            seconds = processor_seconds() - start
            results[way].append({**compare(way, ways[0], next_day), "seconds": seconds})
    for way in ways:
        show(way, results[way])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("time")
    parser.add_argument("--days", type=int, default=7)
    parser.add_argument("--ways", nargs="+", choices=WAYS, default=list(WAYS))
    args, init = parser.parse_known_args()
    file = args.file.resolve()
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        measure(write_days(file, args.time), args.days, args.ways, init)


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Chains of hot starts on KuaiRand-Pure, whose rows arrive in untidy ways (studies.md).

A way is a list of these words, joined by "+":

  tidy       each night adds one day's file to a folder
  export     one file has the last four days, and is written anew each night
  untimed    data.time is not set
  late=N     N of a day's rows come one to three nights late, in that night's file or in the export
  inserted   those rows go into the files of their own days instead
  likes      40 % of the likes come one or two nights late, and change their rows
  like-rows  they come as rows of their own instead
  upgrade    the program of --old runs the first three nights
"""
from __future__ import annotations

import argparse
import json
import random
import shutil
import statistics
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from late_labels import COLUMNS, CONFIG, LATE_SHARE, TASKS, TEST_DAYS, read_days, run, write

FIRST_DAYS, OLD_NIGHTS, LIKE = 4, 3, COLUMNS.index("is_like")
WAYS = ["tidy", "late=15", "late=500", "late=15+inserted", "export+late=15", "export+late=500", "export+untimed",
        "export+untimed+late=15", "likes", "export+likes+late=500", "like-rows", "export+like-rows"]
Row = list[str]


def arrived(days: list[list[Row]], night: int, way: dict[str, str], seed: int) -> Iterator[tuple[int, int, Row]]:
    """Gives each row that the log has on that night, with its day and the night on which it came."""
    for day in range(night + 1):
        rng = random.Random(100 * seed + day)
        delays = {i: rng.randint(1, 3) for i in rng.sample(range(len(days[day])), int(way.get("late", 0)))}
        for i, row in enumerate(days[day]):
            came, liked = day + delays.get(i, 0), day
            if row[LIKE] == "1" and way.keys() & {"likes", "like-rows"} and rng.random() < LATE_SHARE:
                liked += rng.randint(1, 2)
            is_extra = liked > day and "like-rows" in way
            if came <= night:
                yield day, came, [*row[:LIKE], "0", *row[LIKE + 1:]] if liked > night or is_extra else row
            if is_extra and liked <= night:
                yield day, liked, row


def write_log(folder: Path, days: list[list[Row]], night: int, way: dict[str, str], seed: int) -> None:
    files: dict[int, list[Row]] = {}
    for day, came, row in arrived(days, night, way, seed):
        if "export" not in way:
            files.setdefault(day if "inserted" in way else came, []).append(row)
        elif day > night - FIRST_DAYS:
            files.setdefault(0, []).append(row)
    for name, rows in files.items():
        write(folder / f"{name}.csv", rows)


def run_chains(work: Path, days: list[list[Row]], way: dict[str, str], binaries: dict[str, Path], old: Path,
               seed: int) -> dict[str, dict[str, Any]]:
    """Gives each program's last result, with the rows of all its hot starts."""
    (work / "m.yaml").write_text(json.dumps({**CONFIG, "seed": seed}))
    write(work / "test.csv", [row for day in days[-TEST_DAYS:] for row in day])
    nights = range(FIRST_DAYS - 1, len(days) - TEST_DAYS)
    results: dict[str, dict[str, Any]] = {}
    for count, night in enumerate(nights):
        write_log(work / "log", days, night, way, seed)
        for name, binary in binaries.items():
            keys = ["train.batch_size=256", f"data.cache=cache-{name}"] + ["data.time=null"] * ("untimed" in way)
            keys += ["data.eval=test.csv"] * (night == nights[-1])
            keys += [f"hot_start={{from: {name}-{night - 1}, mode: all}}"] * (count > 0)
            program = old if "upgrade" in way and count < OLD_NIGHTS else binary
            run(work, program, "train", "-c", "m.yaml", "--run-dir", f"{name}-{night}", *(f"--set={k}" for k in keys))
            result = json.loads((work / f"{name}-{night}/result.json").read_text())
            results[name] = {**result, "rows": result["rows"] + results[name]["rows"] if count else 0}
    return results


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("ways", nargs="*", default=WAYS)
    parser.add_argument("--mtps", default="mtps")
    parser.add_argument("--old", default="mtps")
    parser.add_argument("--other", action="append", default=[], metavar="NAME=PATH")
    parser.add_argument("--data", type=Path, default="datasets/kuairand-pure")
    parser.add_argument("--seeds", type=int, default=3)
    args = parser.parse_args()
    names = {"chain": args.mtps, "old": args.old} | dict(o.split("=", 1) for o in args.other)
    binaries = {name: Path(shutil.which(path) or path).resolve() for name, path in names.items()}
    old, days = binaries.pop("old"), read_days(args.data)
    metrics = [(task, "auc") for task in TASKS] + [("like", "pcoc")]
    print("| way | program | rows of the hot starts |", " | ".join(map(" ".join, metrics)), "|")
    for text in args.ways:
        way, results = dict(word.partition("=")[::2] for word in text.split("+")), []
        for seed in range(1, args.seeds + 1):
            with tempfile.TemporaryDirectory() as work:
                results.append(run_chains(Path(work), days, way, binaries, old, seed))
        for name in binaries:
            means = [statistics.mean(r[name]["eval"][task][metric] for r in results) for task, metric in metrics]
            rows = round(statistics.mean(r[name]["rows"] for r in results))
            print(f"| {text} | {name} | {rows:,} |", " | ".join(f"{m:.3f}" for m in means), "|", flush=True)


if __name__ == "__main__":
    main()

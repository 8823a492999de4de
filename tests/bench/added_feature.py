#!/usr/bin/env python3
"""Measures what a feature loses if `mtps retrain --hot` adds it (studies.md).

The default MMoE learns six days of KuaiRand-Pure without the feature. Three nights then add a day each to its folder,
and the last two days of the log are the test. The ways differ in how the first of these nights adds the feature:

  added      with default settings
  scratch    without --hot

Each cell has the median AUC over the seeds, and its range. For the second way, it has its gain over the first.
"""

import argparse
import json
import shutil
import statistics
import tempfile
from pathlib import Path

from late_labels import TASKS, TEST_DAYS, read_days, run, write

FEATURES = ["user_id", "video_id", "tab"]
NIGHTS = 3
WAYS = {"added": ["--hot"], "scratch": []}
Rows = list[list[str]]
Aucs = dict[str, float]  # by task


def retrain(program: Path, work: Path, features: list[str], seed: int, options: list[str]) -> Aucs:
    config = {"version": 2, "seed": seed, "data": {"train": "log", "time": "time_ms"}, "cluster": {"threads": 1}}
    (work / "m.yaml").write_text(json.dumps(config | {"features": features, "tasks": TASKS, "model": "mmoe"}))
    run(work, program, "retrain", "m.yaml", "--test=test.csv", "--publish=bundles", "--force", *options)
    result = json.loads((work / "runs/retrain/served/test.json").read_text())
    return {task: result["eval"][task]["auc"] for task in TASKS}


def run_nights(program: Path, days: list[Rows], feature: str, seed: int, way: str) -> list[Aucs]:
    first = len(days) - TEST_DAYS - NIGHTS
    with tempfile.TemporaryDirectory() as folder:
        work, nights = Path(folder), []
        write(work / "test.csv", [row for day in days[-TEST_DAYS:] for row in day])
        for day in range(first):
            write(work / f"log/{day}.csv", days[day])
        if "--hot" in WAYS[way]:
            retrain(program, work, [name for name in FEATURES if name != feature], seed, [])
        for day in range(first, first + NIGHTS):
            write(work / f"log/{day}.csv", days[day])
            nights.append(retrain(program, work, FEATURES, seed, WAYS[way] if day == first else ["--hot"]))
    return nights


def cell(values: list[float], form: str) -> str:
    return f"{statistics.median(values):{form}} ({min(values):{form}} to {max(values):{form}})"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mtps", default="mtps")
    parser.add_argument("--data", type=Path, default="datasets/kuairand-pure")
    parser.add_argument("--feature", choices=FEATURES, default="user_id")
    parser.add_argument("--seeds", type=int, default=3)
    args = parser.parse_args()
    program, days = Path(shutil.which(args.mtps) or args.mtps).resolve(), read_days(args.data)
    seeds = range(1, args.seeds + 1)
    aucs = {way: [run_nights(program, days, args.feature, seed, way) for seed in seeds] for way in WAYS}
    print("| night | way |", " | ".join(TASKS), "|\n" + "| --- " * (2 + len(TASKS)) + "|")
    for night in range(NIGHTS):
        for way in WAYS:
            pairs = [(own[night], added[night]) for own, added in zip(aucs[way], aucs["added"], strict=True)]
            if way == "added":
                cells = [cell([own[task] for own, _ in pairs], ".3f") for task in TASKS]
            else:
                cells = [cell([own[task] - added[task] for own, added in pairs], "+.3f") for task in TASKS]
            print(f"| {night + 1} | {way} |", " | ".join(cells), "|")


if __name__ == "__main__":
    main()

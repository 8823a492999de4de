#!/usr/bin/env python3
"""Runs a year of small hot nights on a window of four days, and prints what a night costs in each sixth of the year.

    year_of_nights.py MTPS [--nights N] [--model counters|feed|plain] [--keep FOLDER]

The log is that of tests/e2e/outcomes/season, with late rows and late likes. Ids and counters expire after ten days.
It needs GNU time.
"""

import argparse
import json
import os
import sys
import tempfile
from pathlib import Path

import pandas as pd

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e/outcomes/season"))
from exports import day_of
from story import Story
from team import COUNTERS, Team
from world import generate

# With so many rows a day, the bounded sample of learnt rows is full after half a year.
DAY_ROWS, EXPIRY_DAYS = 1500, 10


def megabytes(folder: Path) -> float:
    files = [Path(parent, name).lstat() for parent, _, names in os.walk(folder) for name in names]
    return sum({file.st_ino: file.st_size for file in files}.values()) / 1e6


def one_night(team: Team, night: int) -> dict[str, float]:
    videos = team.world.videos
    team.exports.videos = videos[videos["born"] > day_of(night) - 30]  # older ones have no views
    team.prepare(night)
    done = team.train(night)
    if done.returncode not in (0, 1):
        sys.exit(f"night {night}: {done.stderr}")
    user, system, peak = map(float, (team.folder / "used.txt").read_text().split()[-3:])
    return {"refused": done.returncode, "CPU s": user + system, "peak MB": peak / 1e3,
            "runs MB": megabytes(team.folder / "runs"), "versions MB": megabytes(team.folder / "served")}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("mtps", type=os.path.abspath)
    parser.add_argument("--nights", type=int, default=365)
    parser.add_argument("--model", choices=("counters", "feed", "plain"), default="counters")
    parser.add_argument("--keep", type=os.path.abspath, metavar="FOLDER", help="keep the files in this new folder")
    args = parser.parse_args()
    story = Story(1, frozenset({args.model, "window", "late-rows", "late-labels", "hot", "count-test", "log_mse"}), 0, 0)
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(args.keep or f"{scratch}/year")
        team = Team(generate(1, day_of(args.nights) + 1, DAY_ROWS), story, folder, args.mtps)
        team.commands[args.mtps][:0] = ["/usr/bin/time", "-o", "used.txt", "-f", "%U %S %M"]
        team.sets = [f"tables.default.evict.unseen_days={EXPIRY_DAYS}"]
        if team.has_counters:
            team.sets.append("data.counters=" + json.dumps([c | {"gap": f"{EXPIRY_DAYS} d"} for c in COUNTERS]))
        nights = pd.DataFrame([one_night(team, night) for night in range(1, args.nights + 1)])
    periods = pd.cut(nights.index + 1, [args.nights * k // 6 for k in range(7)])
    print(nights.groupby(periods).mean().rename_axis("nights").round(2).to_string())


if __name__ == "__main__":
    main()

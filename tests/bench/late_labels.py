#!/usr/bin/env python3
"""Five nights on KuaiRand-Pure, where 40 % of the likes arrive a day late (studies.md).

Each way ends on the same files, and is tested on the two days after them:

  anew      one training on the last night's files
  chain     a hot start each night, on the whole folder
  unmasked  the same, but every task learns yesterday again
  NAME      the chain of another binary, given as --other NAME=PATH
"""
import argparse
import collections
import csv
import json
import random
import shutil
import statistics
import subprocess
import tempfile
from pathlib import Path

TASKS = {"click": "is_click", "like": "is_like", "long_view": "long_view"}
COLUMNS = ["time_ms", "user_id", "video_id", "tab", *TASKS.values()]
NIGHTS, TEST_DAYS, LATE_SHARE = 5, 2, 0.4
CONFIG = {
    "version": 2,
    "cluster": {"threads": 1},
    "data": {"train": "log", "time": "time_ms"},
    "features": [{"names": ["user_id", "video_id", "tab"]}],
    "tasks": {task: {"label": column} for task, column in TASKS.items()},
    "model": {"type": "mmoe", "experts": {"count": 4, "layers": [32]}, "towers": {"layers": [16]}},
    "train": {"epochs": 1},
}


def read_days(folder):
    log = next(folder.glob("log_standard*.csv.zst"))
    text = subprocess.run(["zstdcat", log], check=True, capture_output=True, text=True).stdout
    days = collections.defaultdict(list)
    for row in csv.DictReader(text.splitlines()):
        days[row["date"]].append([row[column] for column in COLUMNS])
    return [days[date] for date in sorted(days)]


def write(path, rows):
    path.parent.mkdir(exist_ok=True)
    path.write_text("".join(",".join(row) + "\n" for row in [COLUMNS, *rows]))


def run(work, *command):
    done = subprocess.run(command, cwd=work, check=False, capture_output=True, text=True)
    if done.returncode:
        raise SystemExit(done.stderr)
    return done.stdout


def run_nights(work, days, binaries, seed):
    """Gives the result of each way's last night."""
    rng, results = random.Random(seed), {}
    (work / "m.yaml").write_text(json.dumps({**CONFIG, "seed": seed}))
    write(work / "test.csv", [row for day in days[-TEST_DAYS:] for row in day])
    last = len(days) - TEST_DAYS - 1
    first = last - NIGHTS
    for day in range(first):
        write(work / f"log/{day}.csv", days[day])
    for day in range(first, last + 1):
        early = [[*row[:5], "0", row[6]] if rng.random() < LATE_SHARE else row for row in days[day]]
        write(work / f"log/{day - 1}.csv", days[day - 1])
        write(work / f"log/{day}.csv", early)
        write(work / "two.csv", days[day - 1] + early)
        for way, binary in binaries.items():
            keys = ["data.eval=test.csv"] if day == last else []
            if way == "anew" and day < last:
                continue
            if way != "anew" and day > first:
                keys.append(f"hot_start={{from: {way}{day - 1}, mode: all}}")
            if way == "unmasked" and day > first:
                keys += ["data.train=two.csv", "hot_start.relearn=true"]
            run(work, binary, "train", "-c", "m.yaml", "--run-dir", f"{way}{day}", *(f"--set={k}" for k in keys))
            results[way] = json.loads((work / f"{way}{day}/result.json").read_text())
    return results


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--mtps", default="mtps")
    parser.add_argument("--data", type=Path, default="datasets/kuairand-pure")
    parser.add_argument("--other", action="append", default=[], metavar="NAME=PATH")
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--batch-size", type=int, default=256)
    args = parser.parse_args()
    CONFIG["train"]["batch_size"] = args.batch_size
    ways = dict.fromkeys(["anew", "chain", "unmasked"], args.mtps) | dict(o.split("=", 1) for o in args.other)
    binaries = {way: Path(shutil.which(name) or name).resolve() for way, name in ways.items()}
    days, results = read_days(args.data), []
    for seed in range(1, args.seeds + 1):
        with tempfile.TemporaryDirectory() as work:
            results.append(run_nights(Path(work), days, binaries, seed))
    metrics = [(task, "auc") for task in TASKS] + [("like", "pcoc")]
    print("| way | rows of the last night |", " | ".join(map(" ".join, metrics)), "|")
    for way in binaries:
        values = [[r[way]["eval"][task][metric] for r in results] for task, metric in metrics]
        cells = [f"{statistics.mean(v):.4f} ± {statistics.stdev(v):.4f}" for v in values]
        print(f"| {way} | {results[0][way]['rows']:,} |", " | ".join(cells), "|")


if __name__ == "__main__":
    main()

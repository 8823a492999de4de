#!/usr/bin/env python3
"""Adds a task to an unedited draft of `mtps init`, on later days.

    tests/bench/new_task.py [--mtps PROGRAM] [--seeds N] [--keep FOLDER] DATA...

DATA is a folder with KuaiRand-Pure's log, or with EB-NeRD as train.csv.zst and test.csv.zst
(data.md). The draft is made and trained on the first days, whose file lacks the new label. Each
other model learns only the later days. The cells are the mean AUC on the last days.
Needs the program zstd.
"""

from __future__ import annotations

import argparse
import csv
import json
import statistics
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
STARTS = {
    "cold start": [],
    "`hot_start.from`": ["hot_start.from=runs/old"],
    "with `mode: all`": ["hot_start.from=runs/old", "hot_start.mode=all"],
}


@dataclass(frozen=True)
class Log:
    """A data set. The later days and the test begin at these values of the column `time`."""

    files: str
    inputs: str
    old_labels: list[str]
    new_label: str
    time: str
    later: str
    test: str


LOGS = [
    Log(
        files="log_standard_*.csv.zst",
        inputs="user_id video_id hourmin time_ms duration_ms tab",
        old_labels=["is_click", "long_view"],
        new_label="is_like",
        time="date",
        later="20220501",
        test="20220504",
    ),
    Log(
        files="t*.csv.zst",
        inputs="impression_id page_article_id impression_time device_type article_id user_id "
        "is_sso_user gender postcode age is_subscriber session_id",
        old_labels=["click"],
        new_label="long_read",
        time="impression_time",
        later="2023-05-21 07",
        test="2023-05-23 07",
    ),
]


def output_of(command: list[str], work: Path) -> str:
    return subprocess.check_output(command, cwd=work, text=True)


def split(log: Log, data: Path, work: Path) -> None:
    """Writes first.csv, later.csv and test.csv."""
    parts: dict[str, list[dict[str, str]]] = {"first": [], "later": [], "test": []}
    for file in sorted(data.glob(log.files)):
        for row in csv.DictReader(output_of(["zstd", "-dc", str(file)], work).splitlines()):
            time = row[log.time]
            name = "first" if time < log.later else "later" if time < log.test else "test"
            parts[name].append(row)
    for name, rows in parts.items():
        columns = log.inputs.split() + log.old_labels
        if name != "first":
            columns.append(log.new_label)
        with (work / f"{name}.csv").open("w") as out:
            writer = csv.DictWriter(out, columns, extrasaction="ignore", lineterminator="\n")
            writer.writeheader()
            writer.writerows(rows)


def train(mtps: str, work: Path, name: str, sets: list[str]) -> dict[str, float]:
    """Gives each task's AUC."""
    command = [mtps, "train", "-q", "--json", "-c", "draft.yaml", f"--run-dir=runs/{name}"]
    command += [f"--set={entry}" for entry in [*sets, "cluster.threads=1"]]
    result = json.loads(output_of(command, work))["eval"]
    return {task: m["auc"] for task, m in result.items() if isinstance(m, dict)}


def print_row(name: str, tasks: list[str], runs: list[dict[str, float]]) -> None:
    cells = [
        f"{statistics.mean(run[task] for run in runs):.4f}" if task in runs[0] else ""
        for task in tasks
    ]
    print("|", " | ".join([name, *cells]), "|", flush=True)


def measure(args: argparse.Namespace, data: Path, work: Path) -> None:
    mtps = str(args.mtps.resolve())
    log = next((log for log in LOGS if any(data.glob(log.files))), None)
    if not log:
        raise SystemExit(f"{data}: expected KuaiRand-Pure or EB-NeRD; see --help")
    work.mkdir(parents=True, exist_ok=True)
    if not (work / "draft.yaml").exists():
        split(log, data, work)
        options = "init -q --data first.csv --eval test.csv -o draft.yaml --label"
        joins = [f"--join={data / table}" for table in args.join]
        output_of([mtps, *options.split(), *log.old_labels, *joins], work)
    tasks = [*log.old_labels, log.new_label]
    print("\n|", " | ".join([data.name, *tasks]), "|")
    print("| --- " * (1 + len(tasks)) + "|")
    print_row("the old model", tasks, [train(mtps, work, "old", [])])
    added = ["data.train.files=[later.csv]", f"tasks.{log.new_label}.label={log.new_label}"]
    for index, (name, sets) in enumerate(STARTS.items()):
        runs = [
            train(mtps, work, f"{index}-{seed}", [*added, *sets, f"seed={seed}"])
            for seed in range(1, args.seeds + 1)
        ]
        print_row(name, tasks, runs)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--mtps", type=Path, default=TOP / "build/release/bin/mtps")
    parser.add_argument("--seeds", type=int, default=3, help="of the later trainings")
    parser.add_argument("--keep", type=Path, help="folder whose drafts and runs are reused")
    parser.add_argument(
        "--join", action="append", default=[], help="a side table in DATA, as FILE:KEY"
    )
    parser.add_argument("data", nargs="+", type=Path, metavar="DATA")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        for data in args.data:
            measure(args, data.resolve(), (args.keep or Path(scratch)) / data.name)


if __name__ == "__main__":
    main()

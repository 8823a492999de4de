#!/usr/bin/env python3
"""One unedited draft for all tasks, against one draft for each task.

usage: task_drafts.py MTPS TRAIN.csv [TEST.csv] --labels COLUMN... [--quick] [--seeds N] [--keep FOLDER]

Without TEST.csv, the log needs a time, and the drafts hold out its newest tenth. The figure is the AUC,
within the lists if the log has lists. The standard error is that of the difference over the seeds, so
it leaves out the chance in the choice of the test rows.
"""

import argparse
import csv
import json
import math
import statistics
import subprocess
import tempfile
from pathlib import Path


def run(*words: object) -> str:
    return subprocess.check_output([str(w) for w in words], text=True)


def copy_without(source: Path, columns: set[str], target: Path) -> Path:
    with source.open() as old, target.open("w") as new:
        rows = csv.reader(old)
        header = next(rows)
        kept = [i for i, name in enumerate(header) if name not in columns]
        csv.writer(new, lineterminator="\n").writerows([row[i] for i in kept] for row in (header, *rows))
    return target


def measure(args: argparse.Namespace, labels: list[str], folder: Path) -> dict[str, list[float]]:
    """Gives each task's figure for each seed. The draft does not see the other labels."""
    folder.mkdir(parents=True)
    others = set(args.labels) - set(labels)
    draft, options = folder / "draft.yaml", ["--quick"] if args.quick else []
    for name, source in zip(("data", "eval"), args.files, strict=False):
        options += [f"--{name}", copy_without(source, others, folder / f"{name}.csv")]
    run(args.mtps, "init", "-v", "-o", draft, *options, "--label", *labels)
    metric = "list_auc" if "top_k" in draft.read_text() else "auc"
    train = [args.mtps, "train", draft, "-q", "--json", "--set=cluster.threads=1", f"--set=data.cache={folder}/cache"]
    results = [json.loads(run(*train, f"--set=seed={s}", f"--run-dir={folder}/{s}")) for s in range(1, args.seeds + 1)]
    return {label: [r["eval"][label][metric] for r in results] for label in labels}


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("mtps")
    parser.add_argument("files", nargs="+", type=Path)
    parser.add_argument("--labels", nargs="+", required=True)
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--keep")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        top = Path(args.keep or temporary).resolve()
        together = measure(args, args.labels, top / "together")
        for label in args.labels:
            both = together[label], measure(args, [label], top / "alone" / label)[label]
            one, alone = map(statistics.mean, both)
            error = math.sqrt(sum(map(statistics.variance, both)) / args.seeds)
            print(f"{label}: {one:.4f} together, {alone:.4f} alone, {one - alone:+.4f} ± {error:.4f}", flush=True)


if __name__ == "__main__":
    main()

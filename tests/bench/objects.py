#!/usr/bin/env python3
"""Measures one pass over a click log in a store, against one over the same files on disk.

The store is SeaweedFS behind a proxy that adds a delay to each request (tests/lib/store.py). Both
run on one half of the cores. The job and its rclone have the other half, as has the job that reads
from disk. The times are those of whole commands, and the two sides take turns.

MTPS names the program. The log has 26 ids and 13 numbers, like Criteo's.
"""

import argparse
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent.parent / "lib"))
from store import Store  # noqa: E402

MTPS = os.environ.get("MTPS", "mtps")
# Each model with its number of files, so that their passes take about equally long.
MODELS: dict[str, tuple[dict[str, object], int]] = {
    "dnn": ({"type": "dnn", "bottom": {"layers": [400, 400, 400]}, "towers": {"layers": []}}, 4),
    "lr": ({"type": "lr"}, 24),
}


def make_log(folder: Path, rows: int, files: int) -> None:
    """The files have the same rows, which makes no difference to a reader. Each ends with one of them again, so that it is no copy."""
    shape = ["--tasks=1", "--id-features=26", "--ids=100000", "--dense=13", "--eval-rows=1"]
    subprocess.run([MTPS, "data", "synth", "tasks", "-q", f"--rows={rows}", *shape, "-o", folder], check=True, capture_output=True)
    (folder / "log").mkdir()
    text = (folder / "train.csv").read_bytes()
    for i, row in enumerate(text.split(b"\n", files + 1)[1 : files + 1]):
        (folder / f"log/{i:03}.csv").write_bytes(text + row + b"\n")


def timed_pass(store: Store, folder: Path, files: list[str], model: dict[str, object], cores: list[int]) -> float:
    job = {
        "version": 2,
        "data": {"train": files, "one_pass": True},
        "features": [{"names": ["id0..25"]}, {"names": ["x0..12"], "kind": "dense"}],
        "tables": {"default": {"dim": 16}},
        "tasks": {"click": {"label": "task1"}},
        "model": model,
        "train": {"batch_size": 1024, "epochs": 1},
        "cluster": {"threads": len(cores)},
    }
    (folder / "job.json").write_text(json.dumps(job))
    shutil.rmtree(folder / "run", ignore_errors=True)
    command = ["taskset", "-c", ",".join(map(str, cores)), MTPS, "train", "-q", "-c", str(folder / "job.json")]
    start = time.monotonic()
    subprocess.run([*command, "--run-dir", folder / "run"], env=store.environment(), check=True, stdout=subprocess.DEVNULL)
    return time.monotonic() - start


def compare(store: Store, folder: Path, name: str, cores: list[int], args: argparse.Namespace) -> None:
    model, n_files = MODELS[name]
    sides = [[f"{root}/log/{i:03}.csv" for i in range(n_files)] for root in (folder, store.address)]
    before = len(store.requests())
    rounds = [[timed_pass(store, folder, files, model, cores) for files in sides] for _ in range(args.rounds)]
    local, remote = (n_files * args.rows / statistics.median(times) for times in zip(*rounds, strict=True))
    ratio = statistics.median(on_disk / in_store for on_disk, in_store in rounds)
    requests = (len(store.requests()) - before) // args.rounds
    print(f"| `{name}` | {local:,.0f} | {remote:,.0f} | {ratio:.2f} | {requests:,} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=80_000, help="of each file")
    parser.add_argument("--rounds", type=int, default=2)
    parser.add_argument("--delay", type=float, default=0.02, help="seconds")
    parser.add_argument("--models", nargs="+", choices=MODELS, default=list(MODELS))
    args = parser.parse_args()
    cores = sorted(os.sched_getaffinity(0))
    if len(cores) < 2:
        raise SystemExit("the store needs a core of its own, so two are needed")
    os.sched_setaffinity(0, cores[len(cores) // 2 :])
    with tempfile.TemporaryDirectory() as name, Store() as store:
        folder = Path(name)
        make_log(folder, args.rows, max(MODELS[model][1] for model in args.models))
        store.put(folder / "log", store.address + "/log")
        store.set(delay=args.delay)
        print("| model | from disk, rows/s | from the store, rows/s | ratio | requests |\n| --- | --- | --- | --- | --- |")
        for model in args.models:
            compare(store, folder, model, cores[: len(cores) // 2], args)


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Times a step with several lanes against a step with one, on one thread.

The trainings take steps in turn, as in in_turn.py. With --against, the same lanes of another mtps are timed instead of one lane.
"""

import argparse
import json
import os
from functools import partial
from pathlib import Path
from statistics import median
from typing import Any

from in_turn import BUILD, IDS_A_FEATURE, TOP, Step, measure, processor, speedup
from networks import BATCH, MOST_IDS, NETWORKS, TASKS
from workloads import GRAPHS, write_generated, write_models

KUAIRAND = TOP / "datasets" / "kuairand-pure"
DEFAULT_MMOE = {
    "data": {
        "train": str(KUAIRAND / "log_standard*"),
        "joins": [{"files": str(KUAIRAND / "video_features*"), "key": "video_id"}],
    },
    "features": ["user_id", "video_id", "author_id", "tab", "tag", "video_duration"],
    "tasks": {"click": "is_click", "long_view": "long_view"},
    "model": "mmoe",
}
WORKLOADS = ["default", "w2", "deep", "attention", *GRAPHS, *NETWORKS]


def settings(workload: str, data: Path) -> dict[str, Any]:
    if workload == "default":
        return DEFAULT_MMOE
    if workload == "w2":
        return {"include": str(TOP / "configs" / "kuairand-w2.yaml"), "vars": {"dir": str(KUAIRAND)}}
    if workload in NETWORKS:
        return {"version": 1, "include": str(data / "networks.yaml")} | NETWORKS[workload].settings()
    return {"version": 1, "include": str(data / f"{workload}.yaml")}


def command(mtps: Path, lanes: int, workload: str, data: Path, folder: Path) -> list[str | Path]:
    (folder / "job.yaml").write_text(json.dumps(settings(workload, data)))
    keys = {"data.cache": data / "cache", "cluster.threads": 1, "train.lanes": lanes, "train.epochs": 1000}
    if workload != "deep":  # which has its own; the automatic batch would grow with the epochs
        keys["train.batch_size"] = BATCH
    options = [f"--set={key}={value}" for key, value in keys.items()]
    return [mtps.resolve(), "train", "-q", folder / "job.yaml", "--run-dir", folder / "run", *options]


def milliseconds(steps: list[Step], phase: str) -> float:
    return 1e3 * median(step.get(phase, 0) for step in steps)


def differences(steps: list[Step], base: list[Step]) -> str:
    return ", ".join(f"{phase} {milliseconds(steps, phase) - milliseconds(base, phase):+.2f}" for phase in steps[-1])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mtps", type=Path, default=os.getenv("MTPS", str(BUILD / "release/bin/mtps")))
    parser.add_argument("--against", type=Path, help="another mtps")
    parser.add_argument("--lanes", type=int, default=8)
    parser.add_argument("--workloads", nargs="+", choices=WORKLOADS, default=WORKLOADS)
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--dir", type=Path, default=BUILD / "peers", help="keeps the rows for later runs")
    args = parser.parse_args()
    if args.rounds <= 1:
        parser.error("--rounds must be at least 2")
    data = args.dir.resolve()
    data.mkdir(parents=True, exist_ok=True)
    if not (data / "networks.npz").exists():
        write_generated(data, "networks", MOST_IDS, TASKS, 0, "", IDS_A_FEATURE)
    if not (data / "blocks.npz").exists():
        write_models(data)
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    sides = [(args.against, args.lanes) if args.against else (args.mtps, 1), (args.mtps, args.lanes)]
    print(f"medians and quartiles of {args.rounds} rounds, on {processor()}")
    print(f"| workload | the other's step, ms | time with {args.lanes} lanes over the other's | phases, ms more |")
    for workload in args.workloads:
        base, steps = measure([partial(command, mtps, lanes, workload, data) for mtps, lanes in sides], workload, data, args.rounds)
        time = 1e3 * median(sum(step.values()) for step in base)
        print(f"| {workload} | {time:.2f} | {speedup(base, steps)} | {differences(steps, base)} |", flush=True)


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Measures the first night of `mtps retrain --hot` after each step from LR to a grown MMoE or PLE (studies.md).

The model before a step learns eight days of KuaiRand-Pure. The night adds the ninth day to the log and drops the first,
and the last two days are the test. The night is run in these ways:

  unchanged  with --hot, but without the step
  hot        with --hot and the step
  variant    the same, but for growth with hot_start.relearn: true, for another optimiser with
             hot_start.state.sparse: reset, and for any other step with only the new day in data.train
  scratch    with the step, but without --hot

A cell has the mean AUC of each task over the seeds. For all ways but the first, it has the gain over the first in
thousandths, with its standard error. The exit code is 1 if growth is refused, or costs a task over 0.01 with any seed.
"""

import argparse
import json
import shutil
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from late_labels import TASKS, TEST_DAYS, read_days, write

MOST_LOSS = 0.01
RELEARN, RESET = "hot_start.relearn=true", "hot_start.state.sparse=reset"
TOWERS = "{type: two_tower, user: {features: [user_id, tab]}, item: {features: [video_id]}}"
NORMED = "{type: mmoe, experts: {norm: layer}}"
WAYS = ("unchanged", "hot", "variant", "scratch")


class Step(NamedTuple):
    name: str
    model: str  # before the step
    change: str
    variant: str = "data.train=8.csv"


STEPS = [
    Step("LR to two towers", "lr", f"model={TOWERS}"),
    Step("two towers to DNN", TOWERS, "model={type: dnn}"),
    Step("DNN to Wide & Deep", "dnn", "model={type: wide_deep}"),
    Step("DNN to DeepFM", "dnn", "model={type: deepfm}"),
    Step("DeepFM to shared bottom", "deepfm", "model={type: share_bottom}"),
    Step("shared bottom to MMoE", "share_bottom", "model={type: mmoe}"),
    Step("MMoE to CGC", "mmoe", "model={type: cgc}"),
    Step("CGC to PLE", "cgc", "model={type: ple}"),
    Step("a hidden layer in the gates", "mmoe", "model.gates.layers=[16]"),
    Step("layer norm", "mmoe", "model.experts.norm=layer"),
    Step("a fourth task", "mmoe", "tasks.glance={label: 'is_click and not long_view'}"),
    Step("4 to 8 experts", "mmoe", "model.experts.count=8", RELEARN),
    Step("1 to 2 own experts in CGC", "cgc", "model.experts.own=2", RELEARN),
    Step("experts of 64 to 128 units", "mmoe", "model.experts.layers=[128]", RELEARN),
    Step("the same with layer norm", NORMED, "model.experts.layers=[128]", RELEARN),
    Step("towers of 32 to 64 units", "mmoe", "model.towers.layers=[64]", RELEARN),
    Step("`dim` from 16 to 32", "mmoe", "tables.default.dim=32", RELEARN),
    Step("`rowwise_adagrad`", "mmoe", "tables.default.optimizer=rowwise_adagrad", RESET),
    Step("`ftrl`", "mmoe", "tables.default.optimizer=ftrl", RESET),
]


class Night(NamedTuple):
    aucs: list[float]  # by task; empty if nothing could be loaded
    is_refused: bool


class Ladder:
    """Runs the nights of one seed in one folder. Each begins from a copy of the state before its step."""

    def __init__(self, program: Path, work: Path, days: list[list[list[str]]], seed: int) -> None:
        self.program, self.work, self.seed = program, work, seed
        self.starts: dict[str, Path] = {}
        self.unchanged: dict[str, Night] = {}
        self.files = [f"{day}.csv" for day in range(len(days) - TEST_DAYS)]
        for name, rows in zip(self.files, days, strict=False):
            write(work / name, rows)
        write(work / "test.csv", [row for day in days[-TEST_DAYS:] for row in day])

    def retrain(self, model: str, files: list[str], start: Path | None, *sets: str) -> Night:
        state = self.work / "state"
        shutil.rmtree(state, ignore_errors=True)
        if start:
            shutil.copytree(start, state, symlinks=True)
        config = {"version": 2, "seed": self.seed, "data": {"train": files, "time": "time_ms"}, "tasks": TASKS}
        config |= {"features": ["user_id", "video_id", "tab"], "cluster": {"threads": 1}}
        (self.work / "m.yaml").write_text(json.dumps(config))
        command = [str(self.program), "retrain", "m.yaml", "--test=test.csv", "--runs=state/runs"]
        command += ["--publish=state/bundles", *(["--hot", "--set=hot_start.resize=pad"] if start else [])]
        command += [f"--set={key}" for key in (f"model={model if '{' in model else {'type': model}}", *sets)]
        done = subprocess.run(command, cwd=self.work, check=False, capture_output=True, text=True)
        if "no table or tensor" in done.stderr:
            return Night([], True)
        if done.returncode not in (0, 1):
            sys.exit(done.stderr)
        result = json.loads((state / "runs/current/test.json").read_text())
        return Night([result["eval"][task]["auc"] for task in TASKS], done.returncode == 1)

    def take(self, step: Step) -> dict[str, Night]:
        model, window = step.model, self.files[1:]
        if model not in self.starts:
            self.retrain(model, self.files[:-1], None)
            self.starts[model] = (self.work / "state").rename(self.work / f"start{len(self.starts)}")
            self.unchanged[model] = self.retrain(model, window, self.starts[model])
        nights = {"unchanged": self.unchanged[model]}
        nights["hot"] = self.retrain(model, window, self.starts[model], step.change)
        nights["variant"] = self.retrain(model, window, self.starts[model], step.change, step.variant)
        nights["scratch"] = self.retrain(model, window, None, step.change)
        return nights


def gains(seeds: list[dict[str, Night]], way: str) -> list[list[float]]:
    """Gives the gains over the unchanged model, by task and seed."""
    return [[s[way].aucs[k] - s["unchanged"].aucs[k] for s in seeds] for k in range(len(TASKS))]


def cell(seeds: list[dict[str, Night]], way: str) -> str:
    if way not in seeds[0]:
        return ""
    if not seeds[0][way].aucs:
        return "loads nothing"
    if way == "unchanged":
        parts = [f"{statistics.mean(s[way].aucs[k] for s in seeds):.3f}" for k in range(len(TASKS))]
    else:
        parts = [
            f"{round(1000 * statistics.mean(g)):+d} ± {1000 * statistics.stdev(g) / len(g) ** 0.5:.0f}"
            for g in gains(seeds, way)
        ]
    n_refused = sum(s[way].is_refused for s in seeds)
    return ", ".join(parts) + (f"; {n_refused} refused" if n_refused else "")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mtps", default="mtps")
    parser.add_argument("--data", type=Path, default="datasets/kuairand-pure")
    parser.add_argument("--seeds", type=int, default=3, choices=range(2, 100), metavar="N")
    parser.add_argument("--only", default="", help="takes only the steps with this text in their names")
    args = parser.parse_args()
    program, days = Path(shutil.which(args.mtps) or args.mtps).resolve(), read_days(args.data)
    print(f"| step ({', '.join(TASKS)}) |", " | ".join(WAYS), "|\n" + "| --- " * (1 + len(WAYS)) + "|")
    n_refused, loss = 0, 0.0
    with tempfile.TemporaryDirectory() as folder:
        ladders = [Ladder(program, Path(folder, str(seed)), days, seed) for seed in range(1, args.seeds + 1)]
        for step in (step for step in STEPS if args.only in step.name):
            seeds = [ladder.take(step) for ladder in ladders]
            print(f"| {step.name} |", " | ".join(cell(seeds, way) for way in WAYS), "|", flush=True)
            if step.variant == RELEARN:
                n_refused += sum(s["hot"].is_refused for s in seeds)
                loss = max(loss, -min(map(min, gains(seeds, "hot"))))
    print(f"\nWith growth, {n_refused} nights were refused, and the largest loss of AUC was {loss:.4f}.")
    return int(n_refused > 0 or loss > MOST_LOSS)


if __name__ == "__main__":
    sys.exit(main())

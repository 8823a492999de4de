"""Times the jobs of pauses.sh, from the moments at which they report their steps.

usage: pauses.py LAYOUT ROUNDS OLD NEW COMMAND..., where the word PROGRAM stands for each program in turn.

A save's pause is what it adds to the time between two steps. A resume lasts from the command's start to its first step.
"""

import json
import shutil
import subprocess
import sys
import time
from pathlib import Path
from statistics import median

WARM_STEP, SAVED_STEP, LAST_STEP = 2, 10, 11


def step_times(command: list[str], steps: int) -> dict[int, float]:
    """Trains until that step. Returns the seconds from the start to the end of each step."""
    options = ["--run-dir", "run", "--set", f"train.epochs={steps}", "--set", f"checkpoint.every={SAVED_STEP} steps"]
    start = time.time()
    job = subprocess.run(command + options, capture_output=True, text=True, check=False)
    if job.returncode:
        sys.exit(job.stderr)
    lines = map(json.loads, Path("run/metrics.jsonl").read_text().splitlines())
    return {line["step"]: line["t"] - start for line in lines if line["kind"] == "train"}


def measure(command: list[str], program: str) -> dict[str, float]:
    command = [program if word == "PROGRAM" else word for word in command]
    shutil.rmtree("run", ignore_errors=True)
    ends = step_times(command, LAST_STEP)
    step = (ends[SAVED_STEP] - ends[WARM_STEP]) / (SAVED_STEP - WARM_STEP)
    pause = ends[LAST_STEP] - ends[SAVED_STEP] - step
    return {"step": step, "pause": pause, "resume": step_times(command, LAST_STEP + 1)[LAST_STEP + 1]}


def main() -> None:
    layout, rounds, old, new, *command = sys.argv[1:]
    pairs = [(measure(command, old), measure(command, new)) for _ in range(int(rounds))]
    for name in pairs[0][0]:
        before, after = (1000 * median(pair[i][name] for pair in pairs) for i in range(2))
        ratios = [b[name] / a[name] for a, b in pairs]
        print(
            f"{layout:8}{name:7} old {before:8.1f} ms  new {after:8.1f} ms  "
            f"ratio {median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
        )


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Estimates how much faster whole commands are on a large host than on one core, on a machine with few cores.

  draft   `mtps init --quick` on a week of text files, and the training of that draft with its holdout
  short   the training of a short file that names only the data, seven ids, two tasks and `model: mmoe`

Each command begins with an empty cache, and runs twice in a round. The base is its processor time when it sees one core.
Then it runs with all the threads of the large host, and own_cores.c finds the longest path through their processor times.
That path leaves out disks and the competition for memory bandwidth. It includes the cold caches of threads that take turns.
The table has the medians of the rounds, and the range of their speed-ups.

A thread that steals work would take that of all threads that wait for a real core, and so look too busy. Steps do not
steal if there are more threads than cores, so the program is shown one core less than it has threads.

The script needs NumPy and a C compiler. Nothing else should run, and no quota may limit the processor time."""

import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np

HERE = Path(__file__).resolve().parent
FIRST_DAY, DAY = 19676, 86400
USERS, VIDEOS = 200_000, 400_000
OF_USER = {"city_id": 400, "device_id": 3000}
OF_VIDEO = {"author_id": 50_000, "music_id": 40_000, "tag_id": 300}
SHORT_FILE = f"""version: 2
data: {{train: "../[1-7].csv", eval: ../8.csv}}
features: [user_id, video_id, {", ".join(OF_USER | OF_VIDEO)}]
tasks: [click, finish]
model: mmoe
"""
TRAIN = "train job.yaml --run-dir run --set cluster.threads={threads}"
JOBS = {"draft": ["init --quick --force --data ../[1-7].csv --label click finish -o job.yaml", TRAIN], "short": [TRAIN]}


def write_days(folder: Path, rows: int) -> None:
    """A week of a million rows has about half a million ids. The eighth day tests the short file."""
    rng = np.random.default_rng(0)

    def popular(ids: int, n: int, skew: float) -> np.ndarray:
        return (ids * rng.random(n) ** skew).astype(int)

    of_user = {name: popular(ids, USERS, 2.5) for name, ids in OF_USER.items()}
    of_video = {name: popular(ids, VIDEOS, 2.5) for name, ids in OF_VIDEO.items()}
    of_video["duration"] = rng.lognormal(3, 0.7, VIDEOS).astype(int)
    user_logits, video_logits = rng.normal(-1, 0.9, (2, USERS)), rng.normal(0, 0.7, (2, VIDEOS))
    for day in range(1, 9):
        user, video = popular(USERS, rows, 3.5), popular(VIDEOS, rows, 4)
        click, finish = rng.logistic(size=(2, rows)) < user_logits[:, user] + video_logits[:, video]
        table = {"ts": (FIRST_DAY + day) * DAY + np.sort(rng.integers(DAY, size=rows))}
        table |= {"user_id": user + 10**8, "video_id": video + 7 * 10**9, "click": click, "finish": finish}
        table |= {name: v[user] for name, v in of_user.items()} | {name: v[video] for name, v in of_video.items()}
        np.savetxt(folder / f"{day}.csv", np.column_stack(list(table.values())), "%d", ",", header=",".join(table), comments="")


def seconds_of(program: Path, command: str, cores: int, folder: Path) -> float:
    libraries = ["own_cores.so", "more_cores.so"] if cores > 1 else ["more_cores.so"]
    report = folder / "seconds"
    env = os.environ | {"LD_PRELOAD": " ".join(str(folder.parent / name) for name in libraries)}
    env |= {"SEEN_CORES": str(max(cores - 1, 1)), "OWN_CORES_REPORT": str(report)}
    before = sum(os.times()[2:4])
    words = [program.resolve(), *command.format(threads=cores).split()]
    done = subprocess.run(words, cwd=folder, env=env, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(done.stderr)
    if cores == 1:
        return sum(os.times()[2:4]) - before
    seconds = sum(map(float, report.read_text().split()))  # child processes count as serial
    report.unlink()
    return seconds


def run_job(program: Path, job: str, cores: int, work: Path) -> list[float]:
    with tempfile.TemporaryDirectory(dir=work) as folder:
        Path(folder, "job.yaml").write_text(SHORT_FILE)
        return [seconds_of(program, command, cores, Path(folder)) for command in JOBS[job]]


def print_rows(job: str, program: Path, rounds: list[list[list[float]]]) -> None:
    """`rounds` has the seconds by round, number of cores and command."""
    for command, (one, many) in zip(JOBS[job], np.transpose(rounds), strict=True):
        gains = one / many
        cells = [f"{job}: {command.split()[0]}", str(program), *(f"{np.median(v):.1f}" for v in (one, many, gains))]
        print("|", " | ".join(cells), f"| {gains.min():.1f} to {gains.max():.1f} |", flush=True)


def main(work: Path) -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=Path, nargs="+", metavar="PROGRAM")
    parser.add_argument("--cores", type=int, default=32, help="of the large host (default: 32)")
    parser.add_argument("--rows", type=int, default=1_000_000, help="of the week (default: a million)")
    parser.add_argument("--rounds", type=int, default=3, help="(default: 3)")
    parser.add_argument("--only", choices=JOBS)
    args = parser.parse_args()
    for name in ("own_cores", "more_cores"):
        flags = ["-O2", "-D_GNU_SOURCE", "-shared", "-fPIC"]
        subprocess.run(["cc", *flags, "-o", work / f"{name}.so", HERE / f"{name}.c"], check=True)
    write_days(work, args.rows // 7)
    print(f"| command | program | seconds on one core | on {args.cores} cores | speed-up | range |\n" + "| --- " * 6 + "|")
    for job in [args.only] if args.only else JOBS:
        rounds = [
            [[run_job(program, job, cores, work) for cores in (1, args.cores)] for program in args.programs]
            for _ in range(args.rounds)
        ]
        for i, program in enumerate(args.programs):
            print_rows(job, program, [one_round[i] for one_round in rounds])


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        main(Path(temporary))

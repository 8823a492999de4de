#!/usr/bin/env python3
"""A chain of daily hot starts from an unedited ranking draft, against training anew on all days.

usage: hot_chain.py MTPS [--log CSV --labels OLD... NEW] [--days N] [--seeds N]
                    [--set K=V] [--daily K=V...] [--keep FOLDER]

`mtps init --quick` drafts a model on the first day. Each later day is a hot start on that day's file,
with the keys of --daily. Halfway, the last label becomes a task.
Both models are tested on two further days. A given log is
in the order of time, and is cut into days of equal size. Without one, the log is generated: lists of
impressions, in which items come and go. Times are processor seconds.
"""

import argparse
import json
import math
import os
import random
import statistics
import subprocess
import tempfile
from pathlib import Path

TEST_DAYS = 2
LISTS, LIST_ROWS = 1200, 8  # of a generated day
USERS, TOPICS, LIVE_ITEMS, NEW_ITEMS = 2000, 8, 300, 30


def generate(days: int) -> list[str]:
    rng = random.Random(1)
    users = [(rng.randrange(TOPICS), [rng.gauss(0, 0.5) for _ in range(3)]) for _ in range(USERS)]
    items = [[rng.gauss(0, 0.7) for _ in range(3)] for _ in range(LIVE_ITEMS + NEW_ITEMS * days)]
    lines = ["time,request_id,user_id,item_id,topic,click,finish,like\n"]
    for request in range(days * LISTS):
        user, oldest = rng.randrange(USERS), request * NEW_ITEMS // LISTS
        taste, habits = users[user]
        for item in rng.sample(range(oldest, oldest + LIVE_ITEMS), LIST_ROWS):
            logits = [h + q + (item % TOPICS == taste) - 1.8 for h, q in zip(habits, items[item], strict=True)]
            labels = ",".join(str(int(rng.random() < 1 / (1 + math.exp(-z)))) for z in logits)
            time = 1_700_006_400 + request * 86400 // LISTS
            lines.append(f"{time},r{request},u{user},i{item},t{item % TOPICS},{labels}\n")
    return lines


def write_days(lines: list[str], days: int) -> None:
    size = (len(lines) - 1) // (days + TEST_DAYS)
    Path("log").mkdir(exist_ok=True)
    for day in range(days):
        Path(f"log/{day:03}.csv").write_text("".join(lines[:1] + lines[1 + day * size :][:size]))
    Path("test.csv").write_text("".join(lines[:1] + lines[1 + days * size :]))


def run(args: argparse.Namespace, *words: str) -> str:
    done = subprocess.run([args.mtps, *words], capture_output=True, text=True, check=False)
    if done.returncode:
        raise SystemExit(done.stderr)
    return done.stdout


def train(args: argparse.Namespace, folder: str, sets: list[str]) -> float:
    before = os.times()
    sets = ["cluster.threads=1", f"data.cache={folder}/cache", *sets, *args.set]
    run(args, "train", "-c", "draft.yaml", "--run-dir", folder, *(f"--set={s}" for s in sets))
    after = os.times()
    return after.children_user + after.children_system - before.children_user - before.children_system


def test(args: argparse.Namespace, folder: str) -> list[float]:
    result = json.loads(run(args, "eval", folder, "test.csv", "--set=data.eval_counters=continued", "--json"))
    return [result["eval"][label]["auc"] for label in args.labels]


def compare(args: argparse.Namespace, seed: int) -> tuple[list[float], list[float]]:
    sets, seconds = [f"seed={seed}"], []
    for day in range(args.days + 1):
        if day == (args.days + 1) // 2:
            sets.append(f"tasks.{args.labels[-1]}.label={args.labels[-1]}")
        start = [f"hot_start={{from: seed{seed}/{day - 1}, mode: all}}", *args.daily] if day else []
        folder = f"seed{seed}/{day}"
        seconds.append(train(args, folder, [f"data.train.files=log/{day:03}.csv", *sets, *start]))
        newest = max(Path(folder).glob("checkpoints/step-*"))
        state = sum(f.stat().st_size for f in [newest / "train_state.h5", *newest.glob("counters-*.bin")])
        print(f"seed {seed}  day {day:2}  {seconds[-1]:5.1f} s  {state / 1e6:5.1f} MB of state", flush=True)
    growth = statistics.mean(seconds[-3:]) / statistics.mean(seconds[1:4])
    print(f"seed {seed}: the last three hot starts take {growth:.2f} times as long as the first three")
    train(args, f"seed{seed}/anew", ["data.train.files=log", *sets])
    return test(args, folder), test(args, f"seed{seed}/anew")


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("mtps", type=os.path.abspath)
    parser.add_argument("--log", type=Path)
    parser.add_argument("--labels", nargs="+", default=["click", "finish", "like"])
    parser.add_argument("--days", type=int, default=20)
    parser.add_argument("--daily", nargs="+", default=[])
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--set", action="append", default=[])
    parser.add_argument("--keep")
    args = parser.parse_args()
    lines = args.log.read_text().splitlines(True) if args.log else generate(args.days + 1 + TEST_DAYS)
    with tempfile.TemporaryDirectory() as temporary:
        if args.keep:
            os.makedirs(args.keep)
        os.chdir(args.keep or temporary)
        write_days(lines, args.days + 1)
        run(args, "init", "--quick", "--data", "log/000.csv", "-o", "draft.yaml", "--label", *args.labels[:-1])
        results = [compare(args, seed) for seed in range(1, args.seeds + 1)]
    for k, label in enumerate(args.labels):
        chain, anew = (statistics.mean(r[side][k] for r in results) for side in (0, 1))
        print(f"{label}: AUC {chain:.4f} after the chain, {anew:.4f} anew, {chain - anew:+.4f}")


if __name__ == "__main__":
    main()

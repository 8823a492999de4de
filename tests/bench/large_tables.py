#!/usr/bin/env python3
"""Times the commands on a model with ten large embedding tables.

ratios    The size of an embedding row, and the speed of training, saving, a hot start, its plan and predict.
          The commands take turns in each round, and the result has the medians of the rounds.
          50 million embedding rows need 10 GB of memory and 20 GB of disk.
life      Trains and saves a model with bf16 and row-wise AdaGrad, resumes it on two servers, adds a task by a
          hot start, exports it as int8 and serves one request. It keeps at most two checkpoints.
          200 million embedding rows need 40 GB of disk.

Both also save once while they train. Every command that reads a checkpoint or a bundle begins with a cold cache.
MTPS names the program. Nothing else should run.
"""

import argparse
import contextlib
import json
import os
import random
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import Any

TOP = Path(__file__).resolve().parents[2]
MTPS = Path(os.environ.get("MTPS", TOP / "build/release/bin/mtps")).resolve()
TABLES, BATCH = 10, 4096
BLOCK = 10_000  # examples whose ids begin with the same digits
SMALL_TABLE_IDS = 50_000
TIMED_STEPS, LOGGED_STEPS = 240, 20
COMMITTED = r"committed step=(?P<step>\d+) .* secs=(?P<secs>\S+) paused=(?P<paused>\S+)"
FEATURES = [f"f{i}" for i in range(TABLES)]
MODEL = f"""version: 2
name: large
data: {{train: log.csv, cache: cache}}
features: [{{names: [{", ".join(FEATURES)}]}}]
tables: {{default: {{dim: 16}}}}
tasks: {{click: {{label: click}}}}
model: {{type: share_bottom, bottom: {{layers: [16], activation: tanh}}, towers: {{layers: [8], activation: tanh}}}}
train: {{batch_size: {BATCH}}}
log: {{every: {LOGGED_STEPS} steps}}
checkpoint: {{every: never}}
"""
NEW_TASK = """version: 2
include: first.yaml
data: {train: known.csv}
tasks: {like: {label: like}}
hot_start: {from: run, mode: sparse}
"""
COMPACT = ("tables.default.dtype=bf16", "tables.default.optimizer=rowwise_adagrad")

# ---- files ----


def block_pieces(seed: int) -> list[bytes]:
    """The text of a block, cut before each id. Joining the pieces with a number puts that in front of all ids."""
    rng = random.Random(seed)
    columns = [[f"@{i:04d}" for i in rng.sample(range(BLOCK), BLOCK)] for _ in FEATURES]
    columns += [
        [str(int(rng.random() < rate)) for _ in range(BLOCK)] for rate in (0.25, 0.05)
    ]
    return (
        "".join(",".join(line) + "\n" for line in zip(*columns, strict=True))
        .encode()
        .split(b"@")
    )


def write_logs(logs: dict[str, tuple[int, int]]) -> None:
    """Each file has a number of examples and of ids. Every column goes through its ids again and again."""
    blocks = [block_pieces(seed) for seed in range(3)]
    for name, (examples, ids) in logs.items():
        with open(name, "wb") as out:
            out.write(",".join([*FEATURES, "click", "like\n"]).encode())
            for first in range(0, examples, BLOCK):
                text = (b"%d" % (1 + first % ids // BLOCK)).join(
                    blocks[first // BLOCK % len(blocks)]
                )
                if examples - first < BLOCK:
                    text = b"".join(text.splitlines(keepends=True)[: examples - first])
                out.write(text)


def files_in(folder: str) -> list[Path]:
    return [
        Path(parent, name) for parent, _, names in os.walk(folder) for name in names
    ]


def bytes_in(folder: str) -> int:
    total = 0
    for file in files_in(folder):
        with contextlib.suppress(FileNotFoundError):  # a running job renames its files
            total += file.stat().st_size
    return total


def drop_from_cache(folder: str) -> None:
    for file in files_in(folder):
        with open(file, "rb") as opened:
            os.fsync(opened.fileno())  # dirty pages would stay
            os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def steps_of(run: str) -> list[dict[str, Any]]:
    """The records of the training steps that a run has logged so far."""
    path = Path(run, "metrics.jsonl")
    whole_lines = path.read_text().split("\n")[:-1] if path.exists() else []
    return [
        record for record in map(json.loads, whole_lines) if record["kind"] == "train"
    ]


def examples_per_second(run: str) -> float:
    return statistics.median(record["rows_per_s"] for record in steps_of(run))


# ---- commands ----


def working_processes(pid: int) -> list[int]:
    """The process itself, or the ranks if it has started some."""
    children = []
    with contextlib.suppress(OSError):
        for listed in Path(f"/proc/{pid}/task").glob("*/children"):
            children += listed.read_text().split()
    return [leaf for child in children for leaf in working_processes(int(child))] or [
        pid
    ]


def peak_memory(pid: int) -> int:
    with contextlib.suppress(OSError):
        if found := re.search(
            r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text()
        ):
            return 1024 * int(found[1])
    return 0


class Command:
    """Runs a command, and keeps its seconds, its log, the peak memory of all its ranks and the peak of the disk.

    Once `done` returns true, the command is killed. That saves the time of a checkpoint that nothing would read.
    """

    def __init__(
        self,
        *words: object,
        done: Callable[["Command"], bool] | None = None,
    ) -> None:
        self.lines: list[tuple[float, str]] = []
        self.memory = self.disk = 0
        self.killed = False
        self.ended = threading.Event()
        self.start = time.monotonic()
        process = subprocess.Popen(
            list(map(str, words)),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        self.pid = process.pid
        watcher = threading.Thread(
            target=self.watch, args=(process.pid, done), daemon=True
        )
        watcher.start()
        for line in process.stdout:
            self.lines.append((time.monotonic() - self.start, line))
        self.seconds = time.monotonic() - self.start
        self.ended.set()
        watcher.join()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        self.memory = max(self.memory, 1024 * usage.ru_maxrss)
        self.disk = max(self.disk, bytes_in("."))
        if not self.killed and (done or process.returncode):
            log = "".join(line for _, line in self.lines[-20:])
            sys.exit(
                f"{log}error: `{' '.join(process.args)}` failed, with exit code {process.returncode}"
            )

    def watch(self, pid: int, done: Callable[["Command"], bool] | None) -> None:
        while not self.ended.wait(0.2):
            ranks = working_processes(pid)
            self.memory = max(self.memory, sum(map(peak_memory, ranks)))
            self.disk = max(self.disk, bytes_in("."))
            if done and not self.killed:
                try:
                    self.killed = done(self)
                except OSError as error:
                    self.lines.append((0, f"{error}\n"))
                    done = None
                if self.killed or not done:
                    for rank in ranks:
                        with contextlib.suppress(ProcessLookupError):
                            os.kill(rank, signal.SIGKILL)

    def find(self, pattern: str) -> tuple[float, re.Match[str]] | None:
        """The first line of the log that matches, with its time."""
        return next(
            (
                (at, found)
                for at, line in self.lines
                if (found := re.search(pattern, line))
            ),
            None,
        )

    def loading_seconds(self) -> float:
        return (
            self.find("hot start from .* loaded|resumed from")[0]
            - self.find("rows to train on")[0]
        )

    def saving_seconds(self) -> float:
        return float(self.find(COMMITTED)[1]["secs"])


def train(config: str, run: str, *keys: str) -> list[object]:
    return [
        MTPS,
        "train",
        "-v",
        "-c",
        config,
        "--run-dir",
        run,
        *(word for key in keys for word in ("--set", key)),
    ]


def train_until(step: int, run: str, command: list[object]) -> Command:
    """Trains without saving, until this step is logged. The command must have far more steps."""
    return Command(
        *command, done=lambda _: any(record["step"] >= step for record in steps_of(run))
    )


def from_cold_cache(folder: str, *words: object) -> Command:
    drop_from_cache(folder)
    return Command(*words)


class SaveDuringTraining:
    """Asks a job of one process for a checkpoint once a step is logged, and lets it train until the commit.

    The TIMED_STEPS up to that step give its usual speed. The command must have far more steps.
    """

    def __init__(self, step: int, run: str, words: list[object]) -> None:
        self.asked_step, self.run = step, run
        self.memory_before = 0
        self.command = Command(*words, done=self.is_over)
        commit = self.command.find(COMMITTED)[1]
        self.step = int(commit["step"])
        self.seconds, self.pause = float(commit["secs"]), float(commit["paused"])
        speeds = {record["step"]: record["rows_per_s"] for record in steps_of(run)}
        self.speed_before = statistics.median(
            speed for at, speed in speeds.items() if step - TIMED_STEPS < at <= step
        )
        # Unlike a median, this mean counts the steps that had to wait.
        self.speed = statistics.harmonic_mean(
            [speed for at, speed in speeds.items() if at > self.step]
        )

    def is_over(self, command: Command) -> bool:
        step = max((record["step"] for record in steps_of(self.run)), default=0)
        if step >= self.asked_step and not self.memory_before:
            self.memory_before = command.memory
            os.kill(command.pid, signal.SIGUSR1)
        if command.find("checkpoint at step .* failed"):
            raise OSError("the checkpoint could not be written")
        commit = command.find(COMMITTED)
        return commit is not None and step > int(commit[1]["step"])

    def figures(self) -> dict[str, float]:
        return {
            "saving during training, s": self.seconds,
            "pause for that save, ms": 1000 * self.pause,
            "speed of training during it, over that before": self.speed
            / self.speed_before,
            "peak memory before it, GB": self.memory_before / 1e9,
            "peak memory with it, GB": self.command.memory / 1e9,
        }


# ---- ratios ----


def bytes_of_a_row(run: str) -> float:
    tables = steps_of(run)[-1]["tables"]
    return tables["bytes"] / tables["rows"]


def smaller_rows(ids: int) -> dict[str, float]:
    """These sizes are the same in every round, so they are measured once."""
    steps = -(-ids // BATCH)
    figures = {}
    for name, keys in (
        ("in bf16 with row-wise AdaGrad", COMPACT),
        ("one wide weight", ("tables.default.dim=1",)),
    ):
        train_until(
            steps, "sized", train("first.yaml", "sized", *keys, "train.epochs=1000")
        )
        figures[f"bytes for a row with its index: {name}"] = bytes_of_a_row("sized")
        shutil.rmtree("sized")
    return figures


def timed_steps(run: str, *keys: str) -> float:
    """Trains the model with the new task, and returns its examples per second."""
    train_until(TIMED_STEPS, run, train("next.yaml", run, *keys, "train.epochs=1000"))
    speed = statistics.median(
        record["rows_per_s"]
        for record in steps_of(run)
        if record["step"] <= TIMED_STEPS
    )
    shutil.rmtree(run)
    return speed


def one_round() -> dict[str, float]:
    """Leaves the trained model in `run`."""
    shutil.rmtree("run", ignore_errors=True)
    saving = Command(*train("first.yaml", "run")).saving_seconds()
    size = bytes_in("run/checkpoints")
    writing = Command(
        "dd", "if=/dev/zero", "of=zeros", "bs=1M", f"count={size >> 20}", "conv=fsync"
    ).seconds
    os.remove("zeros")
    drop_from_cache("run")
    reading = Command("sh", "-c", 'cat "$@" >/dev/null', "sh", *files_in("run/checkpoints")).seconds
    drop_from_cache("run")
    # All ids would be new to the added task's own tables, which the run on small tables lacks.
    shared_only = train("next.yaml", "next", "train.epochs=1000", "tasks.like.own_dim=0")
    save = SaveDuringTraining(TIMED_STEPS, "next", shared_only)
    shutil.rmtree("next")
    hot_start, known = save.command, save.speed_before
    small = timed_steps("few", "data.train=few.csv", "hot_start=null")
    plan = from_cold_cache(
        "run", MTPS, "hotstart", "plan", "-c", "next.yaml", "--set", "data.train=20000.csv"
    )
    many, few = (
        from_cold_cache("run", MTPS, "predict", "--ckpt", "run", "-i", f"{n}.csv", "-o", "scores.csv")
        for n in (20000, 100)
    )
    return {
        "bytes for a row with its index: 16 weights with AdaGrad": bytes_of_a_row(
            "run"
        ),
        "training on new ids, examples/s": examples_per_second("run"),
        "training on known ids, examples/s": known,
        "training on small tables, examples/s": small,
        "speed on known ids, over that on small tables": known / small,
        "checkpoint, GB": size / 1e9,
        "saving, s": saving,
        "dd with fsync, s": writing,
        "speed of saving, over that of dd": writing / saving,
        **save.figures(),
        "reading from a cold cache, s": reading,
        "loading for a hot start, s": hot_start.loading_seconds(),
        "speed of that loading, over that of reading": reading
        / hot_start.loading_seconds(),
        "hotstart plan, s": plan.seconds,
        "time of the plan, over that of reading": plan.seconds / reading,
        "predict of 20,000 examples, s": many.seconds,
        "predict of 20,000 examples, peak MB": many.memory / 1e6,
        "predict of 100 examples, s": few.seconds,
        "predict of 100 examples, peak MB": few.memory / 1e6,
    }


def number(x: float) -> str:
    return f"{x:,.0f}" if x >= 1000 else f"{x:.1f}" if x >= 10 else f"{x:.2f}"


def ratios(ids: int, args: argparse.Namespace) -> None:
    timed = TIMED_STEPS * BATCH
    logs = {
        "log.csv": (ids, ids),
        "known.csv": (timed, ids),
        "few.csv": (timed, SMALL_TABLE_IDS),
    }
    write_logs(logs | {f"{n}.csv": (n, ids) for n in (20000, 100)})
    rounds = []
    for i in range(args.rounds):
        rounds.append(one_round())
        print(
            f"round {i + 1}: {json.dumps({name: round(x, 3) for name, x in rounds[-1].items()})}",
            file=sys.stderr,
        )
    print(f"| {TABLES * ids:,} embedding rows | median | rounds |\n| --- | --- | --- |")
    for name in rounds[0]:
        values = [figures[name] for figures in rounds]
        print(
            f"| {name} | {number(statistics.median(values))} | {'; '.join(map(number, values))} |"
        )
    if args.bundle:
        print(
            f"| export, s | {number(from_cold_cache('run', MTPS, 'export', 'run', '-o', args.bundle).seconds)} | |"
        )
    shutil.rmtree("run")
    for name, size in smaller_rows(ids).items():
        print(f"| {name} | {number(size)} | |")


# ---- the life of a model ----


def report(step: str, command: Command, note: str) -> None:
    print(
        f"| {step} | {command.seconds:.1f} | {command.memory / 1e9:.2f} | {command.disk / 1e9:.2f} | {note} |"
    )


def scores_a_request(server: Command) -> bool:
    listening = server.find(r"http://127\.0\.0\.1:\d+")
    if not listening:
        return False
    body = json.dumps({"instances": [dict.fromkeys(FEATURES, str(BLOCK))]}).encode()
    request = urllib.request.Request(
        f"{listening[1][0]}/v1/models/large:predict",
        body,
        {"Content-Type": "application/json"},
    )
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
        request, timeout=60
    ) as answer:
        server.lines.append(
            (
                time.monotonic() - server.start,
                f"scores {json.load(answer)['predictions'][0]}",
            )
        )
    return True


def life(ids: int, args: argparse.Namespace) -> None:
    steps = -(-ids // BATCH)
    write_logs({"log.csv": (ids, ids), "known.csv": (LOGGED_STEPS * BATCH, ids)})
    print(
        f"| {TABLES * ids:,} embedding rows | s | peak memory, GB | peak disk, GB | |\n| --- | --- | --- | --- | --- |"
    )
    first = train("first.yaml", "run", *COMPACT, "train.epochs=1000")

    save = SaveDuringTraining(steps + TIMED_STEPS, "run", first)
    figures = {
        "bytes for a row": bytes_of_a_row("run"),
        "checkpoint, GB": bytes_in("run/checkpoints") / 1e9,
        **save.figures(),
    }
    note = "; ".join(f"{name}: {number(x)}" for name, x in figures.items())
    report("train, and save meanwhile", save.command, note)

    os.remove("run/metrics.jsonl")  # it has steps from after the checkpoint
    drop_from_cache("run")
    command = train_until(
        save.step + LOGGED_STEPS,
        "run",
        [MTPS, "launch", "--local", 3, *first, "--servers", 2],
    )
    rows = steps_of("run")[-1]["tables"]["rows"]
    report(
        "resume on 2 servers, and train on",
        command,
        f"{rows:,} rows loaded in {command.loading_seconds():.1f} s",
    )
    os.remove("log.csv")
    shutil.rmtree("cache")

    command = from_cold_cache("run", *train("next.yaml", "next", *COMPACT))
    note = f"loaded in {command.loading_seconds():.1f} s; saved in {command.saving_seconds():.1f} s"
    report("add a task by a hot start, and save", command, note)
    shutil.rmtree("run")

    bundle = str(args.bundle or "bundle")
    command = from_cold_cache("next", MTPS, "export", "next", "--rows", "int8", "-o", bundle)
    report("export as int8", command, f"the bundle has {bytes_in(bundle) / 1e9:.2f} GB")
    shutil.rmtree("next")

    drop_from_cache(bundle)
    command = Command(
        MTPS, "serve", "--bundle", bundle, "--mmap", "--port", 0, done=scores_a_request
    )
    report(
        "start a server with --mmap, and score",
        command,
        command.find("^scores (.*)")[1][1],
    )


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("benchmark", choices=["ratios", "life"])
    parser.add_argument(
        "--rows",
        type=int,
        help="embedding rows of all tables together (default: 50 or 200 million)",
    )
    parser.add_argument(
        "--rounds", type=int, default=3, help="rounds of `ratios` (default: 3)"
    )
    parser.add_argument(
        "--dir",
        help="folder for the temporary files, on the disk to measure (default: $TMPDIR)",
    )
    parser.add_argument(
        "--bundle",
        type=lambda path: Path(path).resolve(),
        help="folder that keeps an exported bundle",
    )
    args = parser.parse_args()
    benchmark, rows = {"ratios": (ratios, 50_000_000), "life": (life, 200_000_000)}[
        args.benchmark
    ]
    rows = rows if args.rows is None else args.rows
    if rows < TABLES * BLOCK * 10 or rows % (TABLES * BLOCK):
        parser.error(
            f"--rows must be a multiple of {TABLES * BLOCK}, and at least {TABLES * BLOCK * 10}"
        )
    if args.rounds < 1:
        parser.error("--rounds must be at least 1")
    sys.stdout.reconfigure(line_buffering=True)
    with tempfile.TemporaryDirectory(
        prefix="mtps-large-", dir=args.dir and os.path.abspath(args.dir)
    ) as work:
        os.chdir(work)
        Path("first.yaml").write_text(MODEL)
        Path("next.yaml").write_text(NEW_TASK)
        benchmark(rows // TABLES, args)


if __name__ == "__main__":
    main()

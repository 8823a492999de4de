#!/usr/bin/env python3
"""Measures `mtps train --follow --publish` together with `mtps serve`.

  publish.py latency [--rows 40000 4000000] [--versions 100] [--during-checkpoint]
      The time from a complete file of 2,000 rows to a changed score at the server. A first file
      fills the tables. The timing starts after the checkpoint that follows it, or while that is written.
  publish.py counters [--keys 40000 4000000] [--versions 100]
      The same, to changed features. The versions carry the states of eight counters (counts, rates and
      lists) with so many keys in all, and as many embedding rows.
  publish.py store [--rows 40000 4000000] [--versions 30] [--delay 0.02]
      The same time when the log and the versions are in a store (tests/lib/store.py) that adds a delay
      to each request. It starts when the object is there. The job and the server poll each second.
  publish.py throughput FOLDER [--model dnn] [--rounds 5]
      Rows a second with a version after each file, against one pass without publishing, as medians of
      rounds in turn. FOLDER is written by `peers/click_log.py FOLDER --rows 1000000 --files 8`.
  publish.py endurance [--versions 2000]
      Disk, memory and descriptors, while every file brings new ids and old ones are evicted.

MTPS names the program. Temporary files go to TMPDIR, which should be on the disk to be measured.
"""

import argparse
import http.client
import json
import os
import random
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent.parent / "lib"))
from store import Store  # noqa: E402

MTPS = os.environ.get("MTPS", "mtps")
COLUMNS = [f"id{j}" for j in range(8)]
FOLLOW = ["--follow", "--set", "follow.complete=rename"]
START = 1_700_000_000  # the time of the first file; one follows each minute
PATIENCE = 300  # seconds


def config(table_rows: int | None) -> str:
    evict = f", evict: {{max_rows: {table_rows}}}" if table_rows else ""
    return f"""version: 2
name: m
data: {{train: {{files: [log]}}}}
features: [{{names: [{", ".join(COLUMNS)}]}}]
tables: {{default: {{dim: 16{evict}}}}}
tasks: {{click: {{label: click}}}}
model: {{type: dnn, bottom: {{layers: [128, 64]}}}}
train: {{batch_size: 512}}
follow: {{pass_rows: 10000000}}
guard: {{passes: warn, models: warn}}  # it checks everything, but every file gives a version
"""


def config_with_counters() -> str:
    kinds = ["half_life: 1 d", "mean: click, half_life: 1 d", "window: 7 d", "last: 20, value: id0"] * 2
    counters = ", ".join(f"{{name: of_{of}, of: {of}, {kind}}}" for of, kind in zip(COLUMNS, kinds, strict=True))
    features = ", ".join(
        f"{{name: of_{of}, {'table: id0' if kind.startswith('last') else 'kind: dense'}}}"
        for of, kind in zip(COLUMNS, kinds, strict=True)
    )
    text = config(None).replace("[log]}}", f"[log]}}, time: time, counters: [{counters}]}}")
    return text.replace("]}]\ntables", f"]}}, {features}]\ntables") + "publish: {with_counters: true}\n"


class Pipeline:
    """A job that follows the folder `log`, and a client of the server that serves its versions."""

    def __init__(self, folder: Path, job: int, server: int, port: int, counts: bool) -> None:
        self.folder, self.job, self.server = folder, job, server
        self.connection = http.client.HTTPConnection("127.0.0.1", port)
        self.random = random.Random(1)
        self.n_files = 0
        self.store: Store | None = None  # that holds the log
        self.counts = counts  # then it watches the features of id 1, which each file has

    def score(self) -> bytes | None:
        request: dict[str, object] = {"instances": [{"id0": 1}]}
        if self.counts:
            request = {"instances": [{"id0": 1, "time": START + 86400}], "with_features": True}
        self.connection.request("POST", "/v1/models/m:predict", json.dumps(request))
        response = self.connection.getresponse()
        body = response.read()
        if response.status != 200 and self.n_files > 1:
            raise SystemExit(f"a request failed: {response.status} {body!r}")
        if response.status != 200:
            return None
        return json.dumps(json.loads(body)["features"]).encode() if self.counts else body

    def deliver(self, n_rows: int, id_of_row: Callable[[int], int]) -> float:
        """Adds a file to the log. Gives the seconds until the served score has changed."""
        temporary = self.folder / "next.csv"
        with temporary.open("w") as out:
            print(*COLUMNS, "click", "time", sep=",", file=out)
            for row in range(n_rows):
                ids = (1 if self.counts and row == 1 else id_of_row(row) for _ in COLUMNS)
                print(*ids, int(self.random.random() < 0.3), START + 60 * self.n_files, sep=",", file=out)
        self.connection.close()  # it may have been idle for long
        before = self.score()
        self.n_files += 1
        if self.store:
            time.sleep(self.random.random())  # or each object would arrive at the same point between two polls
            self.store.put(temporary, f"{self.store.address}/{self.folder.name}/log/{self.n_files:06}.csv")
        start = time.monotonic()
        if not self.store:
            temporary.rename(self.folder / "log" / f"{self.n_files:06}.csv")
        while self.score() == before:
            if time.monotonic() > start + PATIENCE:
                raise SystemExit(f"file {self.n_files} was not served within {PATIENCE} s")
            time.sleep(0.001)
        return time.monotonic() - start


@contextmanager
def pipeline(
    sets: list[str], table_rows: int | None = None, counts: bool = False, store: Store | None = None
) -> Iterator[Pipeline]:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "log").mkdir()
        (folder / "versions").mkdir()
        (folder / "job.yaml").write_text(config_with_counters() if counts else config(table_rows))
        place = f"{store.address}/{folder.name}/" if store else ""
        train = [MTPS, "train", "-q", "job.yaml", *FOLLOW, "--publish", f"{place}versions", *sets]
        serve = [MTPS, "serve", "-q", "--json", "--port", "0", "--threads", "1", "--bundle", f"m={place}versions"]
        if store:
            train += [f"--set=data.train.files={place}log", "--set=follow.poll=1s"]
            serve += ["--poll", "1", "--cache", "cache"]
        env = store.environment() if store else None
        with (
            subprocess.Popen(train, cwd=folder, env=env) as job,
            subprocess.Popen(serve, cwd=folder, env=env, stdout=subprocess.PIPE) as server,
        ):
            try:
                assert server.stdout
                running = Pipeline(folder, job.pid, server.pid, json.loads(server.stdout.readline())["port"], counts)
                running.store = store
                yield running
            finally:
                job.kill()
                server.kill()


def mean_latency(rows: int, args: argparse.Namespace, store: Store | None = None) -> float:
    ids = rows // len(COLUMNS)
    with pipeline(args.sets, counts=args.counts, store=store) as p:
        p.deliver(ids, lambda row: row)
        while not args.during_checkpoint and not (p.folder / "runs/m/checkpoints/LATEST").exists():
            time.sleep(0.1)
        times = [p.deliver(2000, lambda _: p.random.randrange(ids)) for _ in range(args.versions)]
    mean = statistics.mean(times)
    print(f"| {rows:,} | {1e3 * mean:.0f} | {1e3 * statistics.median(times):.0f} | {1e3 * max(times):.0f} |")
    return mean


def latency(args: argparse.Namespace) -> None:
    size = "keys of counters" if args.counts else "embedding rows"
    print(f"| {size} | mean, ms | median, ms | longest, ms |\n| --- | --- | --- | --- |")
    means = [mean_latency(rows, args) for rows in args.rows]
    print(f"ratio of the last mean to the first: {means[-1] / means[0]:.2f}")


def store_latency(args: argparse.Namespace) -> None:
    print("| embedding rows | mean, ms | median, ms | longest, ms |\n| --- | --- | --- | --- |")
    with Store() as store:
        store.set(delay=args.delay)
        for rows in args.rows:
            mean_latency(rows, args, store)


def timed_training(folder: Path, model: str, options: list[str]) -> tuple[float, float]:
    """Gives the elapsed time and the processor time of a whole run."""
    with tempfile.TemporaryDirectory() as work:
        command = [MTPS, "train", "-q", f"{model}.yaml", "--run-dir", f"{work}/run"]
        before, start = resource.getrusage(resource.RUSAGE_CHILDREN), time.monotonic()
        command += [option.replace("WORK", work) for option in options]
        subprocess.run(command, cwd=folder, check=True, stdout=subprocess.DEVNULL)
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return time.monotonic() - start, after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def throughput(args: argparse.Namespace) -> None:
    follow = [*FOLLOW, "--set", "follow.stop_when_idle=0s", *args.sets]
    jobs = {
        "one pass": ["--set", "data.one_pass=true"],
        "`--follow`": follow,
        "`--follow --publish`": [*follow, "--publish", "WORK/versions"],
    }
    rounds = [[timed_training(args.folder, args.model, o) for o in jobs.values()] for _ in range(args.rounds)]
    print("| job | seconds | processor seconds | relative speed |\n| --- | --- | --- | --- |")
    for j, name in enumerate(jobs):
        elapsed, processor = (statistics.median(r[j][k] for r in rounds) for k in range(2))
        speed = statistics.median(r[0][0] / r[j][0] for r in rounds)
        print(f"| {name} | {elapsed:.2f} | {processor:.2f} | {speed:.2f} |")


def disk_mib(folder: Path) -> float:
    # A file that the job removes meanwhile makes du fail, but it still prints the sum.
    result = subprocess.run(["du", "-sk", folder], capture_output=True, check=False)
    return int(result.stdout.split()[0]) / 1024


def memory_and_files(pid: int) -> tuple[float, float]:
    pages = int(Path(f"/proc/{pid}/statm").read_text().split()[1])
    return pages * resource.getpagesize() / 2**20, len(list(Path(f"/proc/{pid}/fd").iterdir()))


def endurance(args: argparse.Namespace) -> None:
    print("| versions | versions on disk, MiB | job, MiB | job, files | server, MiB | server, files |")
    print("| --- " * 6 + "|")
    samples: list[tuple[float, ...]] = []
    with pipeline(args.sets, table_rows=20480) as p:
        for version in range(1, args.versions + 1):
            p.deliver(200, lambda _: 100 * p.n_files + p.random.randrange(2000))
            if version % 5 == 0:
                samples.append((disk_mib(p.folder / "versions"), *memory_and_files(p.job), *memory_and_files(p.server)))
            if version % (args.versions // 4) == 0:
                print(f"| up to {version:,} |", *(f"{max(column):.0f} |" for column in zip(*samples, strict=True)))
                samples.clear()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--set", dest="sets", action="append", default=[], type=lambda key: f"--set={key}")
    commands = parser.add_subparsers(required=True)
    for name, size in ("latency", "--rows"), ("counters", "--keys"):
        command = commands.add_parser(name)
        command.add_argument(size, dest="rows", type=int, nargs="+", default=[40_000, 4_000_000])
        command.add_argument("--versions", type=int, default=100)
        command.add_argument("--during-checkpoint", action="store_true")
        command.set_defaults(run=latency, counts=name == "counters")
    command = commands.add_parser("store")
    command.add_argument("--rows", type=int, nargs="+", default=[40_000, 4_000_000])
    command.add_argument("--versions", type=int, default=30)
    command.add_argument("--delay", type=float, default=0.02, help="seconds")
    command.set_defaults(run=store_latency, counts=False, during_checkpoint=False)
    command = commands.add_parser("throughput")
    command.add_argument("folder", type=Path)
    command.add_argument("--model", choices=["lr", "dnn"], default="dnn")
    command.add_argument("--rounds", type=int, default=5)
    command.set_defaults(run=throughput)
    command = commands.add_parser("endurance")
    command.add_argument("--versions", type=int, default=2000)
    command.set_defaults(run=endurance)
    args = parser.parse_args()
    args.run(args)


if __name__ == "__main__":
    main()

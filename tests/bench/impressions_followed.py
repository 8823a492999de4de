#!/usr/bin/env python3
"""Follows a log of impressions, and asks for each test list over :rank before its file is learnt.

    tests/bench/impressions_followed.py FOLDER [--minutes 5 60 1440] [--seeds N] [OPTION...]

FOLDER has train.csv.zst and test.csv.zst of EB-NeRD, with one row for each shown article, in the order of time.
`mtps init` drafts the configuration from the training rows. The job catches up on these, and then gets the test
rows one file at a time. A request has the user's id, the context, the time and the candidates' ids.

It prints means over the test lists that have both classes. Other options go to `mtps train`. MTPS names the
program. Set TMPDIR to a folder in memory, since the job writes thousands of small files. It needs zstd.
"""

import argparse
import contextlib
import csv
import http.client
import itertools
import json
import math
import os
import re
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from datetime import datetime
from pathlib import Path
from typing import Any

MTPS = os.environ.get("MTPS", str(Path(__file__).resolve().parents[2] / "build/release/bin/mtps"))
ITEM, TIME, LIST = "article_id", "impression_time", "impression_id"
LABELS = ["click", "long_read", "read_to_end"]
PATIENCE_S = 120

Rows = list[dict[str, str]]
Ranked = list[tuple[float, int]]  # the scores and labels of a list, the best first


def read_rows(path: Path) -> Rows:
    return list(csv.DictReader(subprocess.check_output(["zstd", "-dc", path], text=True).splitlines()))


def cut_files(rows: Rows, minutes: int) -> Iterator[Rows]:
    start = datetime.fromisoformat(rows[0][TIME]).replace(minute=0, second=0)

    def period(row: dict[str, str]) -> float:
        return (datetime.fromisoformat(row[TIME]) - start).total_seconds() // (60 * minutes)

    return (list(file) for _, file in itertools.groupby(rows, period))


def deliver(work: Path, rows: Rows) -> None:
    with (work / "next").open("w") as file:
        writer = csv.DictWriter(file, list(rows[0]), lineterminator="\n")
        writer.writeheader()
        writer.writerows(rows)
    (work / "next").rename(work / "log" / (re.sub(r"\D", "", rows[0][TIME]) + ".csv"))


def wait_for(what: str, find: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + PATIENCE_S
    while not (found := find()):
        if time.monotonic() > deadline:
            raise SystemExit(f"{what} did not come within {PATIENCE_S} s; use --keep to see the logs")
        time.sleep(0.01)
    return found


def last_number(paths: list[Path], kind: str) -> int:
    """The number of the newest pass or version in these files of JSON lines, or 0."""
    for path in sorted(paths, reverse=True):
        with path.open("rb") as file:
            file.seek(max(0, path.stat().st_size - 2**16))
            lines = file.read().split(b"\n")[:-1]
        for line in reversed(lines):
            if line.startswith(b"{") and f'"kind":"{kind}"'.encode() in line:
                return int(json.loads(line)[kind])
    return 0


@contextlib.contextmanager
def running(command: list[str], log: Path) -> Iterator[None]:
    with log.open("a") as out, subprocess.Popen(command, stdout=out, stderr=out) as process:
        try:
            yield
        finally:
            process.terminate()


class Site:
    """The client of the server, which also delivers the log."""

    def __init__(self, work: Path) -> None:
        self.work = work
        address = wait_for("the server", lambda: re.search(r"127\.0\.0\.1:\d+", (work / "serve.log").read_text()))
        self.address = address[0]

    def ask(self, path: str, body: Any = None) -> Any:
        with contextlib.closing(http.client.HTTPConnection(self.address)) as connection:
            connection.request("POST" if body else "GET", path, body and json.dumps(body), {"Content-Type": "application/json"})
            return json.load(connection.getresponse())

    def learn(self, rows: Rows) -> None:
        """Returns when the server has whatever the job publishes for this file."""
        metrics = [self.work / "run/metrics.jsonl"]
        before = last_number(metrics, "pass")
        deliver(self.work, rows)
        wait_for("the next pass", lambda: last_number(metrics, "pass") > before)
        version = last_number(list(self.work.glob("run/journal/*.jsonl")), "version")
        wait_for(f"version {version}", lambda: max(map(int, self.ask("/v2/models/m").get("versions", [0]))) >= version)

    def rank(self, rows: Rows) -> Iterator[Ranked]:
        inputs = {one["name"] for one in self.ask("/v2/models/m")["inputs"]} - {ITEM, *LABELS}
        for _, group in itertools.groupby(rows, lambda row: row[LIST]):
            shown = list(group)
            user = {name: value or None for name, value in shown[0].items() if name in inputs}
            request = {"user": user, "item": ITEM, "candidates": [row[ITEM] for row in shown], "by": LABELS[0]}
            answer = self.ask("/v1/models/m:rank", request)
            if "ranking" not in answer:
                raise SystemExit(f"the server refused a request: {answer}")
            yield [(one["scores"][LABELS[0]], int(shown[one["index"]][LABELS[0]])) for one in answer["ranking"]]


def follow(work: Path, options: list[str], train: list[Rows], test: list[Rows]) -> list[Ranked]:
    for folder in "log", "versions":
        (work / folder).mkdir(parents=True)
    for rows in train[:-1]:
        deliver(work, rows)
    job = [MTPS, "train", "--follow", "--run-dir", f"{work}/run", "--set", f"data.train.files={work}/log", *options]
    # Nobody asks for the versions of the training days, so they are not written.
    with (work / "train.log").open("w") as log:
        subprocess.run([*job, "--set", "follow.stop_when_idle=0"], stdout=log, stderr=log, check=True)
    server = [MTPS, "serve", "--bundle", f"m={work}/versions", "--port", "0", "--threads", "1"]
    with running([*job, "--publish", f"{work}/versions"], work / "train.log"), running(server, work / "serve.log"):
        site, lists = Site(work), []
        for learnt, asked in zip([train[-1], *test], test, strict=False):
            site.learn(learnt)
            lists += list(site.rank(asked))
    return lists


def auc(ranked: Ranked) -> float:
    return statistics.fmean((a > b) + (a == b) / 2 for a, hit in ranked if hit for b, other in ranked if not other)


def gain(labels: list[int]) -> float:
    return sum(label / math.log2(place + 2) for place, label in enumerate(labels[:5]))


def measure(lists: list[Ranked]) -> dict[str, float]:
    mixed = [ranked for ranked in lists if len({label for _, label in ranked}) == 2]
    labels = [[label for _, label in ranked] for ranked in mixed]
    rows = list(itertools.chain.from_iterable(lists))
    return {
        "auc": statistics.fmean(map(auc, mixed)),
        "ndcg@5": statistics.fmean(gain(one) / gain(sorted(one, reverse=True)) for one in labels),
        "pcoc": sum(score for score, _ in rows) / sum(label for _, label in rows),
    }


def report(name: str, results: list[dict[str, float]]) -> None:
    print(name, *(f"{key} {statistics.fmean(one[key] for one in results):.4g}" for key in results[0]), sep="  ", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter, allow_abbrev=False)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--minutes", type=int, nargs="+", default=[5, 60, 1440], help="the periods of the files")
    parser.add_argument("--seeds", type=int, default=1)
    parser.add_argument("--config", help="a configuration in place of the draft")
    parser.add_argument("--keep", help="a new folder that keeps the runs and their logs")
    args, options = parser.parse_known_args()
    paths = [args.folder.resolve() / f"{name}.csv.zst" for name in ("train", "test")]
    train, test = map(read_rows, paths)
    with tempfile.TemporaryDirectory() as temporary:
        top = Path(args.keep or temporary).resolve()
        top.mkdir(exist_ok=True)
        config = args.config or str(top / "draft.yaml")
        if not args.config:
            init = [MTPS, "init", "-q", "--data", str(paths[0]), "--eval", str(paths[1]), "--label", *LABELS, "-o", config]
            subprocess.run(init, cwd=top, stdout=subprocess.DEVNULL, check=True)
        for minutes in args.minutes:
            files, results = [list(cut_files(rows, minutes)) for rows in (train, test)], []
            for seed in range(1, args.seeds + 1):
                work = top / f"{minutes}-{seed}"
                lists = follow(work, ["-c", config, "--set", f"seed={seed}", *options], *files)
                results.append(measure(lists) | {"set aside": (work / "train.log").read_text().count("is set aside")})
                report(f"{minutes} min, seed {seed}:", results[-1:])
            report(f"{minutes} min, mean:", results)


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""What a new version costs the requests of `mtps serve`, on loopback.

tests/bench/new_version.py MTPS [rank|recommend] [ROUNDS] [SWITCHES]

One client sends request after request. Two versions, which were trained with different seeds, take turns under
rising numbers. A *first* request is the first that a new version answers, and *warm* ones come while no version
is loaded, after the first SETTLING of theirs. The requests to rank have the 200 videos of neighbouring rows of
KuaiRand's evaluation days, for configs/kuairand-w2.yaml.
"""

import csv
import itertools
import json
import os
import random
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

TOP = Path(__file__).resolve().parents[2]
LOG = TOP / "datasets/kuairand-pure/log_standard_20220425_to_0505.csv.zst"
LAST_TRAINING_DAY, CANDIDATES, BODIES = "20220503", 200, 5000
SETTLING, WARM = 40, 40  # requests to each version
RETRIEVAL = [
    "data.user=user_id",
    "tasks.next={label: long_view, retrieve: {item: video_id, catalogue: table, negatives: 64,"
    " user_side: {of: [user_id, tab]}, item_side: {of: [video_id, author_id]}}}",
]


class Answer(NamedTuple):
    version: int
    seconds: float
    body: bytes


class Client:
    """Speaks just enough HTTP, because http.client would take as long as the server."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=30)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def ask(self, request: bytes) -> Answer:
        begun = time.perf_counter()
        self.socket.sendall(request)
        got = self.receive()
        while b"\r\n\r\n" not in got:
            got += self.receive()
        head, _, body = got.partition(b"\r\n\r\n")
        while len(body) < self.number(head, b"Content-Length: "):
            body += self.receive()
        seconds = time.perf_counter() - begun
        assert head.startswith(b"HTTP/1.1 200"), got
        return Answer(self.number(head, b"Mtps-Model-Version: "), seconds, body)

    def receive(self) -> bytes:
        return self.socket.recv(1 << 16) or sys.exit("error: the server has closed the connection")

    @staticmethod
    def number(head: bytes, name: bytes) -> int:
        return int(head.partition(name)[2].partition(b"\r")[0])


def make_bundles(mtps: str, form: str, work: Path) -> list[Path]:
    settings = [f"data.cache={work}/cache", "data.eval=null", *(RETRIEVAL if form == "recommend" else [])]
    for seed in 1, 2:
        options = [word for setting in [*settings, f"seed={seed}"] for word in ("--set", setting)]
        train = ["train", "-c", "configs/kuairand-w2.yaml", "--run-dir", f"{work}/run{seed}", *options]
        export = ["export", f"{work}/run{seed}", "-o", f"{work}/seed{seed}", "--version", "1", "--with-joins"]
        for command in train, export:
            subprocess.run([mtps, *command, "-q"], cwd=TOP, check=True, stdout=subprocess.DEVNULL)
    return [work / f"seed{seed}/1/model.mtps" for seed in (1, 2)]


def make_requests(form: str) -> list[bytes]:
    lines = subprocess.run(["zstd", "-dcq", LOG], check=True, capture_output=True, text=True).stdout.splitlines()
    rows = [row for row in csv.DictReader(lines) if row["date"] > LAST_TRAINING_DAY]
    videos, requests = [int(row["video_id"]) for row in rows], []
    for first in random.Random(1).sample(range(len(rows) - CANDIDATES), BODIES):
        user = {name: int(rows[first][name]) for name in ("user_id", "tab", "hourmin")}
        candidates = videos[first : first + CANDIDATES] if form == "rank" else CANDIDATES
        body = json.dumps({"user": user, "candidates": candidates, "by": "click", "top_k": 10})
        head = f"POST /v1/models/m:{form} HTTP/1.1\r\nHost: bench\r\nContent-Type: application/json\r\n"
        requests.append(f"{head}Content-Length: {len(body)}\r\n\r\n{body}".encode())
    return requests


def publish(bundles: list[Path], folder: Path, version: int) -> None:
    (folder / ".next").mkdir()
    os.link(bundles[version % 2], folder / ".next/model.mtps")
    (folder / ".next").rename(folder / str(version))


def run_round(
    client: Client, requests: Iterator[bytes], bundles: list[Path], folder: Path, versions: range
) -> dict[str, list[float]]:
    """The seconds of each kind of request, and from each rename to its first answer."""
    seconds: dict[str, list[float]] = {"first": [], "warm": [], "during loading": [], "rename to answer": []}
    same_request = next(requests)
    for version in versions:
        answers = [client.ask(next(requests)) for _ in range(SETTLING + WARM)]
        seconds["warm"] += [answer.seconds for answer in answers[SETTLING:]]
        before = client.ask(same_request)
        publish(bundles, folder, version)
        begun = time.perf_counter()
        while (answer := client.ask(next(requests))).version != version:
            seconds["during loading"].append(answer.seconds)
        seconds["rename to answer"].append(time.perf_counter() - begun)
        seconds["first"].append(answer.seconds)
        assert client.ask(same_request).body != before.body, "the versions do not differ"
        (folder / f"{version - 1}/model.mtps").unlink()
        (folder / str(version - 1)).rmdir()
    return seconds


def report(seconds: dict[str, list[float]]) -> float:
    centiles = {kind: statistics.quantiles(values, n=100, method="inclusive") for kind, values in seconds.items()}
    print("; ".join(f"{kind}: p50 {c[49] * 1e3:.2f}, p99 {c[98] * 1e3:.2f} ms" for kind, c in centiles.items()), flush=True)
    return centiles["first"][98] / centiles["warm"][98]


def measure(mtps: str, work: Path, form: str, rounds: int, switches: int) -> list[float]:
    bundles, requests, folder = make_bundles(mtps, form, work), itertools.cycle(make_requests(form)), work / "served"
    folder.mkdir()
    publish(bundles, folder, 1)
    command = [mtps, "serve", "--bundle", f"m={folder}", "--port", "0", "--json", "-q"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout
            client = Client(json.loads(server.stdout.readline())["port"])
            starts = range(2, 2 + rounds * switches, switches)
            return [report(run_round(client, requests, bundles, folder, range(v, v + switches))) for v in starts]
        finally:
            server.terminate()


def main() -> None:
    form = sys.argv[2] if len(sys.argv) > 2 else "rank"
    if not 2 <= len(sys.argv) <= 5 or form not in ("rank", "recommend"):
        sys.exit(__doc__)
    rounds = int(sys.argv[3]) if len(sys.argv) > 3 else 5
    switches = int(sys.argv[4]) if len(sys.argv) > 4 else 200
    with tempfile.TemporaryDirectory() as work:
        ratios = measure(str(Path(sys.argv[1]).resolve()), Path(work), form, rounds, switches)
    print(f"p99 of first requests to {form} over p99 of warm ones: {statistics.median(ratios):.2f}, the median of {rounds} rounds")


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""The costs of recommending. The first two count processor time on one core.

tests/bench/recommend.py scan BENCH_SCAN [ITEMS]   the best 200 of a million items, against Faiss (needs faiss)
tests/bench/recommend.py http MTPS [REQUESTS]      :recommend with 100,000 items and 200 ranked
tests/bench/recommend.py drafts OLD_MTPS OLD_BUNDLE NEW_MTPS NEW_BUNDLE USERS [REQUESTS]
    the latency of :recommend for two programs, which take turns. USERS is a CSV file whose first column is the user.
    A second column is the time, and adds requests with times. Each of these is a little later than the one before.
"""

import csv
import http.client
import json
import random
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any, NamedTuple

DIM, K, QUERIES, ROUNDS = 64, 200, 50, 3
ITEMS, USERS, ROWS = 100_000, 5000, 200_000
TURN = 100  # requests to one program, before the other gets the same
CONFIG = """
version: 2
data: {train: rows.csv, user: user, joins: [{files: [items.csv], key: item}]}
features: [{names: [user, item, author, category, hour]}]
tables: {default: {dim: 64, init: {normal: 0.1}}}
tasks:
  click: {label: click}
  like: {label: like}
  next: {retrieve: {item: item, catalogue: table, item_side: {of: [item, author]}, negatives: 64}}
model: {type: ple, experts: {own: 2, shared: 2, levels: 1, layers: [64]}, towers: {layers: [32]}}
ranking: {scores: {feed: "click + 4 * like"}}
"""
FORMS = {
    "plain": {},
    "a filter that keeps half, and 2 for each author": {"filter": "category < 50", "max_per": {"author": 2}},
    "a filter that keeps 1 %": {"filter": "category == 7"},
}


def scan(work: Path, program: str, n: int = 1_000_000) -> None:
    import faiss
    import numpy as np

    draw = np.random.default_rng(1)
    items, queries = (draw.standard_normal((rows, DIM), np.float32) for rows in (n, QUERIES))
    items.tofile(work / "items")
    queries.tofile(work / "queries")
    faiss.omp_set_num_threads(1)
    index = faiss.IndexFlatIP(DIM)
    index.add(items)
    ours, theirs, wanted = [], [], []
    for _ in range(ROUNDS):
        command = [program, str(DIM), str(K), "items", "queries", "found"]
        ours += map(float, subprocess.run(command, cwd=work, check=True, capture_output=True).stdout.split())
        for query in queries:
            begun = time.process_time()
            wanted.append(index.search(query[None], K)[1][0])
            theirs.append(time.process_time() - begun)
    found = np.fromfile(work / "found", np.uint32).reshape(QUERIES, K)
    share = np.mean([np.isin(best, own).mean() for best, own in zip(wanted[:QUERIES], found, strict=True)])
    a, b = statistics.median(ours) * 1e3, statistics.median(theirs) * 1e3
    print(f"mtps {a:.2f} ms, Faiss IndexFlatIP {b:.2f} ms: {b / a:.1f} times as fast, with {100 * share:.2f} % of its items")


def make_bundle(mtps: str, work: Path) -> None:
    draw = random.Random(1).randrange
    rows = (f"{draw(USERS)},{draw(ITEMS)},{draw(24)},{draw(2)},{int(draw(10) == 0)}\n" for _ in range(ROWS))
    (work / "rows.csv").write_text("user,item,hour,click,like\n" + "".join(rows))
    (work / "items.csv").write_text("item,author,category\n" + "".join(f"{i},{draw(5000)},{draw(100)}\n" for i in range(ITEMS)))
    (work / "feed.yaml").write_text(CONFIG)
    for command in ("train -c feed.yaml --run-dir run", "export run -o bundle --with-counters"):
        subprocess.run([mtps, *command.split(), "-q"], cwd=work, check=True, stdout=subprocess.DEVNULL)


def processor_ns(pid: int) -> int:
    return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat"))


class Server(NamedTuple):
    pid: int
    connection: http.client.HTTPConnection


@contextmanager
def serving(mtps: str, bundle: Path) -> Iterator[Server]:
    command = [mtps, "serve", "--bundle", f"m={bundle}", "--port", "0", "--json", "--threads", "1", "-q"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout
            with closing(http.client.HTTPConnection("127.0.0.1", json.loads(process.stdout.readline())["port"])) as connection:
                yield Server(process.pid, connection)
        finally:
            process.terminate()


def ask(server: Server, requests: list[dict[str, Any]]) -> list[float]:
    """The seconds of each request."""
    seconds = []
    for request in requests:
        body = json.dumps(request | {"top_k": 20})
        begun = time.perf_counter()
        server.connection.request("POST", "/v1/models/m:recommend", body, {"Content-Type": "application/json"})
        answer = server.connection.getresponse().read()
        seconds.append(time.perf_counter() - begun)
        assert len(json.loads(answer).get("items", [])) == 20, answer
    return seconds


def of_random_users(members: dict[str, Any], n: int) -> list[dict[str, Any]]:
    return [{"user": user, "context": {"hour": user % 24}, "candidates": K} | members for user in random.Random(n).choices(range(USERS), k=n)]


def over_http(work: Path, mtps: str, n: int = 3000) -> None:
    make_bundle(mtps, work)
    with serving(mtps, work / "bundle") as server:
        print(f"the server has started in {processor_ns(server.pid) / 1e9:.2f} s of processor time")
        for name, members in FORMS.items():
            ask(server, of_random_users(members, 20))
            before = processor_ns(server.pid)
            centiles = statistics.quantiles(ask(server, of_random_users(members, n)), n=100)
            spent = (processor_ns(server.pid) - before) / n / 1e6
            print(f"{name}: {spent:.2f} ms of processor time, p50 {centiles[49] * 1e3:.2f} ms, p99 {centiles[98] * 1e3:.2f} ms")


def later(moment: str, seconds: int) -> str | float:
    try:
        return float(moment) + seconds
    except ValueError:
        return str(datetime.fromisoformat(moment) + timedelta(seconds=seconds))


def compare(name: str, servers: list[Server], requests: list[dict[str, Any]]) -> None:
    """The first turn warms the servers up, and is not measured."""
    for server in servers:
        ask(server, requests[:TURN])
    before = [processor_ns(server.pid) for server in servers]
    seconds: list[list[float]] = [[], []]
    for first in range(TURN, len(requests), TURN):
        for server, own in zip(servers, seconds, strict=True):
            own.extend(ask(server, requests[first : first + TURN]))
    microseconds = {
        "p50": [statistics.median(own) * 1e6 for own in seconds],
        "p99": [statistics.quantiles(own, n=100)[98] * 1e6 for own in seconds],
        "the server's processor time": [(processor_ns(s.pid) - ns) / len(seconds[0]) / 1e3 for s, ns in zip(servers, before, strict=True)],
    }
    print(f"{name}: " + ", ".join(f"{what} {old:.0f} -> {new:.0f} us ({new / old:.2f})" for what, (old, new) in microseconds.items()))


def drafts(programs: list[str], bundles: list[str], users: Path, n: int = 5000) -> None:
    header, *rows = csv.reader(users.read_text().splitlines())
    rows = random.Random(1).choices(rows, k=TURN + n)
    with ExitStack() as stack:
        servers = [stack.enter_context(serving(mtps, Path(bundle))) for mtps, bundle in zip(programs, bundles, strict=True)]
        compare("without times", servers, [{"user": row[0]} for row in rows])
        if len(header) > 1:
            compare("with times", servers, [{"user": row[0], "context": {header[1]: later(row[1], i)}} for i, row in enumerate(rows)])


def main() -> None:
    if len(sys.argv) >= 7 and sys.argv[1] == "drafts":
        drafts(sys.argv[2:6:2], sys.argv[3:6:2], Path(sys.argv[6]), *map(int, sys.argv[7:8]))
        return
    if len(sys.argv) < 3 or sys.argv[1] not in ("scan", "http"):
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as folder:
        measure = scan if sys.argv[1] == "scan" else over_http
        measure(Path(folder), str(Path(sys.argv[2]).resolve()), *map(int, sys.argv[3:4]))


if __name__ == "__main__":
    main()

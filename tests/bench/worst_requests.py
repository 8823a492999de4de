#!/usr/bin/env python3
"""The processor time of the worst requests that the default limits of `mtps serve` allow.

    tests/bench/worst_requests.py MTPS [--items N] [--folder DIR] [--only PATTERN]

It trains a model with a million items, serves it with one thread, and sends each request once,
while another connection checks the server's health. The exit code is 1 if a request takes more
than 2 s, or if an ordinary one is refused. A folder keeps the bundle for the next run.
"""

import argparse
import http.client
import json
import random
import re
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

MOST_SECONDS, ROWS, USERS, START = 2.0, 4096, 2000, 1_700_000_000
CONFIG = """
version: 2
data:
  train: log.csv
  user: user
  time: at
  joins: [{files: [items.csv], key: item}]
  counters:
    - {name: history, of: user, last: 200, value: item}
    - {name: of_brand, of: [user, brand], half_life: 1 d}
    - {name: trend, of: item, half_life: 1 d}
features:
  - {names: [user, item, brand, query]}
  - {name: tags, split: "|"}
  - {name: words, split: " "}
  - {name: history, table: item, pool: {attention: {target: item}}}
  - {names: [of_brand, trend, bid], kind: dense}
tables: {default: {dim: 64, init: {normal: 0.1}}}
tasks:
  click: {label: click}
  next:
    retrieve: {item: item, catalogue: table, negatives: 8, user_side: {of: [user]}, item_side: {of: [brand]}}
model: {type: dnn, bottom: {layers: [64]}}
ranking: {scores: {feed: "click * (1 + coalesce(bid, 0))"}}
cluster: {threads: 1}
"""
Request = tuple[str, str, dict[str, Any]]  # a name, a route and a body


def make_bundle(mtps: str, work: Path, n_items: int) -> None:
    """Items of one brand have one vector, so that a limit on brands needs as many rounds as possible."""
    draw = random.Random(1).randrange
    with open(work / "items.csv", "w") as file:
        file.write("item,brand,author,price,tags,title," + ",".join(f"c{k}" for k in range(6)) + "\n")
        for i in range(n_items):
            groups = ",".join(str(draw(50_000)) for _ in range(5))
            file.write(f"{i},{draw(1000)},a{draw(100_000)},{draw(100_000) / 100},t{draw(300)}|t{draw(300)}|t{draw(300)},")
            file.write(f"Title number {i} of the catalogue,{groups},{draw(3)}\n")
    with open(work / "log.csv", "w") as file:
        file.write("at,user,item,query,words,bid,click\n")
        for i in range(40_000):
            user = 7 if i % 100 == 0 else draw(USERS)
            file.write(f"{START + i},{user},{draw(n_items)},q{draw(9)},w{draw(9)} w{draw(9)},{draw(9)},{draw(2)}\n")
    (work / "feed.yaml").write_text(CONFIG)
    for command in ("train -c feed.yaml --run-dir run", "export run -o bundle --with-counters --with-joins"):
        subprocess.run([mtps, *command.split(), "-q"], cwd=work, check=True, stdout=subprocess.DEVNULL)


def repeated(part: str, joint: str) -> str:
    """As many parts as a filter may have."""
    return joint.join([part] * (4000 // len(part + joint)))


def ordinary_requests() -> Iterator[Request]:
    lists: dict[str, dict[str, Any]] = {
        "nothing special": {},
        "a filter that no item passes": {"filter": 'price < 0 or author == "nobody"'},
        "a filter on a list": {"filter": 'tags == "t1" and tags == "t2" and price < 300'},
        "a filter on several items of a list": {"filter": 'tags in ["x1", "x2", "x3"] or tags == "t1000"'},
        "a filter on a text": {"filter": 'contains(lower(title), "number 77777")'},
        "a filter with 400 ids": {"filter": "item in " + json.dumps([str(i * 997) for i in range(400)]), "top_k": 400},
        "a filter on a counter": {"filter": "trend > 100"},
        "top_k 1000, one for each author": {"top_k": 1000, "max_per": {"author": 1}},
        "top_k 1000, one for each brand, by retrieval": {"top_k": 1000, "max_per": {"brand": 1}, "by": "next"},
        "limits that no list can fill": {"top_k": 1000, "max_per": {"c5": 1}},
        "4,096 candidates": {"candidates": ROWS},
    }
    for name, members in lists.items():
        yield name, "recommend", {"user": 7} | members
        if "filter" in members:  # another text, whose results the server has not kept
            members["filter"] += " "
        yield f"{name}, for an unknown user", "recommend", {"user": "nobody"} | members
    yield "4,096 rows", "predict", {"context": {"user": 7}, "inputs": {"item": list(range(ROWS))}}


def costly_filters() -> Iterator[Request]:
    filters = {
        "long texts": "contains(" + "lower(" * 50 + "concat(" + ",".join(["title"] * 200) + ")" * 51 + ',"zzz")',
        "sums": repeated("price", "+") + " < 0",
        "columns": repeated("c0+c1+c2+c3+c4", "+") + " < 0",
        "powers": repeated("pow(price,1.1)", "+") + " < 0",
        "remainders": repeated("1e308%(1e-300*price)", "+") + " < 0",
        "printed numbers": repeated("hash(price/7*1e300)", "+") + " == 1",
        "printed fractions": repeated("hash(price/7)", "+") + " == 1",
        "times": repeated("date(price*1e6+1e9)", "+") + " < 0",
        "lists": repeated('tags in ["t","y","z"]', " or "),
        "a few lists": 'tags == "t" or tags == "|" or tags == "1" or tags == "2"',
        "counted lists": 'n_items("' + "n|" * 1900 + '", "|") < price - 1e9',
        "searches": repeated('contains(title,"ee ee")', " or "),
        "characters": repeated('substr(title,-2)=="x"', " or "),
        "a counter and many columns": "trend + c0 + c1 + c2 + c3 + c4 + c5 + price + brand + item < 0",
    }
    for name, text in filters.items():
        for user, ending in ((7, ""), ("nobody", " ")):
            yield f"a filter of {name}, user {user}", "recommend", {"user": user, "filter": text + ending}


def costly_lists() -> Iterator[Request]:
    limits = dict.fromkeys(["c0", "c1", "c2", "c3", "c4", "author", "title", "brand"], 1)
    for user in (7, 8, "nobody"):
        asking = {"user": user, "top_k": ROWS}
        yield f"one for each brand, user {user}", "recommend", asking | {"max_per": {"brand": 1}}
        yield f"eight limits by retrieval, user {user}", "recommend", asking | {"max_per": limits, "by": "next"}
        yield f"eight limits, explored, user {user}", "recommend", asking | {"max_per": limits, "explore": {"new_share": 0.5}}
        yield f"a cold sample, user {user}", "recommend", asking | {"explore": {"temperature": 1e-9, "new_if": "item >= 0"}}
    yield "related to many items", "similar", {"items": [{"item": i, "title": "x " * 2000} for i in range(256)], "top_k": ROWS}
    yield "a million excluded ids", "recommend", {"user": 7, "exclude": list(range(999_000))}
    yield "excluded ids that are huge numbers", "recommend", {"user": 7, "exclude": [1e300 / 7] * 300_000}


def costly_values() -> Iterator[Request]:
    ids = list(range(ROWS))
    users: dict[str, dict[str, Any]] = {
        "an id of 1 MB": {"user": "x" * 2**20},
        "an id of 1 MB with accents": {"user": "e\u0301" * 350_000},
        "a text of four million words": {"user": 7, "words": "a " * 4_000_000},
        "a text of missing words": {"user": 7, "words": "nan " * 2_000_000},
        "a text of a million unknown words": {"user": 7, "words": " ".join(map(str, range(1_000_000)))},
        "a history of 240 unknown ids": {"user": 7, "history": [f"x{i}" for i in range(240)]},
        "a history of a million ids": {"user": 7, "history": list(range(990_000))},
        "a list of fractions": {"user": 7, "words": [i / 7 for i in range(400_000)]},
    }
    for name, user in users.items():
        yield name, "recommend", {"user": user, "candidates": ROWS}
        yield name, "rank", {"user": user, "item": "item", "candidates": ids}
        yield name, "predict", {"context": user, "inputs": {"item": ids}}
        yield name, "user_vector", {"user": user}
        yield f"{name}, with features", "predict", {"instances": [user], "with_features": True}
    yield "the tags of all candidates", "rank", {"user": {"tags": "|".join(map(str, ids))}, "item": "item", "candidates": ids}
    yield "features", "rank", {"user": {"query": "\x01" * 20_000, "user": 7}, "item": "item", "candidates": ids, "with_features": True}
    rows = [{"words": " ".join(f"{i}x{k}" for k in range(220))} for i in ids]
    yield "rows of unknown words", "predict", {"instances": rows}
    yield "a tensor of fractions", "infer", {"name": "words", "shape": [ROWS, 240], "datatype": "FP32"}


def costly_events() -> Iterator[Request]:
    for name, width in (("4,096 events", 1), ("4,096 events with long ids", 1800)):
        events = [{"user": 7, "item": str(i).rjust(width, "x"), "brand": 1, "at": START + 50_000 + i} for i in range(ROWS)]
        rows = [{"user": 7, "item": i, "brand": 1, "at": START + 60_000 + i} for i in range(ROWS)]
        yield name, "recommend", {"user": 7, "events": events, "candidates": ROWS}
        yield name, "predict", {"instances": rows, "events": events}


def encode(route: str, body: dict[str, Any]) -> tuple[str, bytes, dict[str, str]]:
    headers = {"Content-Type": "application/json"}
    if route != "infer":
        return f"/v1/models/m:{route}", json.dumps(body, ensure_ascii=False, separators=(",", ":")).encode(), headers
    n = body["shape"][0] * body["shape"][1]
    head = json.dumps({"inputs": [body | {"parameters": {"binary_data_size": 4 * n}}]}).encode()
    headers = {"Content-Type": "application/octet-stream", "Inference-Header-Content-Length": str(len(head))}
    return "/v2/models/m/infer", head + struct.pack(f"<{n}f", *((i + 1) / 7e35 for i in range(n))), headers


class Server:
    def __init__(self, pid: int, port: int) -> None:
        self.pid, self.port = pid, port

    def processor_seconds(self) -> float:
        return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{self.pid}/task").glob("*/schedstat")) / 1e9

    def check_health(self, is_done: threading.Event, waits: list[float]) -> None:
        connection = http.client.HTTPConnection("127.0.0.1", self.port)
        while not is_done.wait(0.02):
            begun = time.perf_counter()
            connection.request("GET", "/v2/health/live")
            connection.getresponse().read()
            waits.append(time.perf_counter() - begun)
        connection.close()

    def ask(self, route: str, body: dict[str, Any]) -> tuple[int, float, float, str]:
        """The status, the processor time, the longest wait of a health check, and any error."""
        request = encode(route, body)
        is_done, waits = threading.Event(), [0.0]
        health = threading.Thread(target=self.check_health, args=(is_done, waits))
        connection = http.client.HTTPConnection("127.0.0.1", self.port)
        before = self.processor_seconds()
        health.start()
        try:
            connection.request("POST", *request)
            answer = connection.getresponse()
            text = answer.read()
        finally:
            is_done.set()
            health.join()
            connection.close()
        error = "" if answer.status == 200 else json.loads(text)["error"]
        return answer.status, self.processor_seconds() - before, max(waits), error


def measure(server: Server, only: str) -> bool:
    is_well, most_seconds, most_wait = True, 0.0, 0.0
    for kind in (ordinary_requests, costly_filters, costly_lists, costly_values, costly_events):
        print(f"\n{kind.__name__.replace('_', ' ')}: status, processor time, longest health check")
        for name, route, body in kind():
            if not re.search(only, f"{kind.__name__} {route} {name}"):
                continue
            status, seconds, wait, error = server.ask(route, body)
            reason = error.partition(";")[0].rpartition(", ")[2] if "steps" in error else error[:70]
            print(f"{status} {seconds:6.2f} s {wait * 1e3:5.0f} ms  {route}: {name}{f' ({reason})' if reason else ''}", flush=True)
            is_well &= seconds <= MOST_SECONDS and (status == 200 or kind is not ordinary_requests)
            most_seconds, most_wait = max(most_seconds, seconds), max(most_wait, wait)
    print(f"\nat most {most_seconds:.2f} s of processor time; a health check waited at most {most_wait * 1e3:.0f} ms")
    return is_well


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("mtps", type=lambda path: str(Path(path).resolve()))
    parser.add_argument("--items", type=int, default=1_000_000)
    parser.add_argument("--folder", type=Path)
    parser.add_argument("--only", default="")
    args = parser.parse_args()
    command = [args.mtps, "serve", "--bundle", "m=bundle", "--port", "0", "--json", "--threads", "1", "-q"]
    with tempfile.TemporaryDirectory() as temporary:
        work = args.folder or Path(temporary)
        work.mkdir(exist_ok=True)
        if not (work / "bundle").exists():
            make_bundle(args.mtps, work, args.items)
        with subprocess.Popen(command, cwd=work, stdout=subprocess.PIPE, text=True) as process:
            try:
                assert process.stdout
                is_well = measure(Server(process.pid, json.loads(process.stdout.readline())["port"]), args.only)
            finally:
                process.terminate()
    sys.exit(not is_well)


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Processor time of `mtps serve` for ranking 1,000 candidates with two_tower, over that of another build.

tests/bench/rank_towers.py MTPS OTHER_MTPS [REQUESTS]      (of each of five rounds; default: 1000)
"""

import http.client
import json
import random
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

CONFIG = """
version: 2
data: {train: {files: rows.csv}, joins: [{files: [items.csv], key: item}]}
features: [{names: [user, item, brand]}]
tables: {default: {dim: 32}}
tasks: {click: {label: click}}
model:
  type: two_tower
  user: {features: [user], layers: [256, 128, 64]}
  item: {features: [item, brand], layers: [256, 128, 64]}
"""
REQUEST = json.dumps({"user": {"user": 7}, "candidates": list(range(1000)), "top_k": 10})


def make_bundle(mtps, work):
    draw = random.Random(1)
    rows = [f"{draw.randrange(100)},{i % 1000},{draw.randrange(2)}\n" for i in range(4000)]
    (work / "rows.csv").write_text("user,item,click\n" + "".join(rows))
    (work / "items.csv").write_text("item,brand\n" + "".join(f"{i},{i % 30}\n" for i in range(1000)))
    (work / "towers.yaml").write_text(CONFIG)
    for command in ("train -c towers.yaml --run-dir run", "export run -o bundle --with-joins"):
        subprocess.run([mtps, *command.split(), "-q"], cwd=work, check=True, capture_output=True)


def processor_ns(pid):
    return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat"))


def rank(connection, n):
    for _ in range(n):
        connection.request("POST", "/v1/models/m:rank", REQUEST, {"Content-Type": "application/json"})
        answer = connection.getresponse()
        body = answer.read()
        assert answer.status == http.client.OK, body


def microseconds(mtps, work, n):
    command = [mtps, "serve", "--bundle", "m=bundle", "--port", "0", "--json", "--threads", "1", "-q"]
    with subprocess.Popen(command, cwd=work, stdout=subprocess.PIPE, text=True) as server:
        try:
            connection = http.client.HTTPConnection("127.0.0.1", json.loads(server.stdout.readline())["port"])
            rank(connection, 20)
            before = processor_ns(server.pid)
            rank(connection, n)
            spent = processor_ns(server.pid) - before
            connection.close()
            return spent / n / 1000
        finally:
            server.terminate()


def main():
    programs = [str(Path(p).resolve()) for p in sys.argv[1:3]]
    n = int(sys.argv[3]) if len(sys.argv) > 3 else 1000
    with tempfile.TemporaryDirectory() as folder:
        make_bundle(programs[1], Path(folder))
        rounds = [[microseconds(p, Path(folder), n) for p in programs] for _ in range(5)]
    this, other = (statistics.median(r[i] for r in rounds) for i in range(2))
    print(f"{this:.0f} us a request, against {other:.0f} us: ratio {this / other:.2f}")


if __name__ == "__main__":
    main()

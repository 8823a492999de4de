"""Writes a log of lists, and computes its metrics from their definitions by trying every order of the ties."""

import csv
import itertools
import json
import math
import random
import statistics
import sys
from collections import defaultdict
from pathlib import Path

HALF_LIVES = 900, 3600, 21600, 172800, 2592000


def write():
    """Items live for a few hours. Lists are 100 s apart, so some labels are exactly one delay old."""
    rng = random.Random(1)
    appeal = [0.05 + 0.9 * rng.random() ** 2 for _ in range(80)]
    for name, lists in ("train", range(300)), ("eval", range(300, 700)):
        lines = []
        for n in lists:
            user = rng.randrange(10)
            for slot, item in enumerate(rng.sample(range(n // 10, n // 10 + 8), rng.randint(2, 5))):
                click = int(rng.random() < appeal[item])
                like = rng.choice(["", 0, 0, click, click])
                lines.append(f"r{n},r{n}-{slot},{1700000000 + 100 * n},u{user},{slot},i{item},k{item % 3},{click},{like}\n")
        rng.shuffle(lines)
        Path(f"{name}.csv").write_text("list,row,time,user,slot,item,kind,click,like\n" + "".join(lines), encoding="utf-8")


def read(path):
    return list(csv.DictReader(Path(path).read_text(encoding="utf-8").splitlines()))


def of_order(labels):
    def dcg(order):
        return sum(y / math.log2(p + 2) for p, y in enumerate(order[:3]))

    auc = statistics.fmean(a > b for a, b in itertools.combinations(labels, 2) if a != b)
    return auc, 1 / (labels.index(1) + 1), dcg(labels) / dcg(sorted(labels, reverse=True))


def means(rows):
    return [statistics.fmean(column) for column in zip(*rows, strict=True)]


def of_list(pairs):
    ties = [[y for s, y in pairs if s == score] for score in sorted({s for s, _ in pairs}, reverse=True)]
    return means(of_order(list(itertools.chain(*order))) for order in itertools.product(*map(itertools.permutations, ties)))


def metrics(task, scores):
    lists = defaultdict(list)
    for row, score in zip(read("eval.csv"), scores, strict=True):
        if row[task]:
            lists[row["list"]].append((score, int(row[task])))
    return means(of_list(pairs) for pairs in lists.values() if len({y for _, y in pairs}) == 2)


def rates(task, half_life):
    log = [(int(r["time"]), r["item"], int(r[task])) for r in read("train.csv") + read("eval.csv") if r[task]]
    of_item = {item: [(t, y) for t, i, y in log if i == item] for item in {i for _, i, _ in log}}
    mean = {}
    for row in read("eval.csv"):
        now = int(row["time"])
        if now not in mean:
            mean[now] = statistics.fmean([y for t, _, y in log if t < now - 300])
        known = [(0.5 ** ((now - t) / half_life), y) for t, y in of_item.get(row["item"], []) if t < now - 300]
        yield (sum(w * y for w, y in known) + 10 * mean[now]) / (sum(w for w, _ in known) + 10)


def check(prefix, path):
    tasks = json.loads(Path(path).read_text(encoding="utf-8").splitlines()[-1])["tasks"]
    for task in "click", "like":
        if prefix:
            want = max(metrics(task, rates(task, half_life)) for half_life in HALF_LIVES)
        else:
            want = metrics(task, [float(row[task]) for row in read("scores.csv")])
        got = [tasks[task][prefix + name] for name in ("list_auc", "mrr", "ndcg@3")]
        assert math.dist(got, want) < 1e-6, (task, got, want)


if sys.argv[1] == "write":
    write()
else:
    check({"model": "", "item_rate": "item_rate."}[sys.argv[1]], sys.argv[2])

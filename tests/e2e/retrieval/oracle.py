"""Writes logs of users and items, and computes the metrics of retrieval with numpy alone.

usage: oracle.py log SEED ROWS [FIRST_ITEM [HOUR]]     prints a log
       oracle.py items FIRST END                       prints a side table
       oracle.py metrics RUN TRAIN TEST [ITEMS]        compares `mtps eval --json` on stdin with its own
"""

import collections
import csv
import json
import os
import random
import subprocess
import sys

import numpy as np

N_USERS, N_ITEMS, N_TASTES, TOP_K, LAST = 300, 600, 10, (5, 20), 25
START = 1700000000


def print_log(seed, n_rows, first_item=0, hour=0):
    """A user mostly takes the items of one taste, and of those mostly the first."""
    rng = random.Random(seed)
    print("user,item,author,liked,part,time")
    for row in range(n_rows):
        user = rng.randrange(N_USERS)
        taste = user % N_TASTES if rng.random() < 0.9 else rng.randrange(N_TASTES)
        item = first_item + taste + N_TASTES * int(N_ITEMS // N_TASTES * rng.random() ** 2)
        time = START + 3600 * hour + 3600 * row // n_rows
        print(f"{user},{item},a{item % N_TASTES},{int(rng.random() < 0.8)},{rng.randrange(10)},{time}")


def print_items(first, end):
    print("item,genre")
    for item in range(first, end):
        print(f"{item},g{item % N_TASTES}")


def read(path):
    with open(path, newline="") as file:
        return list(csv.DictReader(file))


def embeddings(run, table):
    command = [os.environ["MTPS"], "ckpt", "dump", "--table", table, run]
    lines = subprocess.run(command, capture_output=True, text=True, check=True).stdout.splitlines()[1:]
    return {i: np.array(rest, dtype=float) for i, _, _, *rest in (line.split(",") for line in lines)}


def measure(scores, catalogue, wanted, seen, prefix):
    """`scores` gives a user's score of each item."""
    found = {}
    for k in TOP_K:
        gain, recalls, gains, listed = 1 / np.log2(np.arange(k) + 2), [], [], set()
        for user, items in wanted.items():
            order = (catalogue[i] for i in np.argsort(-scores(user), kind="stable"))
            best = [item for item in order if item not in seen[user]][:k]
            hits = np.array([item in items for item in best])
            recalls.append(hits.sum() / len(items))
            gains.append(gain[hits].sum() / gain[: len(items)].sum())
            listed |= set(best)
        found[f"{prefix}recall@{k}"], found[f"{prefix}ndcg@{k}"] = np.mean(recalls), np.mean(gains)
        found[f"{prefix}coverage@{k}"] = len(listed) / len(catalogue)
    return found


def expected_metrics(run, train, test, table):
    catalogue = list(dict.fromkeys(row["item"] for row in table or train))
    counts = collections.Counter(row["item"] for row in train if row["liked"] == "1")
    seen, wanted = collections.defaultdict(list), collections.defaultdict(set)
    for row in train:
        seen[row["user"]] = [*(i for i in seen[row["user"]] if i != row["item"]), row["item"]][-LAST:]
    for row in test:
        if row["liked"] == "1":
            wanted[row["user"]].add(row["item"])
    users, items, biases = (embeddings(run, name) for name in ("user", "item", "item_bias"))
    vectors = np.array([items[i] / np.linalg.norm(items[i]) for i in catalogue])
    bias = np.array([biases[i][0] for i in catalogue])

    def by_model(user):
        vector = users[user] + np.mean([items[i] for i in seen[user]], axis=0)
        return vectors @ vector / np.linalg.norm(vector) / 0.1 + bias

    popularity = np.array([counts[i] for i in catalogue])
    return {
        **measure(by_model, catalogue, wanted, seen, ""),
        **measure(lambda _: popularity, catalogue, wanted, seen, "popular."),
        "users": len(wanted),
        "rows": sum(row["liked"] == "1" for row in test),
    }


def compare(run, train, test, table=None):
    expected = expected_metrics(run, read(train), read(test), table and read(table))
    found = json.load(sys.stdin)["eval"]["next"]
    wrong = [name for name in {*expected, *found} if abs(found.get(name, -1) - expected.get(name, -2)) > 1e-6]
    for name in wrong:
        print(f"{name}: {found.get(name)}, but numpy has {expected.get(name)}", file=sys.stderr)
    return bool(wrong)


if __name__ == "__main__":
    command, *args = sys.argv[1:]
    if command == "metrics":
        sys.exit(compare(*args))
    {"log": print_log, "items": print_items}[command](*map(int, args))

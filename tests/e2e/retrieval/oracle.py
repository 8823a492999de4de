"""Writes logs of users and items, and computes the metrics of retrieval with numpy alone.

usage: oracle.py log SEED ROWS [FIRST_ITEM [HOUR]]     prints a log
       oracle.py items FIRST END                       prints a side table
       oracle.py metrics RUN TRAIN TEST [ITEMS]        compares `mtps eval --json` on stdin with its own

$LEFT_OUT may name a file with the rows of the log that neither training nor validation has selected.
$HAS_TIME says that the run has data.time. The test rows must then be of one time.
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


def measure(scores, catalogue, wanted, seen):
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
        found[f"recall@{k}"], found[f"ndcg@{k}"] = np.mean(recalls), np.mean(gains)
        found[f"coverage@{k}"] = len(listed) / len(catalogue)
    return found


def weigh_lately(train, catalogue):
    """As docs/spec/retrieval.md defines it."""
    liked = sorted((int(row["time"]), row["user"], row["item"]) for row in train if row["liked"] == "1")
    latest = {(user, item): time for time, user, item in liked}
    rows = sorted((time, catalogue.index(item)) for (_, item), time in latest.items())
    times, places = np.array(rows).T
    older, until = np.searchsorted(times, times), np.searchsorted(times, times, side="right")

    def weights(half_life):
        return 0.5 ** ((len(rows) - until) / half_life)

    def score(half_life):
        total, each = 0, weights(half_life)
        for i in np.flatnonzero(until > len(rows) / 2):
            known = np.searchsorted(until, older[i] - 64, side="right")
            shares = np.bincount(places[:known], each[:known], len(catalogue)) / each[:known].sum()
            total += 2 * shares[places[i]] - shares @ shares
        return total

    best = max((32 << i for i in range(20) if 32 << i <= 2 * len(rows)), key=score)
    return np.bincount(places, weights(best) + 1e-6, len(catalogue))


def expected_metrics(run, train, test, table):
    catalogue = list(dict.fromkeys(row["item"] for row in table or train))
    counts = collections.Counter(row["item"] for row in train if row["liked"] == "1")
    visited, seen, wanted = collections.defaultdict(list), collections.defaultdict(set), collections.defaultdict(set)
    for row in train:
        visited[row["user"]] = [*(i for i in visited[row["user"]] if i != row["item"]), row["item"]][-LAST:]
        seen[row["user"]].add(row["item"])
    held_out = {(row["user"], row["item"]) for row in test}
    for row in read(os.environ["LEFT_OUT"]) if os.environ.get("LEFT_OUT") else []:
        if (row["user"], row["item"]) not in held_out:
            seen[row["user"]].add(row["item"])
    for row in test:
        if row["liked"] == "1":
            wanted[row["user"]].add(row["item"])
    users, items, biases = (embeddings(run, name) for name in ("user", "item", "item_bias"))
    vectors = np.array([items[i] / np.linalg.norm(items[i]) for i in catalogue])
    bias = np.array([biases[i][0] for i in catalogue])

    def by_model(user):
        vector = users[user] + np.mean([items[i] for i in visited[user]], axis=0)
        return vectors @ vector / np.linalg.norm(vector) / 0.1 + bias

    pairs = {(row["user"], row["item"]) for row in train if row["liked"] == "1"}
    n_users = collections.Counter(item for _, item in pairs)
    popularity = np.array([n_users[i] * len(train) + counts[i] for i in catalogue])
    own = measure(by_model, catalogue, wanted, seen)
    popular = measure(lambda _: popularity, catalogue, wanted, seen)
    lately = weigh_lately(train, catalogue) if os.environ.get("HAS_TIME") else popularity
    latest = measure(lambda _: lately, catalogue, wanted, seen)

    def share(is_counted):
        return np.mean([np.mean([is_counted(user, item) for item in items]) for user, items in wanted.items()])

    return {
        **own,
        **{f"served.{name}": value for name, value in own.items() if "coverage" not in name},
        **{f"popular.{name}": value for name, value in popular.items()},
        **{f"lately.{name}": value for name, value in latest.items() if "coverage" not in name},
        "unreachable": share(lambda user, item: item in seen[user] or item not in catalogue),
        "unreachable.seen": share(lambda user, item: item in seen[user] and item in catalogue),
        "unknown_users": 0,
        "users": len(wanted),
        "rows": sum(row["liked"] == "1" for row in test),
    }


def compare(run, train, test, table=None):
    expected = expected_metrics(run, read(train), read(test), table and read(table))
    found = json.load(sys.stdin)["eval"]["next"]
    # e2e.repeats has the figures of repeats.
    found = {name: value for name, value in found.items() if not name.startswith(("repeats", "buy_again.", "discover."))}
    wrong = [name for name in {*expected, *found} if abs(found.get(name, -1) - expected.get(name, -2)) > 1e-6]
    for name in wrong:
        print(f"{name}: {found.get(name)}, but numpy has {expected.get(name)}", file=sys.stderr)
    return bool(wrong)


if __name__ == "__main__":
    command, *args = sys.argv[1:]
    if command == "metrics":
        sys.exit(compare(*args))
    {"log": print_log, "items": print_items}[command](*map(int, args))

"""behaviours.py data | recalls | scores URL: the steps of behaviours.sh."""

import csv
import json
import random
import sys
from collections import defaultdict

import mtps_infer
from asking import Server, unranked

N_USERS, N_TOPICS, TOPIC, K = 120, 6, 30, 10
ITEMS = [f"i{i}" for i in range(N_TOPICS * TOPIC)]
TASKS = {"next": ("view", "cart", "buy"), "buy": ("buy",), "cart": ("cart",)}


def draw_event(draw):
    """Users view the first half of one topic, which nobody buys, and buy from the second half of another."""
    user = draw.randrange(N_USERS)
    event = draw.choices(["view", "cart", "buy", "skip"], [14, 2, 3, 1])[0]
    topic = (user + (event == "buy")) % N_TOPICS
    return f"u{user}", ITEMS[topic * TOPIC + (event != "view") * TOPIC // 2 + draw.randrange(TOPIC // 2)], event


def make_data():
    draw = random.Random(1)
    for name, n_rows in (("train", 8000), ("test", 2000), *((f"hour{hour}", 2500) for hour in range(6))):
        with open(f"{name}.csv", "w") as file:
            print("user,item,event", *(",".join(draw_event(draw)) for _ in range(n_rows)), sep="\n", file=file)


def read(path):
    with open(path, newline="") as file:
        return list(csv.DictReader(file))


def recall(model, task, **options):
    wanted = defaultdict(set)
    for row in read("test.csv"):
        if row["event"] in TASKS[task]:
            wanted[row["user"]].add(row["item"])
    found = {user: {item["id"] for item in model.recommend(user, K, **options)} for user in wanted}
    return sum(len(items & found[user]) / len(items) for user, items in wanted.items()) / len(wanted)


def check_recalls():
    with open("run/result.json") as file:
        printed = json.load(file)["eval"]
    model, plain = mtps_infer.Model("bundle"), mtps_infer.Model("plain-bundle")
    for task in TASKS:
        assert abs(printed[task][f"recall@{K}"] - recall(model, task, by=task)) < 1e-6, (task, printed[task])
        assert abs(printed[task][f"served.recall@{K}"] - recall(model, task)) < 1e-6, (task, printed[task])
    # The best possible list has 10 of the 15 items that a user buys.
    found = recall(model, "buy", by="buy"), recall(model, "buy"), recall(plain, "buy")
    assert found[0] > 0.55 and found[1] > 0.5 and found[2] < 0.2, found


def check_scores(url):
    model, server = mtps_infer.Model("bundle"), Server(url, "m")
    rows = [row for row in read("scores.csv") if row["user"] == "u7"]
    assert len(rows) > 5
    ranked = server.post("rank", user={"user": "u7"}, candidates=[{"item": row["item"]} for row in rows])["ranking"]
    listed = {item["id"]: item["scores"] for item in server.post("recommend", user="u7", top_k=len(ITEMS))["items"]}
    for row, by_rank in zip(rows, unranked(ranked), strict=True):
        (whole,) = model.score([{"user": "u7", "item": row["item"]}])
        for scores in whole, by_rank, listed[row["item"]]:
            assert all(abs(scores[name] - float(row[name])) < 1e-4 for name in (*TASKS, "feed")), (row, scores)


{"data": make_data, "recalls": check_recalls, "scores": check_scores}[sys.argv[1]](*sys.argv[2:])

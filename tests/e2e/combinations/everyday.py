"""Draws what most users write: short files and unedited drafts, without a batch size or task weights, on a daily log."""

import csv
import math
import random

N_USERS, N_ITEMS, DAY = 30, 40, 86400
COUNTERS = [
    {"name": "shown", "of": "user", "window": "1 d"},
    {"name": "rate", "of": "item", "mean": "click"},
    {"name": "liking", "of": "user", "mean": "like", "half_life": "2 d", "delay": "10 min"},
    {"name": "played", "of": ["user", "page"], "sum": "play"},
    {"name": "latest", "of": "user", "last": 4, "value": "item", "where": "click"},
]
JOINS = {
    "file": {"files": "items", "key": "item"},
    "uploads": {"files": "items", "key": "item", "replace": True, "where": "hidden == 0"},
    "snapshots": {"files": "items", "key": "item", "replace": True, "where": "day <= 2"},
}


def kind_of(seed):
    return [None, "short", None, "short", "draft"][seed % 5]


def write_rows(path, rows):
    path.parent.mkdir(exist_ok=True)
    with open(path, "w", newline="") as file:
        writer = csv.DictWriter(file, list(rows[0]), lineterminator="\n")
        writer.writeheader()
        writer.writerows(rows)


def rewrite(paths, change):
    """Replaces each row by change(row), or drops it if that is None."""
    for path in sorted(paths):
        with open(path, newline="") as file:
            rows = [row for row in map(change, csv.DictReader(file)) if row]
        write_rows(path, rows) if rows else path.unlink()


class Log:
    """Days 1 and 2 are in log/, day 3 is test.csv, and the rows to score are of day 6. Likes and shares are rare."""

    def __init__(self, seed):
        dice = random.Random(f"{seed} log")
        self.seed = seed
        self.rows_a_day = dice.choice([300, 450, 700])
        self.like_rate = dice.choice([0.02, 0.05, 0.2])
        self.table = dice.choice(["file", *JOINS]) if kind_of(seed) == "short" else "file"

    def chances(self, user, item):
        return {"click": 1 / (1 + math.exp(3 - item % 4 - user % 3)), "like": self.like_rate * (0.2, 1.8)[user % 2],
                "share": 0.03 * (1 + item % 2)}

    def day(self, day):
        dice = random.Random(f"{self.seed} day {day}")
        rows = []
        for n in range(self.rows_a_day):
            # Each item is shown early in the day, so that every catalogue has it.
            user, item = dice.randrange(N_USERS), n if n < N_ITEMS else dice.randrange(N_ITEMS)
            chances = self.chances(user, item)
            click = dice.random() < chances["click"]
            row = {"ts": 1709251200 + DAY * day + DAY * n // self.rows_a_day, "user": f"u{user}", "item": f"i{item}",
                   "page": dice.choice("aabc"), "price": round(dice.uniform(1, 9), 2), "click": int(click),
                   "like": int(dice.random() < chances["like"]),
                   "play": round((10 + item) * dice.betavariate(1 + user % 3, 2), 1),
                   "share": int(dice.random() < chances["share"])}
            rows.append({name: str(value) for name, value in row.items()})
        return rows

    def asked(self):
        return self.day(6)[:120]

    def write_day(self, path, day):
        write_rows(path, self.day(day))

    def write(self, folder):
        for day, name in enumerate(["log/1.csv", "log/2.csv", "test.csv"], 1):
            self.write_day(folder / name, day)
        write_rows(folder / "asked.csv", self.asked())
        items = [{"item": f"i{i}", "shop": f"s{i % 4}", "length": 10 + i, "day": 1, "hidden": 0} for i in range(N_ITEMS)]
        write_rows(folder / "items/1.csv", items)
        if self.table == "uploads":
            write_rows(folder / "items/2.csv", [items[5] | {"hidden": 1}, items[6] | {"shop": "s3"}])
        if self.table == "snapshots":
            for day in 2, 3:
                write_rows(folder / f"items/{day}.csv", [item | {"day": day} for item in items[day:]])

    def hide_labels(self, folder, labels, absent):
        """`absent` is "columns" or "cells"."""
        rewrite(folder.glob("log/*"), lambda row: {name: "" if name in labels else value for name, value in row.items()
                                                   if absent == "cells" or name not in labels})


def draw_tasks(dice, has_table):
    tasks = {"click": "click"}
    if dice.random() < 0.8:
        tasks["like"] = "like"
    if has_table and dice.random() < 0.5:
        tasks["watch"] = {"label": "play", "loss": "completion", "duration": "length"}
    if has_table and dice.random() < 0.2:
        tasks["finish"] = dice.choice(["play > length / 2", {"label": "play > 12", "row_weight": "length / 30"}])
    if dice.random() < 0.5:
        loss = dice.choice([None, "mse", "huber", "log_mse", "tweedie", "weighted_logistic"])
        tasks["play"] = {"label": "play", "loss": loss} if loss else "play"
    if has_table and dice.random() < 0.25:
        tasks["next"] = {"label": "click", "retrieve": {
            "item": "item", "catalogue": "table", "user_side": {"of": ["user"]}, "item_side": {"of": ["item", "shop"]}, "negatives": 16}}
    return tasks


def draw_short_file(dice, log):
    has_table = dice.random() < 0.8
    data = {"train": "log", "time": "ts", "user": "user"}
    data |= dice.choice([{}, {"eval": "test.csv"}, {"eval": "test.csv", "group": "user"}, {"holdout": "newest(ts, 0.2)"}])
    features = ["user", "item", *dice.sample(["page", "price"], dice.randint(0, 2)), *["shop"] * has_table]
    small = {"layers": [8]}
    model = dice.choice(["mmoe", *2 * [{"type": kind, part: small, "towers": small} for kind, part in
                                       [("share_bottom", "bottom"), ("mmoe", "experts"), ("cgc", "experts"), ("ple", "experts")]]])
    config = {"data": data, "features": features, "tasks": draw_tasks(dice, has_table), "model": model}
    if has_table:
        data["joins"] = [JOINS[log.table]]
    if counters := dice.sample(COUNTERS, dice.choice([0, 1, 2, 3])):
        data |= {"counters": counters, "eval_counters": "continued"}
        features += [counter["name"] for counter in counters]
        config["publish"] = {"with_counters": True}
    if dice.random() < 0.2:
        config["train"] = {"epochs": 2}
    return config


def draw(seed):
    """A configuration, or the arguments of `mtps init` under "init". None leaves the seed to the option table."""
    dice = random.Random(f"{seed} everyday")
    if kind_of(seed) == "short":
        return draw_short_file(dice, Log(seed))
    if kind_of(seed) == "draft":
        labels = ["click", *dice.sample(["like", "play"], dice.randint(0, 2))]
        options = [["--join", "items/1.csv:item"], ["--eval", "test.csv"], ["--group", "user"]]
        return {"init": ["--quick", "--data", "log", "--label", *labels,
                         *(word for option in options if dice.random() < 0.6 for word in option)]}
    return None

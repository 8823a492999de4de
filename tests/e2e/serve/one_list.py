"""one_list.py SEED...: the served recall that `train` prints is that of the lists that a bundle gives.

Each seed draws a log and a configuration. The same model is trained once more on files that lack the test rows, and is
exported. This script then asks that bundle for a list for each test row, with the user's earlier test rows as events, and
counts the hits. It also checks that a bundle of the first run recommends no item of any row of its user, unless
the log has so many repeats that only a request with drop_seen leaves them out."""

import csv
import json
import os
import random
import subprocess
import sys
from collections import defaultdict

import mtps_infer

START, N_ROWS, N_TEST, N_ITEMS, TOP_K = 1700000000, 2400, 300, 400, (10, 3)
COLUMNS = ("time", "step", "user", "item", "country", "tab", "click", "like")


def mtps(*words):
    done = subprocess.run([os.environ["MTPS"], *words], capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{words}: {done.stderr}"
    return done


def write(path, rows, columns=COLUMNS):
    with open(path, "w", newline="") as file:
        writer = csv.DictWriter(file, columns, lineterminator="\n")
        writer.writeheader()
        writer.writerows(rows)


def draw_log(rng):
    """Items come and go, some users first come in the test rows, and some never click."""
    rows = []
    for step in range(N_ROWS):
        user = rng.randrange(110 if step >= N_ROWS - N_TEST else 90)
        newest = N_ITEMS // 2 + step * N_ITEMS // 2 // N_ROWS
        item = (newest - int(150 * rng.random() ** 2)) // 4 * 4 + (user if rng.random() < 0.8 else step) % 4
        clicks = rng.random() < 0.7 and (user % 15 or step >= N_ROWS - N_TEST)
        row = (START + step // 3 * 60, step, f"u{user}", f"{item}.0", user % 4, step % 2, int(bool(clicks)), int(item % 3 == 0))
        rows.append(dict(zip(COLUMNS, map(str, row), strict=True)))
    return rows


def draw_config(rng):
    has_time = rng.random() < 0.75
    data = {"user": "user", "counters": [], **({"time": "time"} if has_time else {})}
    features = [{"names": ["user", "item", "country", "tab"]}]
    retrieve = {"item": "item", "negatives": 32, "user_side": {"of": rng.choice([["user"], ["user", "country"], ["user", "tab"]])}}
    tasks = {"next": {"retrieve": retrieve, **rng.choice([{}, {"label": "click"}])}}
    config = {"version": 2, "data": data, "features": features, "tasks": tasks, "metrics": {"top_k": list(TOP_K)}}
    config |= {"train": {"batch_size": 64, "epochs": 2}, "cluster": {"threads": rng.choice([1, 2])}}
    config["tables"] = {"default": {"dim": 8, "init": {"normal": 0.05}, "optimizer": {"adagrad": {"lr": 0.2}}}}
    if rng.random() < 0.5:
        kind = rng.choice([{}, {"delay": "5 min"}, {"where": "click"}]) if has_time else {"others": 3}
        data["counters"].append({"name": "history", "of": "user", "value": "item", "last": 5, **kind})
        features.append({"name": "history", "table": "item", "pool": "mean"})
        retrieve["user_side"]["of"] = rng.choice([["history"], ["history", "user"]])
        retrieve |= rng.choice([{}, {}, {"seen": "history"}])
        data["eval_counters"] = rng.choice(["separate", "continued"])
    if rng.random() < 0.15:
        retrieve["seen"] = "none"
    if rng.random() < 0.4:
        data["joins"] = [{"files": "items.csv", "key": "item"}]
        features.append({"name": "genre"})
        retrieve |= {"catalogue": "table", "item_side": {"of": ["item", "genre"]}}
    if rng.random() < 0.5:
        tasks["like"] = {"label": "like"}
        config["model"] = {"type": "dnn", "bottom": {"layers": [8]}}
        scores = ["like", "next + 2 * like"]
        if has_time and rng.random() < 0.5:
            data["counters"].append({"name": "trend", "of": "item", "half_life": "1 h"})
            scores = ["next + log(trend + 0.1)"]
        config["ranking"] = {"scores": {"feed": rng.choice(scores)}}
    return config


def train(name, config, **sources):
    with open(f"{name}.yaml", "w") as file:
        json.dump(config | {"data": config["data"] | sources}, file)
    mtps("train", "-c", f"{name}.yaml", "--run-dir", name)
    mtps("export", name, "-o", f"{name}-bundle", "--with-counters", *(["--with-joins"] if "joins" in config["data"] else []))
    return mtps("ckpt", "digest", name).stdout


def count_recall(model, config, test, k, as_replayed=False, **options):
    """Rows that make the same request share a list, in which each of their items counts once.

    With as_replayed, rows share a list only if all their inputs are equal, even those that retrieval ignores.
    The time is part of a request only if the bundle takes events."""
    is_positive = (lambda row: row["click"] == "1") if "label" in config["tasks"]["next"] else (lambda row: True)
    read = {*model.inputs} - {"item"}
    if "ranking" not in config and not as_replayed:
        read -= {"country", "tab"} - {*config["tasks"]["next"]["retrieve"]["user_side"]["of"]}
    takes_events = model.event_inputs and "time" in config["data"]
    queries = defaultdict(set)
    for row in filter(is_positive, test):
        context = tuple((name, row[name]) for name in sorted(read) if name in row)
        queries[row["user"], row["time"] if takes_events else "", context].add(row["item"])
    hits, targets = defaultdict(int), defaultdict(int)
    for (user, time, context), items in queries.items():
        events = [{name: row[name] for name in model.event_inputs} for row in test if row["user"] == user and row["time"] < time]
        found = model.recommend(dict(context), k, events=events if takes_events and events else None, **options)
        hits[user] += len(items & {item["id"] for item in found})
        targets[user] += len(items)
    return sum(hits[user] / targets[user] for user in targets) / len(targets)


def repeats_often(config, trained):
    """Whether a tenth of the positive training rows repeat an item of their user, so that lists keep the seen items."""
    positive = [row for row in trained if row["click"] == "1" or "label" not in config["tasks"]["next"]]
    events = {(row["user"], row["item"], row["time" if "time" in config["data"] else "step"]) for row in positive}
    return 10 * len({event[:2] for event in events}) <= 9 * len(events)


def check_nothing_seen(model, rows, keeps_seen):
    for user in sorted({row["user"] for row in rows}):
        seen = {row["item"] for row in rows if row["user"] == user}
        listed = {item["id"] for item in model.recommend(user, N_ITEMS, drop_seen=keeps_seen)}
        assert len(listed) > 100 and not listed & seen, user
    assert keeps_seen == any(item["id"] == row["item"] for row in rows[:20] for item in model.recommend(row["user"], N_ITEMS))


def check(seed):
    rng = random.Random(seed)
    rows, config = draw_log(rng), draw_config(rng)
    earlier, test = rows[:-N_TEST], rows[-N_TEST:]
    for path, some in (("all.csv", rows), ("train.csv", earlier), ("test.csv", test)):
        write(path, some)
    write("items.csv", ({"item": f"{i}.0", "genre": i % 4} for i in range(20, N_ITEMS + 4)), ("item", "genre"))
    if rng.random() < 0.3:
        config["data"]["valid"] = {"where": f"step >= {len(earlier) - 150}"}
    in_one_file = rng.random() < 0.5
    selects = "tab == 1" if rng.random() < 0.4 else "tab >= 0"
    sources = {"train": {"files": "train.csv", "where": selects}, "eval": "test.csv"}
    if in_one_file:
        sources = {"train": {"files": "all.csv", "where": f"{selects} and step < {len(earlier)}"}}
        sources["eval"] = {"files": "all.csv", "where": f"step >= {len(earlier)}"}
    digest = train("tested", config, **sources)
    assert digest == train("blind", config, train={"files": "train.csv", "where": selects}), "the two models differ"
    with open("tested/result.json") as file:
        printed = json.load(file)["eval"]["next"]
    again = json.loads(mtps("eval", "tested", "--json").stdout)["eval"]["next"]
    assert all(abs(again[name] - value) < 1e-9 for name, value in printed.items()), f"eval has {again}, and train {printed}"
    with mtps_infer.Model("blind-bundle") as model:
        for k in TOP_K:
            counted = [count_recall(model, config, test, k)]
            # A replay of the requests asks again for each context, and evaluation's own search does not.
            if "time" in config["data"]:
                counted.append(count_recall(model, config, test, k, as_replayed=True))
            is_equal = any(abs(printed[f"served.recall@{k}"] - recall) < 1e-7 for recall in counted)
            assert is_equal, f"served.recall@{k}: {printed}, but the lists have {counted}"
        if "ranking" in config and not config["data"]["counters"] and "time" in config["data"]:
            counted = count_recall(model, config, test, TOP_K[0], by="next")
            assert abs(printed[f"recall@{TOP_K[0]}"] - counted) < 0.002, f"{printed}, but retrieval alone has {counted}"
    # Equal recalls of 0 would show nothing. But the score `like` ignores tastes, so its lists have a hit only by chance.
    ignores_tastes = config.get("ranking") == {"scores": {"feed": "like"}}
    assert printed["served.recall@10"] > 0 or (ignores_tastes and printed["recall@10"] > 0)
    if "seen" not in config["tasks"]["next"]["retrieve"]:
        with mtps_infer.Model("tested-bundle") as model:
            trained = [row for row in earlier if row["tab"] == "1" or selects == "tab >= 0"]
            check_nothing_seen(model, rows, repeats_often(config, trained))


if __name__ == "__main__":
    for seed in sys.argv[1:]:
        os.mkdir(seed)
        os.chdir(seed)
        print(f"seed {seed}", file=sys.stderr)
        check(int(seed))
        os.chdir("..")

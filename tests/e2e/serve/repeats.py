"""repeats.py CASE: the steps of repeats.sh.

The model is trained once more on a file that lacks the test rows. Its bundle is asked for the lists, so a held-out row
in any counter of the evaluation would show as a difference."""

import json
import os
import random
import statistics
import sys
from collections import defaultdict

import mtps_infer
from one_list import mtps, write

START, N_VISITS, N_ITEMS, K, MOST_QUERIES = 1700000000, 1500, 300, 8, 200
SPLIT = START + 1300 * 600
COLUMNS = ("time", "user", "item", "kind")
HISTORY = {"name": "history", "of": "user", "value": "item", "last": 4}
POSITIVE = 'kind != "skip"'


def draw_log(repeating=0.5):
    """Baskets of customers and of guests without an id. The test rows have new users, a new item, a sudden hit and a bot."""
    rng, rows = random.Random(1), []
    for time in range(START, START + N_VISITS * 600, 600):
        user = rng.randrange(90 if time >= SPLIT else 80)
        for _ in range(rng.randint(1, 3)):
            item = (user * 37 + rng.randrange(5)) % N_ITEMS if rng.random() < repeating else int(N_ITEMS * rng.random() ** 3)
            if time >= SPLIT and rng.random() < 0.15:
                item = rng.choice([250, 999])
            rows.append((time, f"u{user}" if user > 7 else "", f"i{item}", rng.choice(["view", "view", "buy", "skip"])))
    rows += [(SPLIT + 1 + 7 * i, "bot", f"i{rng.randrange(30)}", "view") for i in range(260)]
    return [dict(zip(COLUMNS, row, strict=True)) for row in sorted(rows, key=lambda row: row[0])]


def config_of(counters=(), **retrieve):
    return {
        "version": 2,
        "data": {"user": "user", "time": "time", "counters": [HISTORY, *counters]},
        "features": [{"name": "item"}, {"name": "history", "table": "item", "pool": "mean"}],
        "tables": {"default": {"dim": 8}},
        "tasks": {"next": {"label": POSITIVE, "retrieve": {"item": "item", "negatives": 32, **retrieve}}},
        "metrics": {"top_k": [K, 3]},
        "train": {"batch_size": 64, "epochs": 1},
        "cluster": {"threads": 2},
    }


def train(name, config, rows, is_tested=True):
    write(f"{name}.csv", rows, COLUMNS)
    sources = {"train": {"files": f"{name}.csv", "where": f"time < {SPLIT}"}}
    if is_tested:
        sources["eval"] = {"files": f"{name}.csv", "where": f"time >= {SPLIT}"}
    with open(f"{name}.yaml", "w") as file:
        json.dump(config | {"data": config["data"] | sources}, file)
    return mtps("train", "-c", f"{name}.yaml", "--run-dir", name)


def evaluate(*arguments):
    return json.loads(mtps("eval", *arguments, "--json").stdout)["eval"]


def times_of_queries(rows):
    times = defaultdict(set)
    for row in rows:
        if row["time"] >= SPLIT and row["kind"] != "skip":
            times[row["user"]].add(row["time"])
    of_bot = sorted(times["bot"])
    return times | {"bot": [of_bot[i * len(of_bot) // MOST_QUERIES] for i in range(MOST_QUERIES)]}


def half_life_of(rows, users):
    pasts = [[row["time"] for row in rows if row["user"] == user and row["time"] < SPLIT] for user in users if user]
    return statistics.median_high(max(past) - min(past) for past in pasts if len(set(past)) > 1) / 4


def lists_of(model, user, earlier, popular, half_life, has_seen_items):
    events = [{name: row[name] for name in model.event_inputs} for row in earlier if row["time"] >= SPLIT]
    had, weights = {row["item"] for row in earlier}, defaultdict(float)
    for row in earlier:
        weights[row["item"]] += (row["kind"] != "skip") * 0.5 ** ((SPLIT - row["time"]) / half_life)

    def ask(**options):
        return [item["id"] for item in model.recommend(user, K, events=events or None, **options)]

    return {
        "served": ask(),
        "buy_again": ask(keep_seen=True),
        "buy_again.own_items": sorted(popular, key=lambda item: -weights[item])[:K],
        "discover": ask(drop_seen=True) if has_seen_items else ask(exclude=sorted(had)),
        "discover.lately": [item for item in popular if item not in had][:K],
    }


def recalls_by_user(model, rows, has_seen_items):
    times, found = times_of_queries(rows), defaultdict(lambda: defaultdict(list))
    popular = [item["id"] for item in model.recommend("nobody", N_ITEMS, by="next")]
    half_life = half_life_of(rows, times)
    for user in times:
        own = [row for row in rows if row["user"] == user]
        for time in times[user]:
            earlier = [row for row in own if user and row["time"] < time]
            had = {row["item"] for row in earlier}
            targets = {row["item"] for row in own if row["time"] == time and row["kind"] != "skip"}
            bought = {row["item"] for row in own if row["time"] == time and row["kind"] == "buy"}
            lists = lists_of(model, {"user": user or None, "time": time}, earlier, popular, half_life, has_seen_items)
            for name, items in (lists | {"repeats": had}).items():
                found[name][user] += [item in items for item in (targets - had if "discover" in name else targets)]
            found["buy"][user] += [item in lists["served"] for item in bought]
    return {name: [statistics.fmean(hits) for hits in users.values() if hits] for name, users in found.items()}


def check_figures(config):
    rows = draw_log()
    trained = train("tested", config, rows)
    train("blind", config, [row for row in rows if row["time"] < SPLIT], is_tested=False)
    write("test.csv", [row for row in rows if row["time"] >= SPLIT], COLUMNS)
    mtps("export", "blind", "-o", "bundle", "--with-counters")
    with mtps_infer.Model("bundle") as model:
        recalls = recalls_by_user(model, rows, "seen" not in config["tasks"]["next"]["retrieve"])
    bought, expected = statistics.fmean(recalls.pop("buy")), {"repeats": statistics.fmean(recalls.pop("repeats"))}
    expected |= {f"{name}.recall@{K}": statistics.fmean(values) for name, values in recalls.items()}
    for feed, rival in ("buy_again", "own_items"), ("discover", "lately"):
        leads = [a - b for a, b in zip(recalls[feed], recalls[f"{feed}.{rival}"], strict=True)]
        error = expected[f"{feed}.error@{K}"] = statistics.stdev(leads) / len(leads) ** 0.5
        is_warned = f'lists for "{feed.replace("_", " ")}" have a lower recall' in trained.stderr
        assert is_warned == (statistics.fmean(leads) < -2 * error), trained.stderr
        assert f"feed {expected[f'{feed}.recall@{K}']:.4f}" in trained.stdout, (expected, trained.stdout)
    for printed in evaluate("tested"), evaluate("blind", "test.csv", "--set", "cluster.threads=1"):
        for name, value in expected.items():
            assert abs(printed["next"][name] - value) < 1e-7, f"{name} should be {value}: {printed}"
        assert "buy" not in printed or abs(printed["buy"][f"served.recall@{K}"] - bought) < 1e-7, (bought, printed)
    return trained.stderr


def blended():
    counters = [
        {"name": "demand", "of": "item", "half_life": "1 d", "once_per": "user", "where": POSITIVE},
        {"name": "had", "of": ["user", "item"], "half_life": "9 d"},
    ]
    config = config_of(counters, keep_seen=True, candidates=["seen_items", "demand"])
    config["tasks"]["buy"] = {"label": 'kind == "buy"', "retrieve": {}}
    config["ranking"] = {"scores": {"feed": "0.01 * next + log(demand + 0.1) + w * log1p(coalesce(had, 0))"}, "params": {"w": 4}}
    log = check_figures(config)
    assert "lower recall" not in log, log
    spoilt = mtps("eval", "tested", "--set", "ranking.params.w=-4")
    assert "than the users' own items" in spoilt.stderr and "mtps weights" in spoilt.stderr, spoilt.stderr
    assert '"buy again"' in spoilt.stdout and "buy_again" not in spoilt.stdout, spoilt.stdout
    usual = evaluate("tested")["next"]
    for change in "keep_seen=false", "candidates=[demand]":
        changed = evaluate("tested", "--set", f"tasks.next.retrieve.{change}")["next"]
        assert changed[f"served.recall@{K}"] < usual[f"served.recall@{K}"], (change, changed)


def unseen_only():
    assert "retrieve.keep_seen: true" in check_figures(config_of())


def no_seen_items():
    """The workers' own lists are the same with keep_seen."""
    assert "than the users' own items" in check_figures(config_of(seen="none"))
    train("kept", config_of(keep_seen=True), draw_log())
    without, kept = evaluate("tested")["next"], evaluate("kept")["next"]
    assert kept["unreachable.seen"] == 0 and abs(kept[f"recall@{K}"] - without[f"recall@{K}"]) < 0.002, (kept, without)


def named_list():
    check_figures(config_of([HISTORY | {"name": "bought", "last": 100, "where": 'kind == "buy"'}], seen="bought"))


def hot_start():
    """What only the earlier run has read is no new item either."""
    rows, config = draw_log(), config_of(keep_seen=True)
    train("whole", config, rows)
    train("first", config, rows[:2000], is_tested=False)
    train("second", config | {"hot_start": {"from": "first", "mode": "all"}}, rows[2000:])
    assert evaluate("second")["next"]["repeats"] == evaluate("whole")["next"]["repeats"]


def no_repeats():
    rows = sorted({(row["user"], row["item"]): row for row in draw_log(0)}.values(), key=lambda row: row["time"])
    printed = train("run", config_of(seen="none"), rows).stdout
    assert "served.recall" in printed and "buy again" not in printed, printed


os.mkdir(sys.argv[1])
os.chdir(sys.argv[1])
globals()[sys.argv[1]]()

"""candidates.py data | check URL: the steps of candidates.sh.

An explored list shows its pool: a first place has its probability only among the right candidates."""

import math
import random
import statistics
import sys
from collections import Counter
from pathlib import Path

import mtps_infer
from asking import Server, raises
from recommend import ids, read, write

SHOP = """
version: 2
cluster: {threads: 1}
data:
  train: log.csv
  user: user
  time: time
  counters:
    - {name: history, of: user, value: item, last: 5}
    - {name: bought, of: user, value: item, last: 400, where: buy, delay: 10 s}
    - {name: shelves, of: user, value: shelf, last: 5}
    - {name: demand, of: item, half_life: 500 s}
    - {name: sold, of: item, half_life: 1 d, where: buy}
    - {name: had, of: [user, item]}
features: [{name: item}, {name: history, table: item, pool: mean}]
tables: {default: {dim: 8, init: {normal: 0.1}}}
tasks:
  next:
    retrieve: {item: item, columns: [shelf], negatives: 32, keep_seen: true,
               candidates: [history, seen_items, demand, sold]}
ranking: {scores: {feed: "0.1 * next + log(demand + 0.1) + 3 * coalesce(had, 0)"}}
train: {batch_size: 256, lanes: 1, epochs: 1}
"""
START, N_ROWS, N_ITEMS = 1700000000, 4000, 700
OWN, IN_DEMAND, BY_MODEL = 200, 50, 10


def shelf_of(item):
    return int(item[1:]) % 10


def make_data():
    draw = random.Random(1)
    log = [("time", "user", "item", "shelf", "buy")]
    for row in range(N_ROWS):
        user = "heavy" if row % 8 == 0 else f"u{draw.randrange(150)}"
        item = f"i{int(N_ITEMS * draw.random() ** 1.5)}"
        log.append((START + row, user, item, shelf_of(item), int(draw.random() < 0.7)))
    write("log.csv", log)
    write("users.csv", [("user",), ("u7",)])
    Path("shop.yaml").write_text(SHOP)


def distinct(items):
    return list(dict.fromkeys(items))


class Log:
    def __init__(self):
        self.rows = read("log.csv")
        self.bought = [row for row in self.rows if row["buy"] == "1"]
        self.demand = [self.largest(self.rows, 500), self.largest(self.bought, 86400)]

    @staticmethod
    def largest(rows, half_life):
        values = Counter()
        for row in rows:
            values[row["item"]] += 2 ** ((int(row["time"]) - START) / half_life)
        return [item for item, _ in values.most_common()]

    def items(self, user, rows=None):
        return [row["item"] for row in rows or self.rows if row["user"] == user]

    def counted(self, user, allows=lambda _: True):
        own = self.items(user)
        queues = [(own[-5:], OWN), (distinct(own)[::-1], OWN), *((queue, IN_DEMAND) for queue in self.demand)]
        return {item for queue, n in queues for item in list(filter(allows, queue))[:n]}


def check_pool(model, user, counted, **rules):
    """Returns the probability of each candidate for the first place."""
    everything = model.recommend(user, N_ITEMS, by="next", **rules)
    pool = counted | set([item for item in ids(everything) if item not in counted][:BY_MODEL])
    scores = {item["id"]: item["scores"]["feed"] for item in everything if item["id"] in pool}
    assert set(scores) == pool
    best = model.recommend(user, BY_MODEL, candidates=BY_MODEL, **rules)
    assert ids(best) == sorted(scores, key=scores.get, reverse=True)[:BY_MODEL], (user, rules)

    scale = statistics.pstdev(scores.values())
    weights = {item: math.exp(score / scale) for item, score in scores.items()}
    first = {item: weight / sum(weights.values()) for item, weight in weights.items()}
    how = {"temperature": 1, "new_share": 0, "seed": 1}
    for item in model.recommend(user, BY_MODEL, candidates=BY_MODEL, explore=how, **rules):
        total = sum(weights.values())
        assert math.isclose(item["probability"], weights.pop(item["id"]) / total, rel_tol=1e-5), (user, rules)
    return first


def check_rules(shop, log):
    assert len(set(log.items("heavy"))) > OWN
    for user in ("u7", "heavy", "nobody"):
        check_pool(shop, user, log.counted(user))
        check_pool(shop, user, log.counted(user, lambda item: shelf_of(item) < 3), filter="shelf < 3")
    seen = set(log.items("heavy"))
    check_pool(shop, "heavy", log.counted("heavy", lambda item: item not in seen), drop_seen=True)
    page = shop.recommend("heavy", 30)
    others = log.counted("heavy", lambda item: item not in ids(page))
    check_pool(shop, "heavy", others, after=page.next)
    check_pool(shop, "heavy", others, exclude=ids(page))
    assert sorted(map(shelf_of, ids(shop.recommend("u7", 20, max_per={"shelf": 1})))) == list(range(10))
    assert sorted(ids(shop.recommend("u7", N_ITEMS))) == sorted(log.demand[0])


def check_frequencies(shop, log):
    """The user's own items win the first place as often as their probabilities say."""
    first, own, n = check_pool(shop, "u7", log.counted("u7")), set(log.items("u7")), 1000
    chance, wins = sum(first[item] for item in own), 0
    for seed in range(n):
        how = {"temperature": 1, "new_share": 0, "seed": seed}
        wins += shop.recommend("u7", 1, candidates=BY_MODEL, explore=how)[0]["id"] in own
    assert abs(wins - n * chance) < 4 * math.sqrt(n * chance * (1 - chance)), (wins, chance)


def check_lists_and_events(shop, log):
    rare, bought = log.demand[0][-1], mtps_infer.Model("bought")
    events = [{"time": START + N_ROWS, "user": "nobody", "item": rare, "buy": 1}]
    check_pool(shop, "nobody", log.counted("nobody") | {rare}, events=events)
    check_pool(bought, "nobody", {rare}, events=events)
    latest = distinct(log.items("heavy", log.bought)[::-1])
    assert len(latest) > OWN
    check_pool(bought, "heavy", set(latest[:OWN]), context={"time": START + N_ROWS + 60})


def check_other_bundles(shop, log):
    plain, bare = mtps_infer.Model("plain"), mtps_infer.Model("bare")
    check_pool(plain, "u7", set())
    assert ids(shop.recommend("u7", by="next")) == ids(plain.recommend("u7", by="next", keep_seen=True))
    own, catalogue = log.items("u7"), set(log.demand[0])
    assert set(ids(plain.recommend("u7", N_ITEMS))) == catalogue - set(own)
    assert set(ids(mtps_infer.Model("unseen").recommend("u7", N_ITEMS, drop_seen=True))) == catalogue - set(own[-5:])
    user = {"history": own[-5:], "demand": None, "had": None}
    assert ids(bare.recommend(user)) == ids(shop.recommend("u7", by="next"))
    assert set(ids(bare.recommend(user, N_ITEMS, drop_seen=True))) == catalogue - set(own[-5:])


def check_routes(shop, log, server):
    seen, new = set(log.items("u7")), ids(shop.recommend("u7", drop_seen=True))
    assert not seen & set(new)
    assert seen & set(ids(server.post("recommend", user="u7", drop_seen=False)["items"]))
    assert new == ids(server.post("recommend", user="u7", drop_seen=True)["items"])
    assert new == [row["item"] for row in read("new.csv")]
    server.refuses("opposites", "recommend", keep_seen=True, drop_seen=True)
    raises("opposites", shop.recommend, "u7", keep_seen=True, drop_seen=True)


def check_draws(shop):
    """New users have equal vectors, and so have users with one history."""
    how = {"temperature": 2, "seed": 7}
    for ask in (
        lambda user: shop.recommend(user, explore=how),
        lambda user: shop.recommend({"user": user, "history": ["i1"]}, explore=how),
        lambda user: shop.similar("i1", user=user, explore=how),
    ):
        assert len({tuple(ids(ask(user))) for user in range(10)}) == 10
        assert ids(ask(7)) == ids(ask("7")) == ids(ask(7.0))


def check_related(shop):
    """In a small catalogue, the user changes only the order of the related items."""
    nearest = ids(shop.similar("i300"))
    for model in (shop, mtps_infer.Model("plain")):
        for by in ("feed", "next"):
            got = ids(model.similar("i300", user="heavy", by=by, keep_seen=True))
            assert got != nearest
            assert set(got) == set(nearest)
    assert set(ids(shop.similar("i300", 3, user="heavy"))) <= set(nearest[:6])
    assert set(ids(shop.similar("i300", user="heavy", candidates=200))) != set(nearest)


def check(url):
    shop, log = mtps_infer.Model("shop"), Log()
    check_rules(shop, log)
    check_frequencies(shop, log)
    check_lists_and_events(shop, log)
    check_other_bundles(shop, log)
    check_draws(shop)
    check_related(shop)
    check_routes(shop, log, Server(url, "m"))


if __name__ == "__main__":
    {"data": make_data, "check": check}[sys.argv[1]](*sys.argv[2:])

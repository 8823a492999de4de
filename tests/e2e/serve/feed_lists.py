"""feed_lists.py data | check URL: the steps of feed_lists.sh.

Each user keeps to one of six topics. The log has the items below 120, and the table has 1,200.
Expected values come from scoring every item as a whole row, and from the files."""

import csv
import glob
import math
import random
import statistics
import struct
import sys
from collections import Counter

import mtps_infer
from asking import Server, raises

HISTORY = """
version: 2
name: history
data:
  train: log.csv
  user: user
  time: time
  joins: [{files: [items.csv], key: item}]
  counters:
    - {name: had, of: user, last: 10, value: item}
    - {name: hated, of: user, last: 10, value: item, where: "like == 0"}
    - {name: rows, of: item}
features:
  - {names: [item, topic]}
  - {names: [had, hated], table: item, pool: mean}
  - {name: price, kind: dense}
tables: {default: {dim: 8, init: {normal: 0.1}, optimizer: {adagrad: {lr: 0.1}}}}
tasks:
  like: {label: like}
  next: {retrieve: {item: item, keep_seen: false, catalogue: table, negatives: 32, user_side: {of: [had, hated]}, item_side: {of: [item, topic]}}}
model: {type: dnn, bottom: {layers: [8]}}
ranking: {scores: {feed: "a * (like + 0.001 * price) + b"}, params: {a: 1, b: 0}}
train: {batch_size: 64, lanes: 1, epochs: 3}
"""
IDS = """
version: 2
name: ids
data: {train: backwards.csv, user: user, time: time, counters: [{name: depth, of: user}]}
features: [{names: [user, item]}]
tables: {default: {dim: 8, init: {normal: 0.1}, optimizer: {adagrad: {lr: 0.3}}}}
tasks: {next: {label: "depth >= 0", retrieve: {item: item, keep_seen: false, negatives: 32, temperature: 0.2}}}
train: {batch_size: 64, lanes: 1, epochs: 8}
"""
TOPICS, LOGGED, LISTED, NEW_CANDIDATES = 6, 120, 1200, 1000


def write(path, rows):
    with open(path, "w", newline="") as file:
        csv.writer(file, lineterminator="\n").writerows(rows)


def read(path):
    with open(path, newline="") as file:
        return list(csv.DictReader(file))


def make_data():
    draw, log = random.Random(1), []
    for _ in range(10):
        for user in range(300):
            item = user % TOPICS + TOPICS * int(LOGGED / TOPICS * draw.random() ** 2)
            log.append((1700000000 + len(log), user, item, int(draw.random() < 0.7)))
    for name, rows in (("log.csv", log), ("backwards.csv", log[::-1])):
        write(name, [("time", "user", "item", "like"), *rows])
    write("items.csv", [("item", "topic", "shop", "price"), *((i, f"t{i % TOPICS}", i % 7 or "", i % 50) for i in range(LISTED))])
    write("users.csv", [("user",), *[(7,)] * 70])
    write("given.csv", [("item", "user", "topic"), (3, "", ""), (4, 7, ""), ("unheard", "", "t2"), ("", "", "")])
    for name, text in (("history.yaml", HISTORY), ("ids.yaml", IDS)):
        with open(name, "w") as file:
            file.write(text)


def ids(items):
    return [item["id"] for item in items]


class World:
    def __init__(self, model):
        self.model, self.log = model, read("log.csv")
        self.items = {row["item"]: row for row in read("items.csv")}
        self.counts = Counter(row["item"] for row in self.log)

    def seen(self, user):
        return {row["item"] for row in self.log if row["user"] == str(user)}

    def scores(self, **user):
        return dict(zip(self.items, self.model.score([user | {"item": item} for item in self.items]), strict=True))


# ---- exploration ----


def probabilities(world, scores, listed, case):
    """The probability of each item of a list, as docs/spec/retrieval.md defines it."""
    how = {"temperature": 0.25, "new_share": 0.05, "new_if": "rows < 10"} | case["explore"]
    by, (column, most) = case.get("by", "feed"), next(iter(case.get("max_per", {"item": 1}).items()))
    dearest = int(case.get("filter", "price < 99").split()[-1])
    allowed = [item for item, row in world.items.items() if int(row["price"]) < dearest]
    waiting = sorted(set(allowed) - world.seen(7), key=lambda item: -scores[item]["next"])
    new = [item for item in waiting if world.counts[item] < int(how["new_if"].split()[-1])][:NEW_CANDIDATES]
    pool, groups, size = [], Counter(), case.get("candidates", 200)
    for item in listed:
        if not pool:
            pool, waiting = waiting[:size], waiting[size:]
            scale = how["temperature"] * statistics.pstdev(scores[i][by] for i in pool)
        best = max(scores[i][by] for i in pool)
        weights = {i: math.exp((scores[i][by] - best) / scale) if scale else float(scores[i][by] == best) for i in pool}
        share = how["new_share"] if new else 0
        yield (1 - share) * weights.get(item, 0) / sum(weights.values()) + (share / len(new) if item in new else 0)
        groups[world.items[item][column]] += 1
        full = {group for group, n in groups.items() if group and n >= most}
        pool, new, waiting = ([i for i in some if i != item and world.items[i][column] not in full] for some in (pool, new, waiting))


def check_probabilities(ask, world):
    scores = world.scores(user=7)
    for case in (
        {"explore": {}},
        {"explore": {"new_share": 0.5, "temperature": 1}, "by": "next"},
        {"explore": {"new_share": 0.3, "temperature": 0}, "by": "like"},
        {"explore": {"new_share": 0.3, "new_if": "rows < 20"}, "filter": "price < 9", "max_per": {"shop": 1}},
        {"explore": {"new_share": 0.2, "temperature": 2}, "max_per": {"topic": 2}, "candidates": 12},  # in several rounds
    ):
        for seed in range(3):
            got = ask(7, top_k=12, **case | {"explore": case["explore"] | {"seed": seed}})
            assert len(set(ids(got))) == 12, (case, got)
            for item, want in zip(got, probabilities(world, scores, ids(got), case), strict=True):
                # Scores agree within 1e-6, and are divided by a scale of about 0.003.
                assert math.isclose(item["probability"], want, rel_tol=2e-3), (case, seed, item, want)
                assert all(abs(value - scores[item["id"]][name]) < 2e-5 for name, value in item["scores"].items()), item


def check_exploration(model, server, world):
    check_probabilities(model.recommend, world)
    check_probabilities(lambda user, **members: server.post("recommend", user=user, **members)["items"], world)
    first, second = (server.post("recommend", user=7, explore={}) for _ in range(2))
    assert first["seed"] != second["seed"] and model.recommend(7, explore={}).seed != model.recommend(7, explore={}).seed
    assert first == server.post("recommend", user=7, explore={"seed": first["seed"]})
    assert ids(first["items"]) == ids(model.recommend(7, explore={"seed": first["seed"]}))

    plain = model.recommend(7)
    assert "probability" not in plain[0] and plain.seed is None
    assert model.recommend(7, explore={"temperature": 0, "new_share": 0}) == [item | {"probability": 1} for item in plain]
    # The unit of the scores does not matter.
    lists = [ids(model.recommend(7, explore={"seed": 1}, params=params)) for params in ({}, {"a": 1000, "b": -70})]
    assert lists[0] == lists[1] != ids(plain)

    # The reserved places go to new items of all topics, although retrieval finds only those of the user's.
    reserved = ids(model.recommend(7, 60, explore={"new_share": 1, "new_if": "rows < 1", "seed": 1}))
    assert not any(world.counts[item] for item in reserved) and len({world.items[item]["topic"] for item in reserved}) > 4
    guest = model.recommend("nobody", 5, by="next", explore={"temperature": 1, "new_share": 0, "seed": 1})
    assert guest.retrieved_by == "popularity" and all(0 < item["probability"] < 1 for item in guest)

    for part, explore in (
        ("temperature: expected a number from 0 on", {"temperature": -1}),
        ("temperature: expected a number from 0 on", {"temperature": math.nan}),
        ("new_share: expected a number from 0 to 1", {"new_share": 1.5}),
        ("new_share: expected a number", {"new_share": "much"}),
        ("new_if: ", {"new_if": 3}),
        ("explore: new_if", {"new_if": "shown < 5"}),
        ("seed: expected a whole number", {"seed": -1}),
        ("no such member", {"temprature": 1}),
        ("explores with the defaults", True),
    ):
        server.refuses(part, "recommend", user=7, explore=explore)
        raises(part, model.recommend, 7, explore=explore)


# ---- pages ----


def check_pages(model, other, server):
    whole = ids(model.recommend(7, 30, by="next"))
    first = server.post("recommend", user=7, top_k=10, by="next")
    second = model.recommend(7, 10, by="next", after=first["next"])
    third = server.post("recommend", user=7, top_k=10, by="next", after=second.next)
    assert ids(first["items"]) + ids(second) + ids(third["items"]) == whole
    assert second.first_position == 11 and len(third["next"]) == 6 + 5 * 30

    # Two models take turns until both have nothing left.
    shown, after = [], None
    for turn in range(8):
        explore = {"seed": turn} if turn % 4 < 2 else None
        page = (model.recommend(7, 400, keep_seen=True, after=after, explore=explore) if turn % 2
                else other.recommend(7, 30, keep_seen=True, after=after, explore=explore))
        assert page.first_position == len(shown) + 1
        shown, after = shown + ids(page), page.next
    assert sorted(map(int, shown)) == list(range(LISTED))
    assert server.post("recommend", user=7, after=after) == {"by": "feed", "retrieved_by": "model", "items": [], "next": after}

    # A limit counts within a page.
    one = model.recommend(7, max_per={"topic": 1})
    two = model.recommend(7, max_per={"topic": 1}, after=one.next)
    assert len(one) == len(two) == TOPICS and len({*ids(one), *ids(two)}) == 2 * TOPICS

    token = first["next"]
    changed = [token[:i] + ("B" if c == "A" else "A") + token[i + 1 :] for i, c in enumerate(token)]
    for damaged in [*changed, *(token[:n] for n in range(1, len(token))), token + "AAAAA", token[:-1] + "é"]:
        raises("the token is damaged", model.recommend, 7, after=damaged)
    server.refuses("after: the token is damaged", "recommend", user=7, after=changed[9])
    server.refuses("at most 10000 items", "recommend", user=7, after="a" + "A" * 50010)
    server.refuses("after", "recommend", user=7, after=2)


# ---- related items ----


def assert_best(got, values, by, without):
    """The list has the items with the highest of these values."""
    want = sorted((value for item, value in values.items() if item not in without), reverse=True)
    assert len(got) == 20 and not without & {*ids(got)}, ids(got)
    for item, best in zip(got, want, strict=False):
        assert abs(values[item["id"]] - best) < 1e-4 and abs(item["scores"][by] - best) < 1e-4, (item, best)


def check_by_history(ask, world):
    for given in (["3"], ["3", "9", "4"]):
        scores = world.scores(had=given)  # the list of disliked items stays empty
        assert_best(ask(given), {item: s["next"] for item, s in scores.items()}, "next", {*given})
    assert ask(3) == ask(["3"]) == ask({"item": 3}) == ask([3, "unheard"])
    assert sum(int(item) % TOPICS == 3 for item in ids(ask(3))) == 20

    candidates = ids(ask(3, top_k=50, exclude=sorted(world.seen(9))))
    own = world.scores(user=9)
    for by in ("feed", "next"):
        assert_best(ask(3, user=9, candidates=50, by=by), {item: own[item][by] for item in candidates}, by, world.seen(9))
    assert ask(3, user=9) == ask(3, user=9, by="feed") and ask(3, user="nobody") == ask(3)

    ruled = [world.items[item] for item in ids(ask(3, top_k=6, filter="price < 9 and shop > 0", max_per={"shop": 1}))]
    assert len({row["shop"] for row in ruled if int(row["price"]) < 9}) == 6
    assert all(0 < item["probability"] < 1 for item in ask(3, explore={}))

    # An item without rows is known by its features, from the table or from the request.
    for new in (1004, {"topic": "t2"}, {"item": "unheard", "topic": "t2", "price": 3}):
        assert {world.items[item]["topic"] for item in ids(ask(new))} == {"t2"}, new
    assert "1004" not in ids(ask(1004, top_k=LISTED))


def check_by_vectors(model):
    with open(*glob.glob("ids/*/item_ids.txt")) as names, open(*glob.glob("ids/*/item_vectors.f32"), "rb") as floats:
        vectors = dict(zip(names.read().split(), struct.iter_unpack("9f", floats.read()), strict=True))
    vectors = {item: vector for item, vector in vectors.items() if int(item) < LOGGED}
    for given in (["3"], ["3", "4"]):
        total = [sum(vectors[item][i] for item in given) for i in range(8)]
        cosines = {item: sum(a * b for a, b in zip(total, v, strict=False)) / math.hypot(*total) for item, v in vectors.items()}
        assert_best(model.similar(given), {item: 20 * c + vectors[item][8] for item, c in cosines.items()}, "next", {*given})
    assert sum(int(item) % TOPICS == 3 for item in ids(model.similar(3, 10))) >= 9
    assert model.similar("unheard").retrieved_by == "popularity"


def check_related(model, other, server, world):
    check_by_history(model.similar, world)
    check_by_history(lambda items, **members: server.post("similar", items=items, **members)["items"], world)
    check_by_vectors(other)
    first = server.post("similar", items=3, top_k=10)
    assert ids(first["items"]) + ids(model.similar(3, 10, after=first["next"])) == ids(model.similar(3))
    for part, items in (
        ("expected 1 to 256 items, but got 0", []),
        ("expected 1 to 256 items, but got 257", list(range(257))),
        ("items: item 1: user: this column does not belong to the items", [3, {"user": 7}]),
        ("items: item 1: expected an item's id", [3, None]),
        ("items: item 0: colour", [{"colour": 1}]),
    ):
        server.refuses(part, "similar", items=items)
        raises(part, model.similar, items)
    server.refuses("items is missing", "similar", user=7)
    server.refuses("no such member", "recommend", items=[3])


def check_files(model, world):
    rows = read("related.csv")
    assert list(rows[0]) == ["item", "similar_item", "rank", "like", "next", "feed"]
    want = model.similar(3, 5) + model.similar(4, 5, user=7) + model.similar({"item": "unheard", "topic": "t2"}, 5) + model.similar("", 5)
    assert [row["similar_item"] for row in rows] == ids(want)
    rows, scores = read("explored.csv"), world.scores(user=7)
    lists = [[row["item"] for row in rows[i : i + 5]] for i in range(0, len(rows), 5)]
    assert len({tuple(items) for items in lists}) > 60
    for row, want in zip(rows, probabilities(world, scores, lists[0], {"explore": {"new_share": 0.5}}), strict=False):
        assert math.isclose(float(row["probability"]), want, rel_tol=2e-3), (row, want)


def check(url):
    model, other, server = mtps_infer.Model("history"), mtps_infer.Model("ids"), Server(url, "m")
    world = World(model)
    check_exploration(model, server, world)
    check_pages(model, other, server)
    check_related(model, other, server, world)
    check_files(model, world)


{"data": make_data, "check": check}[sys.argv[1]](*sys.argv[2:])

"""recommend.py data | check URL | published: the steps of recommend.sh.

Expected lists come from scoring every item as a whole row, and from the files."""

import csv
import glob
import random
import struct
import sys
from collections import Counter

import mtps_infer
from asking import Server, raises

FEED = """
version: 2
name: feed
data:
  train: {files: [log.csv], where: "step < 28"}
  eval: {files: [log.csv], where: "step >= 28"}
  user: user
  time: time
  joins: [{files: [items.csv], key: item}, {files: [people.csv], key: user}]
  counters: [{name: liked, of: user, last: 50, value: item, where: click}]
features:
  - {names: [user, item, brand, author, tab, age]}
  - {name: liked, table: item, pool: mean}
  - {name: price, kind: dense}
tables: {default: {dim: 8, init: {normal: 0.1}}}
tasks:
  click: {label: click}
  next:
    label: click
    retrieve: {item: item, catalogue: table, columns: [author], seen: liked, negatives: 32,
               item_side: {of: [item, brand]}}
model: {type: dnn, bottom: {layers: [8]}}
ranking: {scores: {feed: "click + a * price"}, params: {a: 0.001}}
train: {batch_size: 64, lanes: 1}
"""
LOG = """
version: 2
name: log
data: {train: log.csv, user: user}
features: [{names: [user, item]}]
tables: {default: {dim: 8, init: {normal: 0.1}}}
tasks: {next: {label: click, retrieve: {item: item, columns: [author], negatives: 32}}}
train: {batch_size: 64, lanes: 1}
publish: {with_counters: true}
"""
START, CONTEXT = 1700000000, {"tab": 1}


def write(path, rows):
    with open(path, "w", newline="") as file:
        csv.writer(file, lineterminator="\n").writerows(rows)


def read(path):
    with open(path, newline="") as file:
        return list(csv.DictReader(file))


def make_data():
    draw = random.Random(1)
    log = [("time", "step", "user", "item", "author", "tab", "click")]
    for step in range(30):
        for user in range(70):
            item = int(290 * draw.random() ** 2)
            log.append((START + len(log), step, user, f"i{item}", f"a{item % 9}", step % 2, int(draw.random() < 0.6)))
    write("log.csv", log)
    items = [(f"i{i}", i % 5, i % 40, "" if i % 7 == 0 else int(i % 60 == 1)) for i in range(300)]
    write("items.csv", [("item", "brand", "price", "on_sale"), *items])
    write("people.csv", [("user", "age"), *((user, user % 4) for user in range(70))])
    write("users.csv", [("user", "tab"), *((user, 1) for user in [*range(70), "nobody"])])
    for name, text in (("feed.yaml", FEED), ("log.yaml", LOG)):
        with open(name, "w") as file:
            file.write(text)


class Expected:
    def __init__(self, model):
        self.model, self.log = model, read("log.csv")
        authors = {row["item"]: row["author"] for row in self.log if int(row["step"]) < 28}
        self.items = {row["item"]: row | {"author": authors.get(row["item"])} for row in read("items.csv")}
        del self.items["broken"]

    def clicked(self, user, before=30):
        return {r["item"] for r in self.log if r["user"] == str(user) and r["click"] == "1" and int(r["step"]) < before}

    def scores(self, user, events=None, params=None):
        rows = [{"user": user, "item": item, "author": row["author"]} | CONTEXT for item, row in self.items.items()]
        return dict(zip(self.items, self.model.score(rows, params, events), strict=True))

    def best(self, user, k, by="feed", candidates=200, allows=lambda row: True, most=None, without=None, **more):
        scores = self.scores(user, **more)
        without = self.clicked(user) if without is None else without
        allowed = [item for item, row in self.items.items() if item not in without and allows(row)]
        found = sorted(allowed, key=lambda item: -scores[item]["next"])[:candidates]
        counts, kept = Counter(), []
        for item in sorted(found, key=lambda item: -scores[item][by]):
            group = most and self.items[item][most[0]]
            counts[group] += 1
            if not group or counts[group] <= most[1]:
                kept.append((item, scores[item]))
        return kept[:k]


def ids(items):
    return [item["id"] for item in items]


def assert_list(got, want, by):
    """Items with all but the same score may change places."""
    assert len(got) == len(want) > 0, (ids(got), want)
    for item, (name, scores) in zip(got, want, strict=True):
        for score in scores if item["id"] == name else [by]:
            assert abs(item["scores"][score] - scores[score]) < 2e-5, (item, name, scores)


def check_lists(ask, expected):
    for user in (0, 7, 33):
        assert_list(ask(user), expected.best(user, 20), "feed")
        assert_list(ask(user, top_k=5, candidates=12), expected.best(user, 5, candidates=12), "feed")
        assert_list(ask(user, by="next"), expected.best(user, 20, "next"), "next")
    assert_list(ask(7, params={"a": -1}), expected.best(7, 20, params={"a": -1}), "feed")
    assert_list(ask(7, keep_seen=True, by="next"), expected.best(7, 20, "next", without=()), "next")
    assert_list(ask(7, max_per={"author": 1}, top_k=8), expected.best(7, 8, most=("author", 1)), "feed")
    for _ in range(2):  # the second time, the filter's results are known
        narrow = ask(7, filter="on_sale == 1", candidates=1)
        assert_list(narrow, expected.best(7, 20, allows=lambda row: row["on_sale"] == "1"), "feed")
    assert ask(7, filter="price > 100") == [] and ask(7, top_k=0) == []

    everything = ids(ask(7, top_k=400, keep_seen=True))
    assert sorted(everything) == sorted(expected.items) and "new" in everything and "i5" not in everything
    first = ids(ask(7, top_k=3))
    assert_list(ask(7, exclude=[*first, "no such item", 5]), expected.best(7, 20, without=expected.clicked(7) | {*first}), "feed")
    events = [{"user": 7, "item": item, "click": 1, "time": START + 9000} for item in first]
    assert_list(ask(7, events=events), expected.best(7, 20, without=expected.clicked(7) | {*first}, events=events), "feed")

    # Ten candidates cannot have two items of each brand, so further ones are retrieved.
    limited = ask(7, top_k=11, candidates=1, max_per={"brand": 2})
    assert Counter(expected.items[item]["brand"] for item in ids(limited)) == {str(brand): 2 for brand in range(5)}
    assert limited == sorted(limited, key=lambda item: -item["scores"]["feed"])


def check_unknown_user(model, expected):
    popular = model.recommend("nobody", 10, by="next", context=CONTEXT)
    assert popular.retrieved_by == "popularity"
    counts = Counter(r["item"] for r in expected.log if r["click"] == "1")
    assert ids(popular)[0] == "i0" and min(counts[item] for item in ids(popular)) > 8
    scores = expected.scores("nobody")
    ranked = model.recommend("nobody", 10, context=CONTEXT)
    assert ids(ranked) == sorted(ids(popular), key=lambda item: -scores[item]["feed"])
    personal = model.recommend("nobody", events=[{"user": "nobody", "item": "i1", "click": 1, "time": START + 9000}])
    assert personal.retrieved_by == "model" and "i1" not in ids(personal)


def check_files(model, expected):
    lists = {}
    for row in read("bundle.csv"):
        lists.setdefault(row["user"], []).append(row["item"])
    assert list(read("run.csv")[0]) == ["user", "item", "rank", "click", "next", "feed"] and len(lists) == 71
    for user, items in lists.items():
        assert items == ids(model.recommend(user, 7, by="next", filter="price < 20", max_per={"brand": 2}))
    # A run does not know the evaluated rows, although they lie in the training file.
    rows = read("run.csv")
    assert len(rows) == 7 * 71 and not any(row["item"] in expected.clicked(row["user"], before=28) for row in rows)
    assert any(row["item"] in expected.clicked(row["user"]) for row in rows)


def check_vectors(model, server, expected):
    vector = model.user_vector(7)
    served = server.post("user_vector", user=7)["vector"]
    assert struct.pack("9f", *served) == struct.pack("9f", *vector)
    (folder,) = glob.glob("bare/*")
    with open(f"{folder}/item_ids.txt") as names, open(f"{folder}/item_vectors.f32", "rb") as floats:
        vectors = dict(zip(names.read().split(), struct.iter_unpack("9f", floats.read()), strict=True))
    for item, scores in expected.scores(7).items():
        assert item == "new" or abs(sum(a * b for a, b in zip(vector, vectors[item], strict=True)) - scores["next"]) < 2e-5


def check_refusals(model, server):
    for part, members in (
        ("prize", {"filter": "prize < 2"}),
        ("filter: item", {"filter": "author > 2"}),
        ("longer than 4096", {"filter": "1 + " * 1100 + "1"}),
        ("the items have no such column", {"max_per": {"age": 1}}),
        ("at least 1", {"max_per": {"brand": 0}}),
        ("no such score", {"by": "nothing"}),
        ("belongs to the items", {"context": {"brand": 1}}),
        ("user too", {"context": {"user": 8}}),
        ("top_k", {"top_k": -1}),
        ("exclude", {"exclude": [["i1"]]}),
    ):
        server.refuses(part, "recommend", user=7, **members)
        raises(part, model.recommend, 7, **members)
    server.refuses("has no such member", "recommend", users=7)
    with server.opener.open(f"{server.url}/metrics") as page:
        metrics = page.read().decode()
    assert 'mtps_answers_total{form="recommend",code="400"} 11' in metrics
    assert 'mtps_unknown_users_total{model="m"} 1' in metrics


def check_absent_inputs(model, server):
    """Only the ranking task reads `tab`, and a list of related items needs no user."""
    for context, absent in ((CONTEXT, []), ({"tab": None}, []), ({}, ["tab"])):
        assert server.post("recommend", user=7, context=context).get("absent_inputs", []) == absent
        assert server.post("similar", items="i1", user=7, context=context).get("absent_inputs", []) == absent
        assert list(model.recommend(7, context=context).absent_inputs) == absent
    assert server.post("recommend", context=CONTEXT)["absent_inputs"] == ["user"]
    assert "absent_inputs" not in server.post("similar", items="i1")
    assert "absent_inputs" not in server.post("user_vector", user=7)
    assert server.post("user_vector")["absent_inputs"] == ["user"]


def check(url):
    model, server = mtps_infer.Model("bundle"), Server(url, "m")
    expected = Expected(model)
    check_lists(lambda user, **members: model.recommend(user, context=CONTEXT, **members), expected)
    check_lists(lambda user, **members: server.post("recommend", user=user, context=CONTEXT, **members)["items"], expected)
    assert server.post("recommend")["retrieved_by"] == "popularity"
    check_unknown_user(model, expected)
    check_files(model, expected)
    check_vectors(model, server, expected)
    check_refusals(model, server)
    check_absent_inputs(model, server)

    # With --without-joins, a bundle has the side table of the items but not that of the users.
    bare = mtps_infer.Model("bare")
    assert {"age", "liked"} <= {*bare.inputs} and "brand" in bare.optional_inputs
    assert len(bare.recommend({"user": 7, "age": None, "liked": ["i1", "i2"]}, 400)) == 298
    raises("age: the request lacks", bare.recommend, {"user": 7, "liked": []})


def check_published():
    model, log = mtps_infer.Model("published"), read("log.csv")
    authors = {row["item"]: row["author"] for row in log}
    clicked = {row["item"] for row in log if row["user"] == "7" and row["click"] == "1"}
    shown = {row["item"] for row in log if row["user"] == "7"}
    everything = ids(model.recommend(7, 400, keep_seen=True))
    assert clicked < shown < {*everything} == {*authors}
    assert ids(model.recommend(7, 400)) == [item for item in everything if item not in shown]
    assert ids(model.recommend(7, 400, keep_seen=True, filter='author == "a3"')) == [i for i in everything if authors[i] == "a3"]
    (first,) = ids(model.recommend(7, 1))
    assert first not in ids(model.recommend(7, events=[{"user": 7, "item": first, "click": 1}]))


if __name__ == "__main__":
    {"data": make_data, "check": check, "published": check_published}[sys.argv[1]](*sys.argv[2:])

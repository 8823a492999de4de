"""request_rules.py STEP [OPTION]...: the steps of request_rules.sh. Options go to the server."""

import contextlib
import csv
import http.client
import itertools
import json
import os
import random
import select
import subprocess
import sys
import time
import urllib.error
import warnings
from collections import Counter
from pathlib import Path

import mtps_infer
from asking import Server, raises

FEED = """
version: 2
data:
  train: log.csv
  user: user
  time: time
  joins: [{files: [items.csv], key: item}]
  counters:
    - {name: on_shelf, of: [user, shelf]}
    - {name: clicks, of: item, where: click}
    - {name: idle, of: item, gives: seconds}
    - {name: brand_rows, of: brand}
    - {name: buyers, of: item, last: 100, value: user}
features:
  - {names: [user, item, brand, shelf, tab]}
  - {name: tags, split: "|"}
  - {name: moods, split: " ", weight_split: ":"}
  - {name: words, split: " "}
  - {name: visits, split: " ", table: item, pool: {attention: {target: item}}}
  - {names: [on_shelf, clicks], kind: dense}
tables: {default: {dim: 8, init: {normal: 0.1}}}
tasks:
  click: {label: click}
  next: {retrieve: {item: item, catalogue: table, negatives: 8, user_side: {of: [user]}, item_side: {of: [item, brand]}}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 64, lanes: 1}
"""
HISTORY = """
version: 2
data: {train: log.csv, user: user, time: time, counters: [{name: history, of: user, last: 10, value: item}]}
features: [{name: item}, {name: history, table: item, pool: mean}]
tasks: {next: {retrieve: {item: item, negatives: 8}}}
train: {batch_size: 64, lanes: 1}
"""
START, N_ITEMS, N_ROWS = 1700000000, 1200, 1500
CONTEXT = {"tab": 1, "words": "w1", "visits": "i1 i2"}
COSTLY = "contains(" + "lower(" * 50 + "concat(" + ",".join(["story"] * 200) + ")" * 51 + ',"zzz")'


def make_tables():
    draw = random.Random(1)
    items = [
        {
            "item": f"i{i}",
            "brand": draw.randrange(12),
            "colour": f"c{draw.randrange(5)}" if i % 9 else "",
            "maker": f"m{draw.randrange(40)}",
            "tags": "|".join(f"t{k}" for k in draw.sample(range(14), draw.randrange(4))),
            "moods": " ".join(f"{k}:0.5" for k in draw.sample(range(14), 2)),
            "places": json.dumps([f"\u00e9 {k}" for k in draw.sample(range(14), draw.randrange(3))]),
            "sizes": ";".join(f"{k / 10}e1" if i % 2 else str(k) for k in draw.sample(range(14), 2)),
            "story": "S" * 2500,
        }
        for i in range(N_ITEMS)
    ]
    log = [
        {
            "time": START + row,
            "user": f"u{draw.randrange(50)}",
            "item": f"i{draw.randrange(300)}",
            "shelf": draw.randrange(4),
            "tab": draw.randrange(2),
            "words": f"w{draw.randrange(3)}",
            "visits": f"i{draw.randrange(300)} i{draw.randrange(300)}",
            "click": draw.randrange(2),
        }
        for row in range(N_ROWS)
    ]
    return {row["item"]: row for row in items}, log


ITEMS, LOG = make_tables()


def make_data():
    for path, rows in (("items.csv", list(ITEMS.values())), ("log.csv", LOG)):
        with open(path, "w", newline="") as file:
            writer = csv.DictWriter(file, rows[0], lineterminator="\n")
            writer.writeheader()
            writer.writerows(rows)
    Path("feed.yaml").write_text(FEED)
    Path("history.yaml").write_text(HISTORY)


def ids(items):
    return [item["id"] for item in items]


# ---- filters ----


def check_filters():
    model = mtps_infer.Model("bundle")

    def check(text, passes, **context):
        wanted = {item for item, row in ITEMS.items() if passes(row)}
        assert 0 < len(wanted) < N_ITEMS, text
        for user in ("u1", "nobody"):
            got = model.recommend(user, N_ITEMS, filter=text, keep_seen=True, context=context)
            assert set(ids(got)) == wanted, (text, user, len(got), len(wanted))

    def tags(row):
        return set(row["tags"].split("|"))

    check('tags == "t1"', lambda row: "t1" in tags(row))
    check('"t1" == tags and tags != "t2"', lambda row: tags(row) & {"t1", "t2"} == {"t1"})
    check('tags != "t1"', lambda row: "t1" not in tags(row))
    check('tags in ["t13", "t1", "x"]', lambda row: tags(row) & {"t1", "t13"})
    check('lower(coalesce(tags, "t1")) not in ["t1"]', lambda row: row["tags"] and "t1" not in tags(row))
    check("moods == 1", lambda row: "1:0.5" in row["moods"].split())
    check("moods in [1, 12]", lambda row: {"1:0.5", "12:0.5"} & {*row["moods"].split()})
    check('places == "\u00e9 1"', lambda row: "\u00e9 1" in json.loads(row["places"]))
    check('has_item(sizes, ";", 12)', lambda row: 12 in map(float, row["sizes"].split(";")))
    whole = next(row["tags"] for row in ITEMS.values() if "|" in row["tags"])
    check(f'tags == "{whole}"', lambda row: row["tags"] == whole)

    clicks = Counter(row["item"] for row in LOG if row["click"])
    of_brand = Counter(ITEMS[row["item"]]["brand"] for row in LOG)
    latest = {row["item"]: row["time"] for row in LOG}
    check("clicks >= 4", lambda row: clicks[row["item"]] >= 4)
    check("brand_rows > 125", lambda row: of_brand[row["brand"]] > 125)
    check('buyers == "u3"', lambda row: any(r["item"] == row["item"] and r["user"] == "u3" for r in LOG))
    for now in (START + N_ROWS, START + N_ROWS + 150):  # the results of the first time are not kept
        check("idle < 200", lambda row, now=now: now - latest.get(row["item"], 0) < 200, time=now)
    raises("no column 'on_shelf'", model.recommend, "u1", filter="on_shelf > 1")


# ---- limits ----


def plain_list(retrieved, scores, top_k, n_candidates, most):
    """The rounds of the manual, each of which searches all items anew."""
    listed, taken, counts = [], set(), Counter()

    def has_room(item):
        return all(ITEMS[item][column] == "" or counts[column, ITEMS[item][column]] < n for column, n in most.items())

    while len(listed) < top_k:
        candidates = [item for item in retrieved if item not in taken and has_room(item)][: max(top_k, n_candidates)]
        if not candidates:
            break
        taken.update(candidates)
        for item in sorted(candidates, key=lambda item: -scores[item]):
            if len(listed) < top_k and has_room(item):
                listed.append(item)
                counts.update((column, ITEMS[item][column]) for column in most)
    return sorted(listed, key=lambda item: -scores[item])


def check_limits():
    model = mtps_infer.Model("bundle")
    limits = [dict(order) for order in itertools.permutations({"brand": 3, "colour": 4, "maker": 2}.items())]
    limits += [{"brand": 1}, {"maker": 1, "brand": 2}, {"item": 1, "colour": 1}]
    for user, most, (top_k, n) in itertools.product(("u1", "u2", "nobody"), limits, ((8, 8), (30, 50), (300, 1))):
        asking = {"user": user, "context": CONTEXT, "keep_seen": True}
        everything = model.recommend(top_k=N_ITEMS, by="next", **asking)
        retrieved = ids(everything)
        by_click = {item["id"]: item["scores"]["click"] for item in everything}
        by_place = {item: -place for place, item in enumerate(retrieved)}
        for by, scores in (("click", by_click), ("next", by_place)):
            got = ids(model.recommend(top_k=top_k, candidates=n, max_per=most, by=by, **asking))
            wanted = plain_list(retrieved, scores, top_k, n, most)
            assert [scores[item] for item in got] == [scores[item] for item in wanted], (user, most, top_k, by)
            assert {*got} == {*wanted}


# ---- the server ----


@contextlib.contextmanager
def serving(bundle, *options):
    command = [os.environ["MTPS"], "serve", "--bundle", f"m={bundle}", "--port", "0", "--json", "--threads", "1"]
    with open("serve.log", "w") as log, subprocess.Popen([*command, *options], stdout=subprocess.PIPE, stderr=log) as process:
        try:
            server = Server(json.loads(process.stdout.readline())["url"], "m")
            server.pid = process.pid
            yield server
        finally:
            process.kill()


def outcome(server, form, **body):
    try:
        server.post(form, **body)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)["error"]
    return 200, ""


def check_too_much(server, part, form, **body):
    status, text = outcome(server, form, **body)
    assert status == 413 and text.startswith("the request needs more than") and part in text, (form, status, text)


def check_same_limit(server, body_of, most):
    """The largest request that is accepted stays the same while it fills the caches."""
    accepted, refused = 1, most
    assert outcome(server, **body_of(refused))[0] == 413
    while refused - accepted > 1:
        middle = (accepted + refused) // 2
        accepted, refused = (middle, refused) if outcome(server, **body_of(middle))[0] == 200 else (accepted, middle)
    for _ in range(4):
        assert [outcome(server, **body_of(n))[0] for n in (accepted, refused)] == [200, 413], accepted


def check_work(*options):
    many, long_id = [f"i{i % N_ITEMS}" for i in range(4096)], {"user": "x" * 2**20}
    events = [{"user": "u1", "shelf": 1, "time": START + N_ROWS + i} for i in range(4096)]
    rows = [{"user": "u1", "shelf": 1, "time": START + 9000 + i} for i in range(4096)]
    with serving("bundle", "--max-work", "100", *options) as server:
        check_too_much(server, "its filter", "recommend", user="u1", filter=COSTLY)
        check_too_much(server, "its filter", "recommend", user="nobody", filter=COSTLY)
        check_too_much(server, "its values", "rank", user=long_id, by="click", candidates={"item": many, "shelf": [1] * 4096})
        check_too_much(server, "its values", "predict", context={"words": "a " * 20000}, inputs={"item": many})
        check_too_much(server, "its values", "predict", context={"user": "e\u0301" * 500}, inputs={"item": many})
        check_too_much(server, "its values", "predict", instances=[{"words": [1e300 / 7] * 5000}])
        check_too_much(server, "scoring", "recommend", user={"visits": "a " * 1000}, by="click", candidates=N_ITEMS)
        check_too_much(server, "its values", "predict", instances=rows, events=events)
        check_too_much(server, "its values", "predict", context={"user": "x" * 2000}, inputs={"item": many}, with_features=True)
        # These are too much for the thread that has read them, or are read by another.
        wanted = mtps_infer.Model("bundle").recommend("u1", filter='contains(lower(story), "s")', candidates=N_ITEMS, by="click")
        asking = {"user": "u1", "filter": 'contains(lower(story), "s")', "candidates": N_ITEMS, "by": "click"}
        for more in ({}, {"exclude": ["x" * 2**20]}):
            assert ids(server.post("recommend", **asking, **more)["items"]) == ids(wanted)
        assert len(server.post("predict", inputs={"item": many, "user": ["x" * 99] * 4096})["outputs"]["click"]) == 4096
        server.refuses("has no such member", "recommend", users="x" * 2**20)
    with serving("bundle", "--max-work", "2", *options) as server:
        check_same_limit(server, lambda n: {"form": "recommend", "top_k": n, "filter": 'contains(story, "S")'}, N_ITEMS)
        check_same_limit(server, lambda n: {"form": "rank", "user": {"user": "u1"}, "item": "item", "by": "click", "candidates": many[:n]}, 4096)
        check_same_limit(server, lambda n: {"form": "predict", "inputs": {"item": many[:n]}}, 4096)


def processor_ticks(pid):
    return int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11])


def check_health():
    """The request would take far longer than the test waits."""
    with serving("bundle", "--max-work", "1000000") as server:
        long, short = (http.client.HTTPConnection(server.url.removeprefix("http://")) for _ in range(2))
        before = processor_ticks(server.pid)
        long.request("POST", "/v1/models/m:recommend", json.dumps({"user": "u1", "filter": f"{COSTLY} or {COSTLY}"}))
        while processor_ticks(server.pid) < before + 5:
            assert not select.select([long.sock], [], [], 0)[0], long.getresponse().read()
            time.sleep(0.01)
        short.request("POST", "/v1/models/m:recommend", "{}")  # it waits for the only scorer
        for _ in range(5):
            assert server.get("v2/health/live") == {"live": True} and server.get("v2/health/ready") == {"ready": True}
        assert not select.select([long.sock, short.sock], [], [], 0)[0]


def metrics_of(server):
    with server.opener.open(f"{server.url}/metrics") as page:
        lines = page.read().decode().splitlines()
    return {series: float(value) for series, value in (line.rsplit(" ", 1) for line in lines if line[0] != "#")}


def findings_of(server):
    return {series for series, value in metrics_of(server).items() if series.startswith("mtps_skewed") and value}


def check_watching():
    with serving("bundle") as server:
        for user in range(50):
            server.post("recommend", user=f"u{user}", context=CONTEXT | {"shelf": user % 4})
        assert not findings_of(server) and "warning" not in Path("serve.log").read_text()
    with serving("bundle") as server:
        for user in range(100):
            server.post("recommend", user=f"stranger{user}", context=CONTEXT)
        assert 'mtps_skewed{model="m",feature="shelf",inputs="shelf",measure="missing"}' in findings_of(server)
        assert 'mtps_skewed{model="m",feature="user",inputs="user",measure="unknown"}' in findings_of(server)
        event = {"user": "u1", "item": "i1", "time": START + N_ROWS}
        server.post("recommend", user="u1", events=[event | {"shelf": 1}])
        assert metrics_of(server)['mtps_incomplete_events_total{model="m"}'] == 0
        server.post("predict", instances=[{"user": "u1"}], events=[event, event | {"shelf": 1}, event])
        metrics, log = metrics_of(server), Path("serve.log").read_text()
    counts = [metrics[f'mtps_{name}_total{{model="m"}}'] for name in ("lists", "unknown_users", "incomplete_events")]
    assert counts == [101, 100, 2], counts
    for part in (": shelf (100%", "retrieve.columns", "nearly all users", "an event lacks shelf, so the counter on_shelf"):
        assert log.count(part) == 1, (part, log)
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        model = mtps_infer.Model("bundle")
        raises("an event lacks shelf", model.recommend, "u1", events=[event])
        model.recommend("u1", events=[event | {"shelf": 1}])


def check_bare():
    raises("counters such as history", mtps_infer.Model("bare").recommend, "u1")
    with serving("bare") as server:
        server.refuses("with its counters", "recommend", user="u1")
        assert server.post("recommend", user={"history": ["i1"]})["retrieved_by"] == "model"


STEPS = {"data": make_data, "filters": check_filters, "limits": check_limits, "work": check_work}
STEPS |= {"health": check_health, "watching": check_watching, "bare": check_bare}
if __name__ == "__main__":
    STEPS[sys.argv[1]](*sys.argv[2:])

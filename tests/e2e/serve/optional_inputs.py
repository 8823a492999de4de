"""Requests that bring columns of side tables, and that ask for their features: optional_inputs.py URL

The reference is the bundle `bare`, which has no side tables and gets rows that are joined here."""

import csv
import json
import sys

import mtps_infer
from asking import Server, as_columns, as_rows, assert_scores, raises, tensors, unranked

SERVER = Server(sys.argv[1], "m")
MODEL, BARE = mtps_infer.Model("bundle"), mtps_infer.Model("bare")
USER = {"user": "u4", "day": 1, "tags": ["t1", "t2"], "price": 3}


def table(path, key):
    with open(path) as file:
        return {row[key]: row for row in csv.DictReader(file)}


TABLES = [(key, table(f"{key}s.csv", key)) for key in ("user", "item", "author")]


def joined(row):
    for key, rows in TABLES:
        row = rows.get(row.get(key), {}) | row
    return row


def check(user, candidates):
    rows = [user | candidate for candidate in candidates]
    want = BARE.score([dict.fromkeys(BARE.inputs) | joined(row) for row in rows])
    answers = {
        "score": MODEL.score(rows),
        "rank": unranked(MODEL.rank(user, candidates)),
        "instances": SERVER.post("predict", instances=rows)["predictions"],
        "context": SERVER.post("predict", instances=candidates, context=user)["predictions"],
        "columns": as_rows(SERVER.post("predict", inputs=as_columns(rows))["outputs"]),
        "tensors": SERVER.infer(rows),
        ":rank": unranked(SERVER.post("rank", candidates=candidates, user=user)["ranking"]),
    }
    for what, got in answers.items():
        assert_scores(got, want, what)


def check_brought_columns():
    assert sorted(MODEL.inputs) == ["day", "item", "price", "tags", "user"]
    assert sorted(MODEL.optional_inputs) == ["age", "author", "boost", "country", "kind", "seen"]
    usual = [{"item": item} for item in ("i3", "new", "i10", "i7")]
    brought = [
        {"item": "i3"},
        {"item": "new", "author": "a2", "kind": "k1", "boost": 2},  # the country comes from a2
        {"item": "new", "author": "a99", "country": "c1"},
        {"item": "i10", "boost": 3},
        {"item": "i7", "author": "a1"},
        {"kind": "k2"},
    ]
    # The cache neither answers for an item that brings a column, nor keeps it.
    for candidates in brought, usual, brought, usual:
        check(USER, candidates)
    check(USER | {"kind": "k3"}, usual)
    check(USER, usual)
    check(USER | {"user": "newcomer", "age": 30, "seen": ["i1:2", "i5"]}, usual)
    check(USER | {"item": "i3"}, [{"author": "a1"}, {}, {"age": 50}])


def check_errors():
    SERVER.refuses("row 1: age: not a number", "predict", instances=[{}, {"age": "old"}])
    SERVER.refuses("did you mean author?", "predict", instances=[{"autor": "a1"}])
    SERVER.refuses("kind: is given both", "rank", user={"kind": "k1"}, candidates=[{"kind": "k2"}])
    SERVER.refuses("with_features", "rank", candidates=[], with_features="yes")
    raises("row 1: age: not a number", MODEL.features, [{}, {"age": "old"}])


def check_features():
    row = {"user": "u2", "item": "new", "author": "a1", "kind": "k9", "tags": ["t1", "never"], "day": 1}
    known, missing = {"missing": False, "unknown": False}, {"value": None, "missing": True, "unknown": False}
    want = {
        "item": known | {"value": "new", "unknown": True},
        "country": known | {"value": "c1"},
        "age": known | {"value": 20},
        "kind": known | {"value": "k9", "unknown": True},
        "tags": known | {"value": ["t1", "never"], "unknown": True, "unknown_items": ["never"]},
        "seen": known | {"value": ["i6", "i13"], "unknown_items": [], "weights": [1, 1.5]},
        "price": missing,
        "both": known | {"value": ["1", "a1"]},
    }
    ranking = SERVER.post("rank", user={"user": "u2"}, candidates=[{}, row | {"user": None}], with_features=True)
    outputs = SERVER.post("infer", inputs=tensors([{}, row]), parameters={"with_features": True})["outputs"]
    answers = [
        MODEL.features([{}, row])[1],
        SERVER.post("predict", instances=[{}, row], with_features=True)["features"][1],
        next(entry["features"] for entry in ranking["ranking"] if entry["index"] == 1),
        json.loads(outputs[-1]["data"][1]),
    ]
    for got in answers:
        assert {name: got[name] for name in want} == want, got
    assert all(feature["missing"] for feature in MODEL.features([{}])[0].values())


check_brought_columns()
check_errors()
check_features()

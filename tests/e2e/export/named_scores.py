"""named_scores.py CASE ARGUMENT...: the checks of named_scores.sh. They compute its scores again in Python."""

import csv
import json
import math
import struct
import sys
import urllib.request
from concurrent.futures import ThreadPoolExecutor

INPUTS = ["user", "item", "tags", "day", "price", "length", "play"]
NAMED = ["feed", "ads", "watch"]


def read(path):
    with open(path) as file:
        return list(csv.DictReader(file))


def single(x):
    """As float32, or None if it is missing."""
    return None if x in ("", None) or math.isnan(float(x)) else struct.unpack("f", struct.pack("f", float(x)))[0]


ROWS = read("eval.csv")
SHOPS = {row["item"]: row for row in read("shops.csv")}
REQUEST = [{name: row[name] for name in INPUTS if row[name]} for row in ROWS]


def check(results, a, b, rows=ROWS):
    assert rows
    for got, row in zip(results, rows, strict=True):
        click, like, finish = (single(got[task]) for task in ("click", "like", "finish"))
        shop = SHOPS.get(row["item"])
        want = {"feed": click * (1 + a * like) * finish**b, "ads": None, "watch": finish * float(row["length"])}
        if shop and row["price"]:
            want["ads"] = click * float(shop["bid"]) * (a if shop["shop"] == "s1" else 1) / (1 + float(row["price"]))
        for name in NAMED:
            if name in got:
                x, y = single(got[name]), single(want[name])
                assert x == y or math.isclose(x, y, rel_tol=2e-7), (name, got, row, want)
        assert "feed" in got


def file(path, a, b):
    results = read(path)
    assert 0 < sum(row["ads"] == "" for row in results) < len(results) / 2
    check(results, float(a), float(b))


def library(bundle):
    import mtps_infer

    model = mtps_infer.Model(bundle)
    assert list(model.named_scores) == NAMED and model.params == {"a": 8, "b": 0.5}
    assert "length" in model.inputs and "bid" not in model.inputs
    rows = [{name: row[name] for name in row if name in model.inputs} for row in REQUEST]
    check(model.score(rows, params={"b": 1.7}), 8, 1.7)
    for got, want in zip(model.score(rows), read("want.csv"), strict=True):
        assert all(single(got[name]) == single(want[name]) for name in got), (got, want)
    for rows, params, said in (
        ([{}], {"c": 1}, "c: the model has no such parameter"),
        ([{}], {"a": math.inf}, "a: expected a finite number"),
        ([{}] * 200 + [{"length": "long"}], None, "row 200: ranking.scores.watch: column length: 'long'"),
    ):
        try:
            model.score(rows, params)
        except mtps_infer.Error as error:
            assert said in str(error), error
        else:
            raise AssertionError(said)


def server(url):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def post(path, body):
        request = urllib.request.Request(url + path, json.dumps(body).encode(), {"Content-Type": "application/json"})
        with opener.open(request) as answer:
            return json.load(answer)

    def ask(i):
        rows, names = ROWS[5 * i : 6 * i + 1], ["user", "item", "price", "length"]
        columns = {name: [row[name] for row in rows] for name in names}
        if i % 2:
            tensors = [{"name": n, "shape": [len(rows)], "datatype": "BYTES", "data": columns[n]} for n in names]
            outputs = post("/v2/models/m/infer", {"parameters": {"params.a": i}, "inputs": tensors})["outputs"]
            results = [{o["name"]: o["data"][r] for o in outputs} for r in range(len(rows))]
        else:
            instances = [{name: row[name] for name in names} for row in rows]
            body = {"instances": instances, "params": {"a": i, "b": None} if i else None}
            results = post("/v1/models/m:predict", body)["predictions"]
        assert list(results[0])[3:] == NAMED
        check(results, i or 8, 0.5, rows)

    with ThreadPoolExecutor(16) as pool:
        list(pool.map(ask, range(48)))


def graph(path, bundle):
    import mtps_infer
    import numpy as np
    import onnxruntime

    session = onnxruntime.InferenceSession(path, providers=["CPUExecutionProvider"])
    model = mtps_infer.Model(bundle)
    inputs = model.onnx_inputs({name: row[name] for name in row if name in model.inputs} for row in REQUEST)
    feed = {i.name: inputs[i.name] for i in session.get_inputs()}
    names = [o.name for o in session.get_outputs()]
    assert names[3:] == ["feed", "watch"]
    for a, params in ((8, {}), (3, {"params/a": np.array([3.0])})):
        check([dict(zip(names, row, strict=True)) for row in zip(*session.run(None, feed | params), strict=True)], a, 0.5)


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])

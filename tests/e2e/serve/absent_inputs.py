"""Requests that lack an input, in each protocol and in Python: absent_inputs.py BUNDLE URL"""

import csv
import json
import sys
import urllib.error
import urllib.request
import warnings

import mtps_infer

BUNDLE, URL = sys.argv[1:]
LEFT_OUT = {"whole": {}, "no_table": {"quality": 0.5}, "no_counter": {"rate": 0.5}}[BUNDLE]
ROW = {"user": "u0", "price": 0, "item": "i0", **LEFT_OUT}
MODEL = mtps_infer.Model(BUNDLE)
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def post(path, body):
    request = urllib.request.Request(URL.rstrip("/") + path, json.dumps(body).encode(), {"Content-Type": "application/json"})
    try:
        with OPENER.open(request) as reply:
            return json.load(reply)
    except urllib.error.HTTPError as refusal:
        assert refusal.code == 400, refusal
        return json.load(refusal)


def in_python(call):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        try:
            call()
        except mtps_infer.Error as refusal:
            return {"error": str(refusal)}
    texts = [str(w.message) for w in caught if "absent" in str(w.message)]
    return {"absent_inputs": [name for name in MODEL.inputs if f": {name};" in "".join(texts)]}


def replies(row):
    """Of each form of request. In those with two rows, only the second may lack something."""
    user = {name: value for name, value in row.items() if name != "item"}
    tensors = [{"name": name, "datatype": "BYTES", "shape": [1], "data": [str(value or "")]} for name, value in row.items()]
    yield post("/v1/models/m:predict", {"instances": [ROW, row]})
    yield post("/v1/models/m:predict", {"inputs": {name: [value] for name, value in row.items()}})
    yield post("/v1/models/m:predict", {"context": user, "instances": [{"item": "i1"}, {"item": "i2"}]})
    yield post("/v1/models/m:rank", {"user": user, "item": "item", "candidates": ["i1", "i2"]})
    reply = post("/v2/models/m/infer", {"inputs": tensors})
    yield {"absent_inputs": reply["parameters"]["absent_inputs"].split(",")} if "parameters" in reply else reply
    yield in_python(lambda: MODEL.score([ROW, row]))
    yield in_python(lambda: MODEL.rank(user, ["i1", "i2"], item="item"))


def without(name):
    return {key: value for key, value in ROW.items() if key != name}


for row in (ROW, {**ROW, "price": None, **dict.fromkeys(LEFT_OUT)}):
    for reply in replies(row):
        assert "error" not in reply and not reply.get("absent_inputs"), reply
for reply in replies(without("price")):
    assert reply.get("absent_inputs") == ["price"], reply
for name in LEFT_OUT:
    for reply in replies(without(name)):
        assert f"{name}: the request lacks" in reply.get("error", ""), reply
if not LEFT_OUT:
    with open("scores.csv") as file:
        expected = float(next(csv.DictReader(file))["click"])
    served = post("/v1/models/m:predict", {"instances": [{**ROW, "ts": 1700009000}]})["predictions"][0]["click"]
    assert abs(served - expected) < 1e-6, (served, expected)

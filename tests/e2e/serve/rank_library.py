"""Compares Model.rank with Model.score and Python's own sort, for the bundles that are named."""

import math
import sys

import mtps_infer

ROWS = [
    {"user": f"u{r % 7 * 33 + 4}", "day": r % 5, "item": f"i{r * 7 % 90}", "tags": [f"t{r % 4}"] * (r % 3), "price": r % 11}
    for r in range(150)
]
USER = {"user": "u4", "day": 1, "tags": ["t1"], "price": 3}
IDS = [row["item"] for row in ROWS]


def check(model, user, candidates, by, params=None):
    ranked = model.rank(user, candidates, by=by, params=params)
    want = model.score([user | candidate for candidate in candidates], params)
    got = {entry["index"]: entry["scores"] for entry in ranked}
    for index, scores in enumerate(want):
        for name, value in scores.items():
            tolerance = 1e-6 if name in model.tasks else 1e-5
            same = math.isclose(got[index][name], value, abs_tol=tolerance)
            assert same or (math.isnan(value) and math.isnan(got[index][name])), (index, got[index], scores)
    order = sorted(sorted(got), key=lambda i: math.inf if math.isnan(got[i][by]) else -got[i][by])
    assert [entry["index"] for entry in ranked] == order


def check_divisions(model):
    rows = [{name: row[name] for name in model.inputs} for row in ROWS]
    for own in ["item"], ["item", "price", "tags"], ["user"], ["day"], ["item"], model.inputs, []:
        user = {name: value for name, value in rows[2].items() if name not in own}
        candidates = [{name: value for name, value in row.items() if name in own} for row in rows]
        check(model, user, candidates, "boosted")
        check(model, user, candidates, "feed", {"a": 30})


def refused(kind, part, function, *args, **options):
    try:
        function(*args, **options)
    except kind as error:
        assert part in str(error), error
        return error
    raise AssertionError(f"no error with {part}")


def indexes(ranked):
    return [entry["index"] for entry in ranked]


def check_forms(model):
    want = indexes(model.rank(USER, [{"item": i} for i in IDS], by="feed"))
    assert indexes(model.rank(USER, IDS)) == want
    assert indexes(model.rank(USER, iter(IDS), top_k=5)) == want[:5]
    assert indexes(model.rank(USER, [{"item": IDS[0]}, *IDS[1:]], top_k=10**30)) == want
    assert indexes(model.rank(USER | {"item": None}, IDS)) == want
    assert indexes(model.rank(USER, {"item": IDS})) == want
    assert model.rank(None, {"item": IDS[1:3], "day": (1, 2)}) == model.rank({}, [{"item": IDS[i], "day": i} for i in (1, 2)])
    assert model.rank(USER, []) == model.rank(USER, IDS, top_k=0) == []
    user = {"user": "u4", "item": "i1"}
    days = model.rank(user, [{"day": d} for d in range(-1, 5)])
    assert model.rank(user, range(-1, 5), item="day") == days
    assert model.rank(user, [str(d) for d in range(-1, 5)], item="day") == days
    try:
        import numpy as np
        import pandas as pd
    except ImportError:
        print("skipped: the cases that need numpy and pandas")
        return
    assert model.rank(user, np.arange(-1, 5), item="day") == days
    assert indexes(model.rank(USER, {"item": np.array(IDS)})) == want
    assert indexes(model.rank(USER, pd.Series(IDS))) == want
    assert indexes(model.rank(pd.Series(USER), pd.DataFrame({"item": IDS}))) == want


def check_errors(model):
    error = mtps_infer.Error
    refused(error, "set item to one of", model.rank, {"user": "u4"}, IDS)
    for null in None, math.nan:
        refused(error, "set item to one of", model.rank, {"user": "u4", "tags": ["t1"], "price": 3, "item": null}, IDS)
    refused(error, "item has 2, day has 1", model.rank, None, {"item": IDS[:2], "day": [1]})
    refused(TypeError, "item: a column of values", model.rank, USER, {"item": "i1"})
    refused(error, "already fill every input", model.rank, ROWS[0], IDS)
    refused(error, "did you mean item?", model.rank, USER, IDS, item="itm")
    refused(error, "its scores are click, like, feed, boosted", model.rank, USER, IDS, by="fed")
    refused(error, "day: is given both", model.rank, USER, [{"day": 2}])
    refused(error, "user: usr: the model has no such input", model.rank, {"usr": 1}, [])
    assert refused(error, "user: ", model.rank, USER | {"price": "dear"}, IDS).row is None
    assert refused(error, "candidate 1: ", model.rank, {}, [{}, {"price": "dear"}]).row == 1
    refused(ValueError, "top_k", model.rank, USER, IDS, top_k=-1)
    refused(TypeError, "candidates", model.rank, USER, "i1")
    refused(TypeError, "user", model.rank, "u1", IDS)


for path in sys.argv[1:]:
    print(path, file=sys.stderr)
    check_divisions(mtps_infer.Model(path))
    check_divisions(mtps_infer.Model(path, rank_cache=3000))
check_forms(mtps_infer.Model("bundles/mmoe"))
check_errors(mtps_infer.Model("bundles/mmoe"))

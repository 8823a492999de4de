"""The steps of wrapped_values.sh."""

import contextlib
import json
import os
import random
from pathlib import Path

import mtps_infer
import pandas as pd
from asking import Server, assert_scores, raises, unranked
from mtps import Estimator
from number_lists import mtps, predict, write
from served import serving

DICE = random.Random(1)
ROWS = [{"time": str(pd.Timestamp(1700000000 + 900 * n, unit="s")), "user_id": DICE.randrange(20), "item_id": f"a,{DICE.randrange(12)}",
         "price": round(100 * x, 2) if n % 17 else None, "is_new": n % 3 == 0, "tags": ["x", "y", "z"][: n % 4],
         "click": int(DICE.random() > x), "event": DICE.choice(["buy", "view"])}
        for n, x in enumerate(DICE.random() for _ in range(400))]
ITEMS = [{"item_id": f"a,{i}", "size": i + 0.5} for i in range(12)]


def wrap(rows):
    gaps = [[], [None], None]
    return [{name: v if isinstance(v, list) else gaps[n % 3] if v is None else [v] for name, v in row.items()}
            for n, row in enumerate(rows)]


@contextlib.contextmanager
def inside(folder):
    os.makedirs(folder, exist_ok=True)
    os.chdir(folder)
    yield
    os.chdir("..")


def draft_and_score(folder, form, rows, items):
    with inside(folder):
        write(f"log.{form}", rows)
        write(f"items.{form}", items)
        mtps("init", "--quick", f"--data=log.{form}", f"--join=items.{form}:item_id", "--label=click",
             '--label=buy=event == "buy"', "-o", "m.yaml")
        mtps("train", "m.yaml", "--run-dir=run", "--set=cluster.threads=1", "--set=train.max_steps=8",
             "--set=tasks.buy.row_weight=size")
        return mtps("config", "get", "m.yaml", "features"), predict("run", f"log.{form}")


def check_requests():
    with inside("jsonl"):
        mtps("export", "run", "--with-joins", "-o", "../bundle")
    model = mtps_infer.Model("bundle")
    rows = [{name: row.get(name) for name in model.inputs} for row in ROWS[:40]]
    want = model.score(rows)
    assert model.score(wrap(rows)) == model.score(pd.DataFrame(wrap(rows))) == want
    raises("price: got a list", model.score, [{"price": [1, 2]}])
    user, items = {"user_id": 3, "price": 2.5}, [{"item_id": item["item_id"]} for item in ITEMS]
    assert model.rank(wrap([user])[0], wrap(items), by="buy") == model.rank(user, items, by="buy")
    with serving(["m=bundle"]) as client:
        server = Server(f"http://127.0.0.1:{client.port}", "m")
        assert_scores(server.post("predict", instances=wrap(rows))["predictions"], want, "predict")
        ranking = server.post("rank", user=wrap([user])[0], candidates=wrap(items), by="buy")["ranking"]
        assert_scores(unranked(ranking), model.score([user | item for item in items]), "rank")
        server.refuses("got a list", "predict", instances=[{"price": [1, 2]}])


def check_lists_that_stay():
    """The longer lists are outside the sample."""
    rows = wrap(ROWS)
    rows[-55] |= {"price": [1.5, 2.5], "user_id": [1, 2]}
    write("late.jsonl", rows)
    draft = mtps("init", "--quick", "--data=late.jsonl", "--label=click", "--rows=60")
    assert '{name: price, split: ",", bucketize: 32' in draft and '{name: user_id, split: ","' in draft, draft
    write("mixed.jsonl", [row | {"tags": [f"t{n % 7}"], "price": [row["price"]]} for n, row in enumerate(ROWS)])
    draft = mtps("init", "--quick", "--data=mixed.jsonl", "--label=click")
    assert '{name: tags, split: ","' in draft and "{names: [price]," in draft, draft


def first_row(features, label, **data):
    Path("one.yaml").write_text(json.dumps({"version": 2, "data": {"train": "one.jsonl", **data}, "features": features,
                                            "tasks": {"y": {"label": label}}, "model": {"type": "lr"}}))
    return json.loads(mtps("data", "head", "one.yaml", "--json"))["rows"][0]


def check_nothing_is_unwrapped_unasked():
    """Stored models have hashed these brackets, and checkpoints do not count the bad row."""
    write("one.jsonl", [{"x": [3], "x_size": size, "event": ["buy"], "y": 1} for size in ([], 5)])
    features = [{"name": "x"}, {"name": "size", "expr": "x_size + 1"}, {"name": "buys", "expr": 'event == "buy"'}]
    row = first_row(features, "y", bad_rows={"max": 1})
    assert row["features"] == {"x": "[3]", "size": "6", "buys": "0"}, row


def check_readers_of_brackets():
    write("one.jsonl", [{"x": [3], "y": [1]}])
    for feature, label, want in [
        ({"name": "x"}, "y", "3"),
        ({"name": "x", "expr": "x + 1"}, "y > 0", "4"),
        ({"name": "x", "split": ","}, 'y in ["1"]', ["3"]),
        ({"names": ["*"]}, 'y == "[1]"', "[3]"),
        ({"name": "x", "expr": 'concat(x, "!")'}, 'substr(y, 1, 1) == "1"', "[3]!"),
    ]:
        row = first_row([feature], label, typed_values="unwrapped")
        assert (row["features"]["x"], row["tasks"]["y"]) == (want, 1), (feature, row)


def estimate(rows):
    frame = pd.DataFrame(rows)
    x = frame[["user_id", "item_id", "price"]]
    return Estimator(quick=True, progress=False).fit(x, frame["click"]).predict_proba(x).tolist()


if __name__ == "__main__":
    plain = draft_and_score("plain", "jsonl", ROWS, ITEMS)
    assert draft_and_score("jsonl", "jsonl", wrap(ROWS), ITEMS) == plain
    assert draft_and_score("parquet", "parquet", wrap(ROWS), wrap(ITEMS)) == plain
    assert draft_and_score("side", "jsonl", ROWS, wrap(ITEMS)) == plain
    check_requests()
    check_lists_that_stay()
    check_readers_of_brackets()
    check_nothing_is_unwrapped_unasked()
    assert estimate(wrap(ROWS)) == estimate(ROWS)

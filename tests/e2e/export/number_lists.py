"""The steps of number_lists.sh."""

import bisect
import csv
import itertools
import json
import os
import random
import subprocess
import sys
from pathlib import Path

import mtps_infer
import pyarrow as pa
import pyarrow.parquet as pq
from asking import Server, as_rows, assert_scores, raises, unranked
from served import serving

AGES = [-2.5, 0.0, 0.1, 1.5, 7.0, 12.7, 300.0, 1e4]
BOUNDARIES = AGES[2::2]  # the quartiles, because the kept ages are equally frequent
MAX_LEN, MARKER = 4, -1.0
ITEMS = [{"item": f"i{i}", "sizes": [AGES[2 * (i % 4)], None, AGES[2 * (i // 2)]]} for i in range(8)]


def mtps(*arguments, code=0):
    done = subprocess.run([os.environ["MTPS"], *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == code, (arguments, done.returncode, done.stderr)
    return done.stderr if code else done.stdout


def draw_rows(n_rows, values):
    """The ages that max_len cuts off are huge, and must not move the boundaries."""
    dice, values = random.Random(n_rows), itertools.cycle(values)
    for _ in range(n_rows):
        n = dice.choice([0, 1, 2, 3, 4, 7])
        gaps = [MARKER, None] if n > 1 else [MARKER]  # an empty text is an empty list
        ages = [dice.choice(gaps) if dice.random() < 0.25 else next(values) for _ in range(min(n, MAX_LEN))]
        yield {"item": f"i{dice.randrange(8)}", "seen": [f"i{dice.randrange(8)}" for _ in range(n)],
               "ages": [1e9] * (n - MAX_LEN) + ages, "click": int(bool(ages) and (ages[-1] or 0) > 1)}


TRAIN, TEST = list(draw_rows(400, AGES)), list(draw_rows(40, [*AGES, -99.0, 0.09, 6.99, 50.0, 1e20]))
ASKED = [{name: row[name] for name in ("item", "seen", "ages")} for row in TEST]


def with_buckets(row):
    return row | {name: ["missing" if x in (None, MARKER) else bisect.bisect(BOUNDARIES, x) for x in row[name]]
                  for name in ("ages", "sizes") if name in row}


def as_texts(row):
    return {name: "|".join("" if x is None else str(x) for x in v) if isinstance(v, list) else v for name, v in row.items()}


def write(path, rows):
    if path.endswith("parquet"):
        pq.write_table(pa.Table.from_pylist(rows), path)
    elif path.endswith("jsonl"):
        Path(path).write_text("".join(json.dumps(row) + "\n" for row in rows))
    else:
        with open(path, "w", newline="") as file:
            csv.writer(file).writerows([rows[0], *(as_texts(row).values() for row in rows)])


def predict(*arguments):
    return [json.loads(line) for line in mtps("predict", "-q", "--format=jsonl", *arguments).splitlines() if line.startswith("{")]


def train(name, form, values="normalized"):
    """Gives the scores of ASKED."""
    prepare, keys = (with_buckets, {}) if name == "before" else (dict, {"bucketize": 4, "missing": ["-1"]})
    for part, rows in ("train", TRAIN), ("asked", TEST), ("items", ITEMS):
        write(f"{name}-{part}.{form}", list(map(prepare, rows)))
    cut = {"split": "|", "max_len": MAX_LEN, "keep": "last"}
    Path(f"{name}.yaml").write_text(json.dumps({
        "version": 2, "run_dir": name, "cluster": {"threads": 1},
        "data": {"train": f"{name}-train.{form}", "eval": f"{name}-asked.{form}", "values": values,
                 "joins": [{"files": f"{name}-items.{form}", "key": "item"}]},
        "features": [{"name": "item"}, {"name": "seen", "table": "item", **cut}, {"name": "ages", **cut, **keys},
                     {"name": "attended", "column": "ages", "pool": {"attention": {"target": "item"}}, **cut, **keys},
                     {"name": "sizes", "split": "|", "pool": "mean", **keys}],
        "tasks": {"click": {"label": "click"}},
        "model": {"blocks": [{"name": "history", "sequence": {}, "of": ["seen", "ages"]},
                             {"name": "taste", "attention": {"target": "item"}, "of": "history"},
                             {"name": "top", "mlp": {"layers": [8]}, "of": ["taste", "ages", "attended", "sizes"]}],
                  "towers": {"layers": []}},
        "train": {"batch_size": 16, "epochs": 2, "optimizer": {"adam": {"lr": 0.02}}}}))
    mtps("train", f"{name}.yaml")
    return predict(name)


def check_library(name, want):
    mtps("export", name, "--with-joins", "-o", f"{name}.bundle")
    model = mtps_infer.Model(f"{name}.bundle")
    spelt = [row | {"ages": [None if x is None else str(x) for x in row["ages"]]} for row in ASKED]
    for rows in ASKED, spelt, list(map(as_texts, ASKED)), pa.Table.from_pylist(ASKED):
        assert_scores(model.score(rows), want, name)
    assert_scores(predict("--bundle", f"{name}.bundle", *Path().glob(f"{name}-asked.*")), want, name)
    return model


def check_spellings(model):
    for ages, want in [
        ("|1||", [None, 1, None, None]), ("[1. nan  3.]", [1, None, 3]), ("{1,NULL}", [1, None]), ("(2,)", [2]),
        ("['1', None]", [1, None]), ([None], [None]), ("NULL", []), ("[]", []), (2.5, [2.5]), ("old|1|2|3|4", [1, 2, 3, 4]),
    ]:
        assert model.features([{"ages": ages}])[0]["ages"]["value"] == want, ages
    for ages in "1|x", "1|1e99", [1, 1e99]:
        raises("ages: element 2 of the list", model.score, [{"ages": ages}])


def check_server(want):
    with serving(["m=csv.bundle"]) as client:
        server = Server(f"http://127.0.0.1:{client.port}", "m")
        assert_scores([{"click": p} if isinstance(p, float) else p for p in server.post("predict", instances=ASKED)["predictions"]], want, "predict")
        for row, scores in zip(ASKED, want, strict=True):
            reply = server.post("rank", user={name: row[name] for name in ("seen", "ages")}, candidates=[{"item": row["item"]}])
            assert_scores(unranked(reply["ranking"]), [scores], "rank")

        def tensor(name, datatype, data):
            return {"name": name, "datatype": datatype, "shape": [len(data)], "data": data}

        inputs = [tensor(name, "BYTES", [as_texts(row)[name] for row in ASKED]) for name in ("item", "seen")]
        inputs += [tensor("ages", "FP64", [x for row in ASKED for x in row["ages"]]),
                   tensor("ages.lengths", "INT32", [len(row["ages"]) for row in ASKED])]
        assert_scores(as_rows({"click": server.post("infer", inputs=inputs)["outputs"][0]["data"]}), want, "infer")
        server.refuses("ages.lengths", "infer", inputs=[tensor("ages", "FP64", [1, None]) | {"shape": [1, 2]}])


def check_onnx(model, want):
    import onnxruntime  # noqa: PLC0415 (it is optional)

    mtps("export", "csv", "--to=onnx", "-o", "onnx")
    session = onnxruntime.InferenceSession(next(Path("onnx").rglob("*.onnx")))
    inputs = model.onnx_inputs(ASKED)
    (scores,) = session.run(None, {i.name: inputs[i.name] for i in session.get_inputs()})
    assert_scores(as_rows({"click": scores.ravel().tolist()}), want, "ONNX")
    assert "below it: 0.100000001 7 300\n" in next(Path("onnx").rglob("MODEL_CARD.md")).read_text()
    assert json.loads(mtps("verify-export", "--ckpt=csv", "--bundle=csv.bundle", "--json"))["onnx_rows"] == len(ASKED)


def main():
    want = train("before", "csv")
    assert max(s["click"] for s in want) - min(s["click"] for s in want) > 0.3
    assert train("csv", "csv") == want
    model = check_library("csv", want)
    if sys.argv[1:]:
        check_onnx(model, want)
        return
    check_spellings(model)
    check_server(want)
    for form, values in itertools.product(("jsonl", "parquet"), ("normalized", "as_written")):
        assert train(f"{form}_{values}", form, values) == want, (form, values)
        check_library(f"{form}_{values}", want)
    write("csv-train.csv", [row | {"ages": [1, "soon"]} for row in TRAIN])
    assert "element 2 of the list, 'soon'" in mtps("train", "csv.yaml", "--run-dir=bad", code=65)


if __name__ == "__main__":
    main()

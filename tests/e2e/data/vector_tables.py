"""Tables of vectors: vector_tables.py CASE runs check_CASE in the current folder.

The reference is a model whose dense features get the vectors, centred and pooled here, in the rows of its log."""

import csv
import json
import math
import os
import random
import subprocess
import sys
from pathlib import Path

DIM = 42
DICE = random.Random(1)
# Every type of float holds these numbers exactly. The first decides whether even or odd users click.
ALL = {f"i{i}": [4 * (i % 2)] + [DICE.randrange(-8, 24) / 16 for _ in range(DIM - 1)] for i in range(90)}
OLD = {f"i{i}": ALL[f"i{i}"] for i in range(3, 70)}  # i0 to i2 have no vector, and i60 to i69 no example
OTHER = {item: vector[::-1] for item, vector in ALL.items()}
IDS = [{"name": "user"}, {"name": "item"}]
CONTENT = [
    {"name": "content", "column": "item", "table": "content"},
    {"name": "taste", "column": "seen", "split": " ", "pool": "mean", "table": "content"},
]
BASE = {
    "version": 2,
    "data": {"train": "train.csv", "eval": "eval.csv", "joins": [{"files": "items.csv", "key": "item"}]},
    "features": [IDS[0], *CONTENT, IDS[1]],
    "tables": {"default": {"dim": 4}, "content": {"vectors": "vector", "dim": DIM, "center": True}},
    "tasks": {"click": {"label": "click"}},
    "model": {"type": "share_bottom", "bottom": {"layers": [16]}, "towers": {"layers": [8]}},
    "train": {"batch_size": 64, "lanes": 4, "epochs": 1, "optimizer": {"adam": {"lr": 0.02}}},
    "cluster": {"threads": 1, "wire": "f32"},
}
WITHOUT = {"features": IDS, "tables": {"default": {"dim": 4}}}
STEP_0 = ["hot_start.from=runs/a", "hot_start.mode=all", "train.max_steps=0"]


def log(n, n_items):
    for _ in range(n):
        user, item = DICE.randrange(20), DICE.randrange(n_items)
        seen = " ".join(f"i{DICE.randrange(n_items)}" for _ in range(DICE.randrange(4)))
        yield {"user": f"u{user}", "item": f"i{item}", "seen": seen, "click": int(user % 2 == item % 2)}


TRAIN, EVAL = list(log(2500, 60)), list(log(200, 90))


def write(path, rows):
    with open(path, "w", newline="") as file:
        writer = csv.DictWriter(file, list(rows[0]))
        writer.writeheader()
        writer.writerows(rows)


def write_items(vectors):
    write("items.csv", [{"item": item, "vector": vector} for item, vector in vectors.items()])


def mtps(*args, code=0, says="", ranks=0):
    start = [os.environ["TOP"] + "/launch/local.sh", str(ranks)] if ranks else []
    r = subprocess.run([*start, os.environ["MTPS"], *args], capture_output=True, text=True, check=False)
    assert r.returncode == code and says in r.stderr, (args, r.returncode, r.stderr)
    return r.stdout


def train(name, *sets, config=None, **expected):
    Path(f"{name}.yaml").write_text(json.dumps(BASE | (config or {})))
    mtps("train", f"{name}.yaml", *(s if s.startswith("-") else f"--set={s}" for s in sets), **expected)
    return f"runs/{name}"


def scores(model, file="eval.csv", **expected):
    return [float(r["click"]) for r in csv.DictReader(mtps("predict", model, "-i", file, **expected).splitlines())]


def export(run, folder, *options, **expected):
    mtps("export", run, "-o", folder, *options, **expected)
    return f"--bundle={folder}"


def distance(a, b):
    return max(abs(x - y) for x, y in zip(a, b, strict=True))


def digest(run):
    return json.loads(mtps("ckpt", "digest", run, "--json"))["digest"]


def n_vectors(run):
    """Without the header line and the mean."""
    return len(mtps("ckpt", "dump", run, "--table", "content").splitlines()) - 2


def mean(vectors):
    return [sum(column) / len(vectors) for column in zip(*vectors, strict=True)] or [0] * DIM


def write_joined(path, rows, vectors):
    centre = mean(OLD.values())
    table = {item: [(x - c) / math.dist(v, centre) for x, c in zip(v, centre, strict=True)] for item, v in vectors.items()}

    def pooled(items):
        return mean([table.get(item, [0] * DIM) for item in items.split()])

    write(path, [row | {"content": pooled(row["item"]), "taste": pooled(row["seen"])} for row in rows])


def reference(name, vectors, *sets):
    write_joined("joined.csv", TRAIN, OLD)
    write_joined("joined_eval.csv", EVAL, vectors)
    features = [IDS[0], {"names": ["content", "taste"], "kind": "dense", "width": DIM}, IDS[1]]
    run = train(name, *sets, config=WITHOUT | {"data": {"train": "joined.csv"}, "features": features})
    return scores(run, "joined_eval.csv")


def check_reference():
    """Both forms of the first layer, and an ensemble, learn what dense features learn."""
    want = reference("dense", OLD)
    assert max(want) - min(want) > 0.5
    for form in "gather", "project":
        run = train(form, f"train.form={form}", says="3 of the 60 ids in the 2500 rows have no vector")
        assert distance(scores(run), want) < 1e-3
    assert distance(scores(train("two", "model.members=2")), reference("dense_two", OLD, "model.members=2")) < 1e-3
    lines = [json.dumps({"item": item, "vector": v, "old": item in OLD}) for item, v in ALL.items()]
    Path("items.jsonl").write_text("\n".join(lines) + '\n{"item": "x", "vector": null, "old": true}\n')
    joins = "data.joins=[{files: items.jsonl, format: jsonl, key: item, where: old}]"
    assert digest(train("json", "train.form=gather", joins)) == digest("runs/gather")
    plan = json.loads(mtps("plan", "gather.yaml", "--json"))
    assert [table["rows"] for table in plan["tables"] if table["name"] == "content"] == [len(OLD)]


def check_dense_cache():
    """The cache holds the vectors of a dense feature once, and gives the bits of a log that has them itself."""
    dense = {"kind": "dense", "width": DIM, "column": "vector"}
    features = [IDS[0], dense | {"name": "a", "transform": ["standardize"]}, dense | {"name": "b"}, IDS[1]]
    config = WITHOUT | {"features": features}
    write("joined.csv", [row | {"vector": OLD.get(row["item"])} for row in TRAIN])
    own = train("own", config=config | {"data": {"train": "joined.csv", "cache": "large"}})
    assert digest(train("side", "data.cache=small", config=config)) == digest(own)
    small, large = (max(f.stat().st_size for f in Path(name).rglob("*.segment")) for name in ("small", "large"))
    assert 3 * small < large, (small, large)


def check_layouts():
    """Servers, workers, threads and a resume from an incremental checkpoint leave the bits alone."""
    sets = ["tables.content.dtype=bf16", "checkpoint.every=10 steps", "checkpoint.increments=3"]
    sets += ["train.staleness=1", "train.fresh_steps=0", "cluster.wire=bf16"]
    train("b", *sets, "--servers=2", "--until=25", ranks=4, code=75)
    assert digest(train("b", *sets, "cluster.threads=3")) == digest(train("a", *sets))


def check_limits():
    """No rule for embedding rows drops a vector."""
    write_items(OLD | {f"more{i}": ALL["i5"] for i in range(3000)})
    limits = ["tables.default.admit.min_count=1000", "tables.default.evict={max_rows: 1024, each_epoch: true}"]
    run = train("a", *limits, "train.epochs=2", "train.table_memory=200 KiB")
    assert n_vectors(run) == len(OLD) + 3000
    assert distance(scores(export(run, "bundle", "--min-count=1000", "--max-age=1")), scores(run)) < 1e-6
    train("b", *STEP_0, "hot_start.rows={min_count: 5, max_age: 1}", "-v", says="0 new, 0 changed, 3067 unchanged")


def check_hot_start():
    """A model gets vectors without losing its scores, and later follows its side table."""
    old = train("a", config=WITHOUT | {"data": {"train": "train.csv"}})
    assert distance(scores(train("b", *STEP_0)), scores(old)) < 1e-6
    first = train("c")
    vectors = ALL | {"i7": ALL["i8"], "i9": None}
    del vectors["i10"]
    write_items(vectors)
    second = train("d", *STEP_0, f"hot_start.from={first}", "-v", says="23 new, 1 changed, 64 unchanged, 2 removed")
    del vectors["i9"]
    assert distance(scores(second), reference("dense", vectors)) < 1e-3


def check_new_encoder():
    """Other vectors stop a hot start, and never reach the old model. Rounding is no new encoder."""
    want = scores(train("a"))
    write_items({item: [x * 1.001 for x in vector] for item, vector in ALL.items()})
    train("rounded", *STEP_0)
    write_items(OTHER)
    says = "67 of 67 known ids have other vectors"
    train("b", *STEP_0, code=78, says=says)
    assert scores("runs/a", says=says) == want
    assert distance(scores(export("runs/a", "bundle", says=says)), want) < 1e-6
    train("plain", *STEP_0, "tables.content.center=false", says="`center` changed")
    write("items.csv", [{"item": item, "second": vector[:9]} for item, vector in OTHER.items()])
    run = train("renamed", *STEP_0, "tables.content={vectors: second, dim: 9, center: true}", says="`vectors` changed")
    assert n_vectors(run) == len(OTHER)
    write_items({item: vector[:9] for item, vector in OTHER.items()})
    train("shorter", *STEP_0, "tables.content.dim=9", says="`dim` changed")


def check_retrain():
    """A nightly run publishes new vectors, and nothing after a change of the encoder."""
    Path("a.yaml").write_text(json.dumps(BASE | {"data": BASE["data"] | {"train": "train*.csv", "eval": None}}))
    command = "retrain", "a.yaml", "--hot", "--test=eval.csv", "--publish=models"
    mtps(*command)
    before = scores("--bundle=models")
    write("train2.csv", list(log(1000, 60)))
    write_items(OTHER)
    mtps(*command, code=78, says="known ids have other vectors")
    assert scores("--bundle=models") == before
    write_items(ALL)
    mtps(*command)
    wrong = [sum(round(p) != row["click"] for p, row in zip(ps, EVAL, strict=True)) for ps in (before, scores("--bundle=models"))]
    assert 2 * wrong[1] < wrong[0], wrong


def check_erasing():
    """An erased id loses its vector, although the side table still has it."""
    run = train("a")
    write("asked.csv", [{"user": "u1", "item": "i5", "seen": seen} for seen in ("i7", "", "i9")])
    mtps("forget", run, "--id=item=i7")
    for model in run, export(run, "bundle"), train("b", *STEP_0):
        erased, empty, kept = scores(model, "asked.csv")
        assert erased == empty != kept
    assert n_vectors("runs/b") == len(OLD) - 1


def check_refusals():
    for i, (key, says) in enumerate([
        ("tables.content.vectors=vectr", 'did you mean "vector"'),
        ("tables.content.vectors=seen", "is a column of the log"),
        ("tables.content.admit.min_count=2", "never trained"),
        ("tables.default.vectors=vector", "the default table cannot"),
        ("tables.user.center=true", "only a table with `vectors`"),
        ("features.content.column=vector", "write {name: content, column: item, table: content}"),
        ("features.taste.key=uint64", "the same `key`"),
        ("model={type: blocks, blocks: [{name: w, linear: {}, of: [content], for: tasks}], output: [w]}", "cannot read vectors"),
    ]):  # fmt: skip
        train(f"key{i}", key, code=64, says=says)
    train("lr", "model.type=lr", says="ignores the vectors")
    write("own.csv", [row | {"vector": ALL["i5"]} for row in EVAL])
    train("own", "data.eval=own.csv", says="data.eval has its own column vector")
    rest = ALL["i5"][1:]
    for i, vector in enumerate([rest, [math.nan, *rest], [math.inf, *rest], [1e39, *rest], ["x", *rest]]):
        write_items(OLD | {"i5": vector})
        why = "element 1 of the vector" if i else "the vector has 41 numbers, but tables.content.dim is 42"
        train(f"value{i}", code=65, says=f"items.csv:4: item 'i5': vector: {why}")
    write_items(OLD | {"5": ALL["i5"], "5.0": ALL["i6"]})
    train("twice", code=65, says="items.csv:70: item '5': the key appears twice")


def check_products():
    """A file with vectors also serves the model types that need one dim for all tables."""
    for kind in "fm", "deepfm":
        run = train(kind, config={"model": {"type": kind}}, says="ignores the vectors")
        assert distance(scores(export(run, kind)), scores(run)) < 1e-6
    features = [*IDS, CONTENT[0] | {"name": "vector", "default": 0}, CONTENT[1]]
    for kind in "lr", "dnn":  # the vector feature becomes dense, and the history keeps its table
        run = train(kind, config={"model": {"type": kind}, "features": features})
        assert distance(scores(export(run, kind)), scores(run)) < 1e-6
    assert n_vectors(train("wide_fm", f"tables.default.dim={DIM}", config={"model": {"type": "fm"}})) == len(OLD)


def check_kinds():
    """A checkpoint or the rows make a vector feature dense, while a history reads its table."""
    named = {"features": [*IDS, CONTENT[0] | {"name": "vector"}, CONTENT[1]]}

    def decided(run):
        return "features.vector.kind" in Path(run, "decisions.json").read_text()

    old = train("a", config=WITHOUT | {"features": [*IDS, {"name": "vector", "kind": "dense", "width": DIM}]})
    hot = train("hot", *STEP_0, config=named, ranks=3)
    assert decided(hot) and distance(scores(hot), scores(old)) < 1e-6 and n_vectors(hot) == len(OLD)
    assert not decided(train("id", *STEP_0, "features.vector.kind=id", config=named))
    write("own.csv", [row | {"vector": ALL[row["item"]]} for row in TRAIN])
    own = train("own", "data.train=own.csv", config=named, says="comes from the log")
    mtps("eval", own, "-c", "own.yaml")
    run = train("b", config=named)
    kept = train("kept", *STEP_0, f"hot_start.from={run}", "data.eval=own.csv", config=named, says="has its own column")
    assert scores(kept) == scores(run)
    bundle = export(run, "bundle", "--project")
    before = scores(bundle)
    write_items(OTHER)
    assert scores(bundle, says="the bundle's vectors are used") == before


def check_bundles():
    run = train("a")
    want = scores(run)
    options = {"--with-joins": 1e-6, "--project": 1e-5, "--shared=user,taste": 1e-5, "--rows=int8": 0.05}
    for i, (option, tolerance) in enumerate(options.items()):
        assert distance(scores(export(run, f"bundle{i}", option), says="found no vector"), want) < tolerance, option
    os.remove("items.csv")
    assert distance(scores(export(run, "alone", says="keeps the checkpoint's vectors")), want) < 1e-6


def check_onnx():
    run = train("a", "model.members=2", "features.taste.pool={attention: {target: content}}")
    write_items(ALL)
    report = mtps("verify-export", run, export(run, "bundle"))
    assert "onnx" in report.lower(), report


def check_prepared():
    """Prepared keys and a graph take a vector feature's numbers. The table is looked up by the keys of other features."""
    import ctypes

    import mtps_infer
    import numpy
    import onnxruntime

    vectors = [None, ALL["i8"], [None, *ALL["i8"][1:]], [0] * DIM]
    rows = [{"user": "u3", "item": item, "seen": "i4 i5", "vector": v} for item in ("i7", "i80") for v in vectors]
    write("sent.csv", [row | {"vector": row["vector"] and json.dumps(row["vector"])} for row in rows])
    own = [IDS[0], CONTENT[0] | {"name": "vector"}, CONTENT[1], {"name": "seen", "split": " "}]
    for name, features, sets in [
        ("a", [*own, IDS[1]], ["model.members=2", "tables.content.dtype=bf16"]),
        ("b", [*own, IDS[1]], ["tables.content.center=false"]),
        ("no_id", own, []),
    ]:
        run = train(name, *sets, config={"features": features})
        want = scores(run, "sent.csv")
        export(run, name), export(run, f"{name}_onnx", "--to=onnx", "--version=1")
        model, graph = mtps_infer.Model(name), onnxruntime.InferenceSession(f"{name}_onnx/1/model.onnx")
        inputs = {k: v for k, v in model.onnx_inputs(rows).items() if not k.startswith(("taste", "click"))}
        assert distance(graph.run(None, inputs)[0], want) < 1e-5, name
        if name != "no_id":
            inputs["vector"][0] = math.nan
            assert distance(graph.run(None, inputs)[0], want) < 1e-5, name
        inputs["seen.offsets"] = inputs["seen.offsets"].astype("u4")
        at = {key: array.ctypes.data for key, array in inputs.items()}
        # The members of struct mtps_column: keys, offsets and numbers.
        columns = [[at["user"], 0, 0], [0, 0, at["vector"]], [0, 0, 0], [at["seen"], at["seen.offsets"], 0], [at.get("item", 0), 0, 0]]
        columns, got = numpy.array(columns, numpy.uintp), numpy.zeros(len(rows), "f4")
        score_keys = ctypes.CFUNCTYPE(ctypes.c_int, *[ctypes.c_void_p] * 6)(("mtps_score_keys", model._lib))
        assert score_keys(model._scorer(False, None).pointer, columns.ctypes.data, None, len(rows), got.ctypes.data, None) == 0
        assert distance(got, want) < 1e-6, name
    export(train("by_id"), "by_id")
    model = mtps_infer.Model("by_id")
    assert "vector" not in model.onnx_inputs(rows[:1])
    try:
        model.onnx_inputs(rows)
    except mtps_infer.Error as error:
        assert "feature content looks it up by id" in str(error), error
    else:
        raise AssertionError("the rows' vectors were dropped in silence")


def check_new_items():
    """A run, an export and a delta take up the vectors that came after training."""
    run = train("a")
    before = scores(export(run, "deltas"))
    vectors = ALL | {"i7": ALL["i8"], "i9": None}
    write_items(vectors)
    del vectors["i9"]
    want = reference("dense", vectors)
    assert distance(before, want) > 0.1
    for model in run, export(run, "whole"), export(run, "deltas", "--delta-from=deltas", "--version=1000"):
        assert distance(scores(model), want) < 1e-3, model


def train_feed():
    sides = {"user_side": {"of": ["user", "taste"], "layers": [8]}, "item_side": {"of": ["content"], "layers": [8]}}
    task = {"label": "click", "retrieve": {"item": "item", "catalogue": "table", **sides}}
    return train("feed", "train.epochs=3", "data.user=user", config={"tasks": {"click": task}, "model": {}})


def check_feed():
    """Items that came after training are listed for the users who like their kind."""
    run = train_feed()
    write_items(ALL)
    write("users.csv", [{"user": f"u{u}", "seen": ""} for u in range(20)])
    lists = mtps("recommend", export(run, "bundle"), "-i", "users.csv", "--keep-seen")
    pairs = [(int(row["user"][1:]), int(row["item"][1:])) for row in csv.DictReader(lists.splitlines())]
    fits = [user % 2 == item % 2 for user, item in pairs if item >= 70]
    assert len(fits) >= 20 and sum(fits) > 0.95 * len(fits), fits


def check_requests():
    """A vector in a request counts like one in the side table, and only for its own row."""
    import mtps_infer

    run, feed = train("a"), train_feed()
    export(run, "plain"), export(run, "shared", "--project", "--shared=user,content"), export(feed, "feed")
    write_items(OLD | {"i7": ALL["i8"], "i80": ALL["i80"]})
    export(run, "later")
    user, later = {"user": "u3", "seen": ["i4", "i5"]}, mtps_infer.Model("later")
    sent = [{"item": "i7", "vector": ALL["i8"]}, {"item": "i7"}, {"item": "i80", "vector": ALL["i80"]}, {"item": "i80"}]
    for model in map(mtps_infer.Model, ["plain", "shared"]):
        assert list(model.optional_inputs) == ["vector"]
        want = [(later if "vector" in c else model).score([user | {"item": c["item"]}])[0]["click"] for c in sent]
        assert abs(want[0] - want[1]) > 0.01
        for part in slice(4), slice(2), slice(1, 4, 2), slice(4):  # the cache of items must not keep a sent vector
            ranked = sorted(model.rank(user, sent[part], by="click"), key=lambda r: r["index"])
            for got in model.score([user | c for c in sent[part]]), [r["scores"] for r in ranked]:
                assert distance([s["click"] for s in got], want[part]) < 1e-5
    write("sent.csv", [{"user": "u3", "seen": "i4 i5", "vector": None} | c for c in sent])
    assert distance(scores("--bundle=plain", "sent.csv", says="content: 1 of 4 lookups"), want) < 1e-5
    scores(run, "sent.csv", says="only from its side table")
    for new in {"item": "i81", "vector": ALL["i81"]}, "i61":
        assert [int(item["id"][1:]) % 2 for item in mtps_infer.Model("feed").similar(new, 5)] == [1] * 5
    try:
        later.score([user | {"item": "i7", "vector": [1, 2]}])
    except mtps_infer.Error as error:
        assert "the vector has 2 numbers" in str(error)
    else:
        raise AssertionError("a short vector was scored")


def check_parquet():
    import numpy
    import pyarrow
    import pyarrow.parquet

    def train_on(name, vectors, dtype, size=-1, **expected):
        kind = pyarrow.list_(pyarrow.from_numpy_dtype(numpy.dtype(dtype)), size)
        column = pyarrow.array([v and numpy.array(v, dtype) for v in vectors.values()], kind)
        pyarrow.parquet.write_table(pyarrow.table({"item": list(vectors), "vector": column}), "items.parquet")
        return train(name, "data.joins=[{files: items.parquet, key: item}]", "tables.content.center=false", **expected)

    halves = {item: [round(x * 2) / 2 for x in vector] for item, vector in OLD.items()}  # short as decimals too
    write_items(halves)
    want = digest(train("text", "tables.content.center=false"))
    assert digest(train_on("f16", halves, "f2", DIM)) == want
    assert digest(train_on("f32", halves | {"i0": None, "i1": []}, "f4")) == want
    assert digest(train_on("f64", halves, "f8")) == want
    train_on("nan", halves | {"i5": [0, math.nan] * 21}, "f4", code=65, says="items.parquet:3: item 'i5': vector: element 2")


if __name__ == "__main__":
    write("train.csv", TRAIN)
    write("eval.csv", EVAL)
    write_items(OLD)
    globals()[f"check_{sys.argv[1]}"]()

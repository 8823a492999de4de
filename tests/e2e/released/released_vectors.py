"""What a script does with the draft of a log whose side table has vectors: released_vectors.py CASE...

Release 0.7.0 drafted a dense feature for them, and its program passes these cases too, except `large_table`."""

import csv
import json
import math
import os
import random
import re
import subprocess
import sys
from pathlib import Path

DIM = 66  # the draft shortens a vector of over 64 numbers
DICE = random.Random(1)
VECTORS = {f"v{v}": [DICE.randrange(1, 64, 2) / 64 + (v % 2) * (k < 20) for k in range(DIM)] for v in range(400)}
SMALL = ["cluster.threads=1", "train.epochs=2"]
ROW = {"user_id": "u1", "video_id": "v1", "genre": "g1"}
SENT = [ROW | {"emb": v} for v in (VECTORS["v1"], VECTORS["v2"], [None, *VECTORS["v2"][1:]])]
SENT += [ROW | {"video_id": "new", "emb": v} for v in (VECTORS["v1"], VECTORS["v2"], None)]


def write(path, rows):
    with open(path, "w", newline="") as file:
        writer = csv.DictWriter(file, list(rows[0]))
        writer.writeheader()
        writer.writerows({k: json.dumps(v) if isinstance(v, list) else v for k, v in row.items()} for row in rows)


def mtps(*args, text=None, code=0):
    r = subprocess.run([os.environ["MTPS"], *args], input=text, capture_output=True, text=True, check=False)
    assert r.returncode == code, (args, r.returncode, r.stderr)
    return r.stdout


def train(name, *sets):
    mtps("train", "draft.yaml", f"--run-dir={name}", *(f"--set={s}" for s in [*SMALL, *sets]))
    return name


def scores(model, file, **options):
    return [float(r["click"] or "nan") for r in csv.DictReader(mtps("predict", model, "-i", file, **options).splitlines())]


def auc(model, file="new.csv"):
    return json.loads(mtps("eval", model, f"--set=data.eval.files=[{file}]", "--set=data.eval.where=null", "--json"))["eval"]["click"]["auc"]


def assert_close(got, want):
    assert all(abs(x - y) < 1e-5 for x, y in zip(got, want, strict=True)), (got, want)


def shown(videos):
    return [{"user_id": f"u{DICE.randrange(40)}", "video_id": f"v{v}", "click": int(DICE.random() < 0.1 + 0.8 * (v % 2))} for v in videos]


def draft():
    write("videos.csv", [{"video_id": v, "genre": f"g{int(v[1:]) % 3}", "emb": x} for v, x in VECTORS.items()])
    write("log.csv", shown(DICE.choices(range(200), k=2000)))
    write("new.csv", shown(range(200, 400)))
    write("sent.csv", SENT)
    mtps("init", "--data=log.csv", "--label=click", "--join=videos.csv:video_id", "--quick", "-o", "draft.yaml")
    mtps("export", train("run"), "-o", "bundle")


def check_files():
    """Rows bring their own vectors, which may differ for one id and may have gaps."""
    write("plain.csv", [ROW])
    got = scores("run", "sent.csv")
    assert got[0] > 0.5 > got[1] and got[3] > got[5] > got[4] and 0 < abs(got[1] - got[2]) < 0.1, got
    assert_close(scores("bundle", "sent.csv"), got)
    assert_close(scores("run", "-", text=Path("sent.csv").read_text()), got)
    write("short.csv", [ROW | {"emb": [0.5, 0.5]}, *SENT])
    write("swapped.csv", [row | {"emb": VECTORS[f"v{1 - row['click']}"]} for row in shown(range(200, 400))])
    for model in "run", "bundle":
        assert_close(scores(model, "plain.csv"), got[:1])
        bad, *good = scores(model, "short.csv")
        assert math.isnan(bad)
        assert_close(good, got)
        assert auc(model, "swapped.csv") < 0.1


def check_settings():
    """Only the vectors tell the new videos apart."""
    for i, key in enumerate(["model.type=lr", "model.type=fm", "model.type=deepfm", "features.emb.transform=[standardize]"]):
        assert auc(train(f"run{i}", key)) > 0.8, key
    assert auc(train("without", "features.emb=null")) < 0.65
    assert auc(train("crossed", "model.cross.layers=1")) > 0.8
    assert scores("crossed", "sent.csv") != scores("run", "sent.csv")
    two_tasks = mtps("init", "--data=log.csv", "--label=click", "--label=skip=click == 0", "--join=videos.csv:video_id", "--quick")
    assert "type: mmoe" in two_tasks and "blocks:" not in two_tasks  # no expert would read them
    write("joined.csv", [ROW | row | {"emb": VECTORS[row["video_id"]]} for row in shown(range(400))])
    train("joined", "data.joins=[]", "data.train.files=[joined.csv]", "data.eval.files=[joined.csv]")
    assert mtps("importance", train("held", "data.eval=null", "data.train.where=null", "data.holdout=hash(user_id) % 4 == 0")).splitlines()[2].split()[0] == "emb"


def check_hot_start():
    """A new draft goes on from the run of a draft with a dense feature, also after a stop and on the next day."""
    dense = f"{{name: emb, kind: dense, width: {DIM}, default: mean, transform: [standardize, {{clip: [-3, 3]}}]}}"
    text = Path("draft.yaml").read_text().replace("{name: emb, column: video_id}", dense)
    Path("old.yaml").write_text(re.sub(r"  emb: {vectors.*\n|  blocks:\n(    .*\n)+|, of: all_features", "", text))
    mtps("train", "old.yaml", "--run-dir=old", *(f"--set={s}" for s in SMALL))

    def assert_continues(name, source, *sets):
        train(name, f"hot_start={{from: {source}, mode: all}}", "train.max_steps=0", *sets)
        assert_close(scores(name, "new.csv"), scores(source, "new.csv"))

    assert_continues("hot", "old")
    assert_continues("hot_dense", "old", "features.emb.default=mean")
    write("day.csv", shown(DICE.choices(range(200), k=1000)))
    day = ["hot_start={from: hot, mode: all}", "data.train.files=[day.csv]"]
    mtps("train", "draft.yaml", "--run-dir=resumed", "--until=2", *(f"--set={s}" for s in [*SMALL, *day]), code=75)
    assert scores(train("resumed", *day), "new.csv") == scores(train("day", *day), "new.csv")
    assert_continues("next", "resumed")
    mtps("eval", "next", "-c", "draft.yaml")


def check_side_file():
    """A bundle without the joins reads the side table as it is now."""
    mtps("export", "run", "-o", "whole", "--with-joins")
    write("asked.csv", [ROW, ROW | {"video_id": "new"}])
    sent, whole, table = scores("run", "sent.csv"), scores("whole", "asked.csv"), Path("videos.csv").read_text()
    write("videos.csv", [{"video_id": v, "genre": "g1", "emb": VECTORS[of]} for v, of in (("v1", "v2"), ("new", "v1"))])
    assert_close(scores("bundle", "asked.csv"), [sent[1], sent[3]])
    assert scores("whole", "asked.csv") == whole
    Path("videos.csv").write_text(table)


def check_large_table():
    """A side table that fits data.join_memory in training also fits when a bundle scores rows."""
    table, want = Path("videos.csv").read_text(), scores(train("tight", "data.join_memory=200KiB"), "new.csv")
    assert len(table) > 200 * 1024
    for rows in "f32", "int8":
        mtps("export", "tight", "-o", rows, f"--rows={rows}")
    assert_close(scores("f32", "new.csv"), want)
    assert auc("int8") > 0.8
    Path("videos.csv").write_text(table.replace("v200,", "was200,") + f'v200,g2,"{VECTORS["v1"]}"\n')
    assert_close(scores("f32", "new.csv"), scores("tight", "new.csv"))
    assert scores("int8", "new.csv")[0] > 0.5 > want[0]
    Path("videos.csv").write_text(table + 'short,g2,"[0.5]"\n')
    scores("f32", "new.csv", code=65)
    assert auc("bundle") > 0.8  # with room for the text, a bad vector spoils only its own rows
    Path("videos.csv").write_text(table)


def check_own_column():
    """In training too, a column of the rows hides that of the side table."""
    write("own.csv", [row | {"emb": VECTORS[f"v{1 - row['click']}"]} for row in shown(DICE.choices(range(200, 400), k=1000))])
    for part in "eval", "valid":
        run = train(f"own_{part}", f"data.{part}=null", f"data.{part}.files=[own.csv]")
        records = map(json.loads, Path(run, "metrics.jsonl").read_text().splitlines())
        assert [r["tasks"]["click"]["auc"] for r in records if r["kind"] == part][-1] < 0.3
    assert auc(train("own_train", "data.train.files=[own.csv]"), "log.csv") < 0.3


def check_library():
    import mtps_infer

    mtps("export", "run", "-o", "bare", "--without-joins")
    model = mtps_infer.Model("bare")
    assert list(model.inputs) == ["user_id", "video_id", "genre", "emb"], model.inputs
    assert_close([s["click"] for s in model.score(SENT)], scores("run", "sent.csv"))
    assert [row["emb"]["value"] for row in model.features(SENT[:3])] == [row["emb"] for row in SENT[:3]]


def check_onnx():
    import mtps_infer
    import numpy
    import onnxruntime

    mtps("export", "run", "-o", "onnx", "--to=onnx", "--version=1")
    graph = onnxruntime.InferenceSession("onnx/1/model.onnx")
    by_hand = {name: numpy.array([mtps_infer.key(row[name]) % 2**64 for row in SENT], "u8").view("i8") for name in ROW}
    by_hand["emb"] = numpy.array([row["emb"] or [None] * DIM for row in SENT], "f4")
    assert [i.name for i in graph.get_inputs()] == list(by_hand)
    for inputs in by_hand, mtps_infer.Model("bundle").onnx_inputs(SENT):
        assert_close(graph.run(None, {name: inputs[name] for name in by_hand})[0], scores("run", "sent.csv"))


if __name__ == "__main__":
    draft()
    for case in sys.argv[1:]:
        globals()[f"check_{case}"]()

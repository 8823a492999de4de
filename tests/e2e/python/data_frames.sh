#!/usr/bin/env bash
# The Python package mtps: data frames mean what files mean, results are frames, errors and
# interrupts are Python's. Skipped without pandas; pyarrow is tried when it is there.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pandas) || skip "no Python has pandas (launch/install.sh test)"
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" 2>/dev/null | contains -E '__(asan|tsan)_init'; then lib=; fi # needs a sanitizer's runtime
export MTPS_PROGRAM=$MTPS MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
small_data
"$MTPS" train -c small.yaml --set data.values=normalized --run-dir runs/file >/dev/null 2>&1

cat >values.py <<'PY'
import datetime, decimal, json, os, subprocess, uuid
import numpy as np, pandas as pd
from mtps import frames

def read(table, column, **keys):
    """The texts that the program reads from a column; a list is split into its items."""
    config = {"data": {"train": frames.write(table), "values": "as_written", "skip_empty_rows": False}, "features": [{"name": "f", "column": column, **keys}], "tasks": {"y": {"label": "1"}}, "model": {"type": "lr"}}
    with open("head.yaml", "w") as file:
        json.dump(config, file)
    done = subprocess.run([os.environ["MTPS_PROGRAM"], "data", "head", "-q", "-c", "head.yaml", "--json"], stdout=subprocess.PIPE, check=True)
    return [row["features"]["f"] for row in json.loads(done.stdout)["rows"]]

# Each value as the text that docs/reference/values.md gives it; None is missing.
cases = {
    "64 bits": (pd.array([2**63 - 1, None, -(2**63)], dtype="Int64"), [str(2**63 - 1), None, str(-(2**63))]),
    "unsigned": (np.array([2**64 - 1, 0], dtype="uint64"), [str(2**64 - 1), "0"]),
    "ids beside gaps": ([1005.0, np.nan, 9007199254740991.0], ["1005", None, "9007199254740991"]),
    "numbers": ([0.1, 1e-7, np.inf], ["0.1", "1e-07", None]),
    "levels": (pd.Categorical.from_codes([1, -1, 0], [2**62 + 1, 7]), ["7", None, str(2**62 + 1)]),
    "names": (pd.Categorical(["007", None]), ["007", None]),
    "yes and no": (pd.array([True, None, False], dtype="boolean"), ["1", None, "0"]),
    "plain yes": ([True, False], ["1", "0"]),
    "times": (pd.to_datetime(["2026-01-05 21:10:07", None, "2026-01-05 00:00:00"]), ["2026-01-05 21:10:07", None, "2026-01-05"]),
    "zones": (pd.to_datetime(["2026-01-05 21:10"]).tz_localize("Asia/Shanghai"), ["2026-01-05 21:10:00+08:00"]),
    "days": ([datetime.date(2026, 1, 5)], ["2026-01-05"]),
    "lists": ([["a, b", None], np.array([2**60 + 1]), (), None], [["a, b"], [str(2**60 + 1)], [], []]),
    "float32 lists": ([np.array([0.7, 2], "float32")], [["0.7", "2"]]),
    "float32": (np.array([0.7, np.nan], "float32"), ["0.7", None]),
    "spans": (pd.to_timedelta(["90.5s", None]), ["90.5", None]),
    "bytes": ([b"\xff", b"text"], ["\\xFF", "text"]),
    'a "name", %s\n': (['say "a, b"\n\\', "", " ü"], ['say "a, b"\n\\', None, " ü"]),
    "decimals": ([decimal.Decimal("12345678901234567890"), decimal.Decimal("1.5")], ["12345678901234567890", "1.5"]),
    "months": (pd.period_range("2026-01", periods=2, freq="M"), ["2026-01", "2026-02"]),
    "uuids": ([uuid.UUID(int=7), None], ["00000000-0000-0000-0000-000000000007", None]),
    "anything": ([np.int64(3), pd.NA, pd.NaT, None, "x", 2.0], ["3", None, None, None, "x", "2"]),
}
for name, (values, want) in cases.items():
    column = pd.Series(values, index=range(len(want), 0, -1)).to_frame(name)
    got = read(column, name, **({"split": "|"} if "lists" in name else {}))
    assert got == want, (name, got, want)
assert read(pd.DataFrame({"a": [1], 7: ["b"]}), "7") == ["b"]
dicts = pd.DataFrame({"d": [{"a": 0.5, "in": {"b": "x"}}, None, {"a": 2}], "w": [[("a", 0.5)], {"b": 2}, None]})
assert read(dicts, "d.a") == ["0.5", None, "2"] and read(dicts, "d.in.b") == ["x", None, None]
assert read(dicts, "w", split="|", weight_split=":") == [[["a", 0.5]], [["b", 2.0]], []]
structs = pd.DataFrame({"w": [[{"id": "a", "weight": 0.5}, {"id": 7, "weight": 2}], []]})
assert read(structs, "w", split="|", weight_split=":") == [[["a", 0.5], ["7", 2.0]], []]
assert read(pd.DataFrame({"c": pd.Series([0.7, 0.5], dtype="float32").astype("category")}), "c") == ["0.7", "0.5"]

def refuses(values, text):
    try:
        frames.write(pd.DataFrame({"x": pd.Series(values, dtype=object)}))
    except ValueError as e:
        assert text in str(e), e
        return
    raise AssertionError(text)

refuses([1, object()], "row 1: x: a value of type object")
refuses(["a"] * 20000 + ["\ud800"], "row 20000: x: ")
try:
    import pyarrow as pa
except ImportError:
    print("skipped: the cases that need pyarrow")
else:
    cases = {
        "i": (pa.array([2**63 - 1, None]), [str(2**63 - 1), None]),
        "b": (pa.array([None, True]), [None, "1"]),
        "d": (pa.array(["a", None]).dictionary_encode(), ["a", None]),
        "v": (pa.array(["longer than a view", "short"], pa.string_view()), ["longer than a view", "short"]),
        "l": (pa.array([[2**60 + 1, None], []]), [[str(2**60 + 1)], []]),
        "t": (pa.array([0, 1_500_000], pa.timestamp("us", "UTC")), ["1970-01-01 00:00:00+00:00", "1970-01-01 00:00:01.500000+00:00"]),
        "s.inner": (pa.array([{"inner": 1}, None]), ["1", None]),
    }
    # A slice begins inside its buffers and bitmaps.
    table = pa.table({name[0]: values.take([1, 1, 1, 0, 1, 0]) if name != "v" else pa.concat_arrays([values] * 4)[1:7] for name, (values, _) in cases.items()})
    for name, (_, want) in cases.items():
        got = read(table.to_batches()[0].slice(3, 2) if name == "i" else table.slice(3, 2), name, **({"split": "|"} if name == "l" else {}))
        assert got == want, (name, got, want)
    # polars gives categories as views. A slice has fewer rows than categories, and chunks have different ones.
    for kind in pa.string_view(), pa.binary_view():
        coded = lambda *words: pa.DictionaryArray.from_arrays(pa.array([2, None, 0], pa.uint32()), pa.array([*words, "unused"], kind))
        chunks = pa.chunked_array([coded("a", "b", "longer than a view"), coded("c", None, "d")])
        assert read(pa.table({"c": chunks.chunk(0)}), "c") == ["longer than a view", None, "a"]
        assert read(pa.table({"c": chunks}), "c") == ["longer than a view", None, "a", "d", None, "c"]
        lists = pa.chunked_array([pa.ListArray.from_arrays([0, 3], chunk) for chunk in chunks.chunks])
        assert read(pa.table({"c": lists}), "c", split="|") == [["longer than a view", "a"], ["d", "c"]]
PY
expect_exit 0 "values of frames keep their meaning" "$python" values.py
report_skips

cat >use.py <<'PY'
import html, json, os, signal, sys, threading, time
import pandas as pd
import mtps, mtps_infer
from mtps.progress import Notebook

def read(path):
    frame = pd.read_csv(path, dtype={"user": "category"})
    frame["tags"] = frame["tags"].fillna("").str.split()
    return frame.astype({"click": bool})

rows, later = read("train.csv"), read("eval.csv").set_index(pd.RangeIndex(5000, 6000))
run = mtps.train("small.yaml", rows, later, set={"data.valid": {"fraction": 0.2}, "train.epochs": 2}, progress=False)
assert repr(run) == "mtps.Run('runs/small')" and run.status["state"] == "done"
assert list(run.metrics.index) == ["click", "like", "finish"] and run.metrics.auc.click > 0.7
assert {"loss.click", "valid.like.auc", "eval.finish.logloss"} <= set(run.history.columns) and len(run.history) > 1
assert run.calibration.loc["click"].shape == (10, 2)
call = mtps.program.call
call(["calibrate", run.folder, "-o", "calibrated"])
measured = json.loads(call(["eval", "calibrated", "--json"]))
calibrated, deciles = mtps.Run("calibrated"), measured["calibrated"]["tasks"]["click"]["after"]["tenths"]
pd.testing.assert_frame_equal(calibrated.metrics, pd.DataFrame.from_dict(measured["eval"], orient="index"))
assert abs(calibrated.calibration.loc["click"].values - deciles).max() < 1e-9  # --json has fewer digits
assert calibrated.metrics.logloss.click != run.metrics.logloss.click
call(["calibrate", run.folder, "-o", "fitted", "--set", "data.eval=null"])
assert abs(mtps.Run("fitted").metrics.pcoc.click - 1) < 0.05 and mtps.Run("fitted").calibration.loc["click"].shape == (10, 2)
scores = run.predict(later.drop(columns=["click", "like", "play", "length"]))
assert scores.index.equals(later.index) and list(scores.columns) == ["click", "like", "finish"]
assert scores.reset_index(drop=True).equals(run.predict()) and scores.reset_index(drop=True).equals(run.predict("eval.csv"))
assert list(run.predict("eval.csv", keep="user").user[:2]) == list(later.user[:2])
assert "</html&gt;" in run._repr_html_() or "/html" in run._repr_html_()
bundle = run.export()
assert run.export() == bundle  # the same again
assert run.export(None, "--project") == f"bundles/small/{int(os.path.basename(bundle)) + 1}"
assert run.export(None, "--project") == f"bundles/small/{int(os.path.basename(bundle)) + 1}"
for variant, options in (calibrated, []), (run, ["--set", "ranking.scores={twice: 2 * click}"]):
    before = set(os.listdir("bundles/small"))
    first, again = (variant.export("bundles/small", *options) for _ in range(2))
    assert first == again and set(os.listdir("bundles/small")) - before == {os.path.basename(first)}
if os.environ["MTPS_INFER_LIBRARY"]:
    with mtps_infer.Model(bundle) as model:
        served = pd.DataFrame(model.score(later[model.inputs]), index=later.index)
    assert (served - scores).abs().max().max() < 1e-6

# What the model does not read may be anything; a column to keep may have any name.
odd = later.assign(**{"what, ever": range(len(later)), "thing": [object()] * len(later)})
assert run.predict(odd).equals(scores) and list(run.predict(odd, keep="what, ever")["what, ever"][:2]) == ["0", "1"]
try:
    run.predict(later.assign(item=[object()] * len(later)))
    raise AssertionError("item is read")
except mtps.Error as e:
    assert "were left out: row 0: item: a value of type object" in str(e), e

# A page with more than the usual is what is shown; elsewhere the run is still there.
with open(run.page(by="day")) as file:
    page = file.read()
here = os.getcwd()
os.chdir("/")
assert html.escape(page) in run._repr_html_() and len(run.history) and run.metrics.auc.click > 0.7
assert run.predict().equals(scores.reset_index(drop=True))
os.chdir(here)

# One epoch on the frame is the model of the file, bit for bit.
mtps.train("small.yaml", rows, run_dir="runs/frame", progress=False)

# A folder holds one training: the same goes on there, another one gets its own.
assert mtps.train("small.yaml", rows, later, set={"data.valid": {"fraction": 0.2}, "train.epochs": 2}).folder == run.folder
assert mtps.train("small.yaml", rows, later, set={"seed": 8}).folder == "runs/small-2"
shorter = mtps.train("small.yaml", rows, later, set={"data.valid": {"fraction": 0.2}, "train.epochs": 1})
assert shorter.folder == "runs/small-3" and shorter.status["step"] < run.status["step"]

# Rows that cannot be scored, and none.
odd = later.astype({"price": object})
odd.loc[odd.index[3], "price"] = "abc"
scores = run.predict(odd)
assert scores.dtypes.eq(float).all() and scores.isna().any(axis=1).sum() == 1
assert list(run.predict(later[:0]).columns) == list(scores.columns)
labelled = run.predict(odd, keep="click")
assert list(labelled.click_input) == list(odd.click.astype(int).astype(str)) and labelled.click.equals(scores.click)
one_task = mtps.train({"features": [{"name": "price", "kind": "dense"}], "tasks": {"click": {"label": "click"}}, "model": {"type": "lr"},
                       "ranking": {"scores": {"twice": "2 * click"}}}, rows, run_dir="one-task")
assert list(one_task.predict(later[:0]).columns) == ["click", "twice"]
assert list(one_task.predict(odd[:6]).click.isna()) == [False, False, False, True, False, False]

# From a frame to a model.
config = mtps.init(rows.drop(columns=["play", "length"]).assign(**{"": 1, "a, b": pd.Categorical(rows.day)}), label=["click", "like"], quick=True, progress=False)
assert "tasks:" in str(config) and "it has no name" in str(config) and '"a, b"' in str(config), config
sized = rows.assign(size=pd.Categorical(rows.day * 1.5))  # looks like a number
drafted = str(mtps.init(sized, label="click", quick=True, progress=False))
assert any("names: [" in line and "size" in line for line in drafted.splitlines()) and "size_id" not in drafted, drafted
assert mtps.train(config, set={"train.epochs": 1}, progress=False).metrics.auc.click > 0.5

study = mtps.compare("small.yaml", {"model.type": ["mmoe", "share_bottom"]}, rows, later, seeds=2, progress=False)
assert len(study.runs) == 4 and set(study.runs["model.type"]) == {"mmoe", "share_bottom"}
assert study.cells.loc["click", "auc"].n.tolist() == [2, 2]
assert abs(study.run(0).metrics.auc.click - study.runs["click.auc"][0]) < 1e-11 and "iframe" in study._repr_html_()

def fails(code, text, call, *arguments, **options):
    try:
        call(*arguments, progress=False, **options)
    except mtps.Error as e:
        assert e.code == code and text in str(e) and "\n" not in str(e), (e.code, str(e))
        return
    raise AssertionError(text)

fails(64, "did you mean", mtps.train, {"data": {"train": {"files": ["train.csv"]}}, "modle": 1})
fails(66, "nowhere.csv", mtps.train, "small.yaml", "nowhere.csv")
fails(78, "another run_dir", mtps.train, "small.yaml", rows, set={"seed": 9}, run_dir="runs/small")
os.environ["MTPS_PROGRAM"], program = "/nowhere/mtps", os.environ["MTPS_PROGRAM"]
fails(64, "MTPS_PROGRAM: /nowhere/mtps is not an executable file", mtps.train, "small.yaml")
del os.environ["MTPS_PROGRAM"]
os.environ["PATH"], path = "/nowhere", os.environ["PATH"]
fails(66, "the table has no rows", mtps.train, "small.yaml", rows[:0])
fails(66, "the table has no rows", mtps.train, "small.yaml", [rows[:0], rows[:0]])
assert mtps.config.paths([rows[:0], rows]) == mtps.config.paths(rows)
fails(64, "the mtps program was not found (add its folder to PATH", mtps.train, "small.yaml")
os.environ["MTPS_PROGRAM"], os.environ["PATH"] = program, path

# What a cell shows.
class Shown:
    def update(self, it):
        self.html = it._repr_html_()
shown = Shown()
notebook = Notebook(lambda it, display_id: shown)
notebook.add("I", "train", "step 20/80  epoch 0.25  loss.<b> 0.5", 0.25)
notebook.add("E", "data", "careful")
assert 'value="0.2500"' in shown.html and "loss.&lt;b&gt;" in shown.html and "careful" in shown.html

# The bar gets its numbers from the program's records, which are not shown.
from unittest import mock
with mock.patch("mtps.program.open_progress") as opened:
    mtps.train("small.yaml", rows, set={"train.max_steps": 4, "log.every": "1 step"}, run_dir="runs/bar")
lines = [call.args for call in opened().add.call_args_list]
assert [share for _, topic, _, share in lines if topic == "train" and share] == [0.25, 0.5, 0.75, 1], lines
assert not any('"done"' in text for _, _, text, _ in lines)

# Ctrl-C, once it trains: the work is committed.
def interrupt():
    while not os.path.exists("runs/long/metrics.jsonl") or not os.path.getsize("runs/long/metrics.jsonl"):
        time.sleep(0.05)
    os.kill(os.getpid(), signal.SIGINT)
threading.Thread(target=interrupt).start()
try:
    mtps.train("small.yaml", rows, set={"train.epochs": 1000000, "log.every": "8 steps"}, run_dir="runs/long", progress=False)
except KeyboardInterrupt:
    status = mtps.Run("runs/long").status
    assert status["state"] == "stopped" and status["code"] == 75 and os.listdir("runs/long/checkpoints"), status
else:
    raise AssertionError("not interrupted")
PY
expect_exit 0 "training, results, errors and interrupts from Python" "$python" use.py
same "a frame trains the model of its file" "$(digest runs/file)" "$(digest runs/frame)"
expect_error 64 "the data has no column 'nobody'" "ids of another table" "$MTPS" init --data train.csv --label click --ids user,nobody --quick
finish

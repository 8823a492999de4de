#!/usr/bin/env bash
# The scoring library reads each typed value as the text that docs/reference/values.md gives it.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pandas) || skip "no Python has pandas (launch/install.sh test)"
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" 2>/dev/null | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
export MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1

printf 'id,tags,emb,liked,click\na,x|y,1 2,x:2,1\nb,y,3 4,y:3,0\n' >rows.csv
cat >m.yaml <<'YAML'
version: 2
data: {train: rows.csv}
features:
  - {name: id}
  - {name: tags, split: "|"}
  - {name: emb, kind: dense, width: 2}
  - {name: liked, split: "|", weight_split: ":"}
tasks: {click: {label: click}}
model: {type: lr}
YAML
expect_exit 0 "the model trains" "$MTPS" train -c m.yaml
expect_exit 0 "and is exported" "$MTPS" export --ckpt runs/m -o bundle
expect_exit 0 "a model that reads values as written trains" "$MTPS" train -c m.yaml --set data.values=as_written --run-dir written
expect_exit 0 "and is exported" "$MTPS" export --ckpt written -o written-bundle

cat >typed.py <<'PY'
import datetime as dt
from decimal import Decimal

import mtps_infer
import numpy as np
import pandas as pd

model = mtps_infer.Model("bundle")


def check(rows, feature, *texts):
    got = model.onnx_inputs(rows)[feature].tolist()
    assert got == [mtps_infer.key(text) for text in texts], (rows, texts)


beijing = dt.timezone(dt.timedelta(hours=8))
for value, text in [
    (np.float32(0.7), "0.7"),
    (np.float16(0.1), "0.1"),
    (Decimal("4.50"), "4.5"),
    (Decimal("12345678901234567890.250"), "12345678901234567890.25"),
    (dt.timedelta(minutes=1, milliseconds=500), "60.5"),
    (pd.Timedelta(-3, "ns"), "-3e-09"),
    (np.timedelta64(2, "h"), "7200"),
    (dt.datetime(2024, 3, 1, 2, 30, tzinfo=beijing), "2024-02-29 18:30:00"),
    (pd.Timestamp("2024-03-01", tz="UTC"), "2024-03-01"),
    (pd.Timestamp("2024-03-01 10:00:00.5-05:00"), "2024-03-01 15:00:00.5"),
    (b"\x00\x01z", r"\x00\x01z"),
    (b"\xffz", r"\xFFz"),
    (b" plain ", "plain"),
    ("7e3", "7e3"),
]:
    check([{"id": value}], "id", text)
large = mtps_infer.Model("written-bundle").onnx_inputs([{"id": 2.0**60}, {"id": 1e20}])["id"].tolist()
assert large == [mtps_infer.key("1152921504606847000"), mtps_infer.key("1" + "0" * 20)]
check([{"tags": [b"\x01a", b"b"]}], "tags", r"\x01a", "b")
check([{"tags": np.array([0.1, 0.3], np.float32)}], "tags", "0.1", "0.3")
for kind in ("float32", "Float32"):
    check(pd.DataFrame({"id": pd.Series([0.7, 0.1], dtype=kind)}), "id", "0.7", "0.1")
check(pd.DataFrame({"id": pd.Series([0.7], dtype="float32").astype("category")}), "id", "0.7")
check(pd.DataFrame({"id": pd.Series([0.7, 2.0**30]).astype("category")}), "id", "0.7", "1073741824")
structs = pd.DataFrame({"liked": [[{"id": "x", "weight": 0.5}, {"id": 7, "weight": 2}]]})
check(structs, "liked", "x", "7")
assert model.onnx_inputs(structs)["liked.weights"].tolist() == [0.5, 2]
try:
    import pyarrow as pa
except ImportError:
    pa = None
if pa:
    table = pa.table({"id": pa.array([0.7], pa.float32()), "tags": pa.array([[0.1, None]], pa.list_(pa.float32()))})
    check(table, "id", "0.7")
    check(table, "tags", "0.1")

vectors = [np.array([0.1, -1], np.float32), [0.1, -1], "0.1 -1", ["0.1", -1], [None, 2], [], None]
want = np.array([[0.1, -1]] * 4 + [[np.nan, 2]] + [[np.nan] * 2] * 2, np.float32)
np.testing.assert_array_equal(model.onnx_inputs([{"emb": v} for v in vectors])["emb"], want)
for vector, why in [([1, 2, 3], "found 3 numbers, expected 2"), ([1, 1e39], "element 2 of the vector")]:
    try:
        model.score([{"emb": vector}])
        raise AssertionError(vector)
    except mtps_infer.Error as error:
        assert why in str(error), error
PY
expect_exit 0 "typed values and vectors have their documented meaning" "$python" typed.py
finish

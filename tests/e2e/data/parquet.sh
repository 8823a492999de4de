#!/usr/bin/env bash
# A Parquet file is read as the csv file of the same table: types, lists,
# row groups, parts of a folder, side tables.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pyarrow) || skip "no Python has pyarrow (launch/install.sh test)"
export MTPS_PYTHON=$python
small_data

cat >write.py <<'PY'
import csv, datetime as dt, decimal, os, uuid
import pyarrow as pa, pyarrow.parquet as pq

def table(name):
    rows = list(csv.DictReader(open(name + ".csv")))
    for i, row in enumerate(rows):
        row.update(code=("7.0", " 7", "NULL", "", "e\u0301", "é", f"c{i // 900}")[i % 7], share=f"0.{i % 10}", vector=f"[{i % 7 / 10}, {i % 3}]" if i % 50 else "")
    with open(name + ".csv", "w") as file:
        writer = csv.DictWriter(file, rows[0])
        writer.writeheader(), writer.writerows(rows)
    kinds = {
        "day": (int, pa.int16()), "code": (str, pa.string()), "user": (str, pa.string()), "item": (str, pa.dictionary(pa.int32(), pa.string())),
        "tags": (str.split, pa.list_(pa.string())), "price": (decimal.Decimal, pa.decimal128(9, 2)),
        "click": (lambda t: t == "1", pa.bool_()), "like": (int, pa.uint8()), "play": (float, pa.float64()),
        "length": (int, pa.int64()), "share": (float, pa.float32()), "vector": (eval, pa.list_(pa.float32())),
    }
    return pa.table({c: pa.array([read(r[c]) if r[c] else None for r in rows], kind) for c, (read, kind) in kinds.items()})

train, later = table("train"), table("eval")
pq.write_table(train, "train.parquet", row_group_size=700)
pq.write_table(later, "eval.parquet")

# Large enough for several ranges. The column that makes it so is destroyed: it must not be decoded.
wide = train.append_column("unused", pa.array([b"x" * 3000] * len(train)))
pq.write_table(wide, "wide.parquet", row_group_size=500, compression="none", use_dictionary=False, write_statistics=False)
meta = pq.read_metadata("wide.parquet")
with open("wide.parquet", "r+b") as file:
    for g in range(meta.num_row_groups):
        file.seek(meta.row_group(g).column(meta.num_columns - 1).data_page_offset)
        file.write(b"\xff" * 100)

def part(path, rows):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    pq.write_table(rows, path)

part("log/dt=1/part-0.parquet", train.slice(0, 0).drop(["user"]))
part("log/dt=1/part-1.parquet", train.slice(0, 2000).drop(["user"]))
part("log/dt=2/part-0.parquet", train.slice(2000).select(train.column_names[::-1]))
open("log/dt=1/a-empty.parquet", "w").close()
for k in range(10, 80):
    part(f"many/{k}.parquet", train.slice(k, 1).drop([] if k == 21 else ["user"]))
for name, absent in {"one": ["like"], "both": ["click", "like"], "feature": ["like", "user"]}.items():
    part(f"lacks-{name}/1.parquet", later)
    part(f"lacks-{name}/2.parquet", train.slice(0, 200).drop(absent))
pq.write_table(pa.table({"item": [f"i{k}" for k in range(83)], "class": [k % 3 for k in range(83)]}), "items.parquet")
pq.write_table(pa.table({"y": [1, 7, 1], "lists": [[[1], [2]], [], []]}), "bad.parquet")

def one(value, kind=None):
    return pa.array([value, None], kind)

weights = pa.map_(pa.string(), pa.float32())
pq.write_table(pa.table({
    "y": [1, 0], "id": one(2**53 + 1), "big": one(2**64 - 1, pa.uint64()), "t": one('a "b", c'), "v": one(1), "V": one(2),
    "amount": one(decimal.Decimal("-0.50"), pa.decimal128(9, 2)), "long": one(decimal.Decimal(10**37 + 1), pa.decimal128(38, 0)),
    "flag": one(True), "single": one(0.7, pa.float32()), "whole": one(1005.0), "tiny": one(1.5e-7), "nan": one(float("nan")),
    "seen": one(dt.datetime(1969, 12, 31, 21, 10, 7, 250000)), "utc": one(3600, pa.timestamp("s", "Asia/Shanghai")),
    "day": one(dt.date(2026, 1, 5)), "clock": one(dt.time(9, 5)), "span": one(90500, pa.duration("ms")),
    "bytes": one(b"\0\0\1z", pa.binary(4)), "latin": one(b"caf\xe9"), "text": one("é".encode()),
    "uuid": pa.ExtensionArray.from_storage(pa.uuid(), one(uuid.UUID(int=7).bytes, pa.binary(16))),
    "accent": one("e\u0301"), "inner": one({"x": "in", "deep": {"y": 7}}), "named": one([("k", 0.1)], weights),
    "list": one(["R&B, Soul", None, " a"]), "weights": one([("a", 0.5), ("b", 2)], weights),
    "pairs": one([{"id": 7, "weight": 0.25}]), "fixed": pa.array([[1, 2], [3, 4]], pa.list_(pa.int8(), 2)),
}), "types.parquet")
far = pa.table({"y": [1], "seen": pa.array([dt.datetime(9999, 12, 31)], pa.timestamp("us"))})
pq.write_table(far, "int96.parquet", use_deprecated_int96_timestamps=True, store_schema=False)
PY
expect_exit 0 "pyarrow writes the files" "$python" write.py

cat >typed.yaml <<'YAML'
version: 2
data: {train: train.csv, eval: eval.csv, group: user}
features:
  - {names: [user, item, day, code]}
  - {name: both, cross: [item, code]}
  - {name: tags, split: " "}
  - {name: high, expr: "share >= 0.7"}
  - {names: [price, play], kind: dense}
  - {name: vector, kind: dense, width: 2}
tasks: {click: {label: click}, like: {label: like}, finish: {label: "play >= length", present: "length > 0"}}
model: {type: share_bottom, bottom: {layers: [8]}, towers: {layers: []}}
train: {batch_size: 128, epochs: 1}
YAML
cat >types.yaml <<'YAML'
version: 1 # keeps the decoder's texts
data: {values: normalized, train: types.parquet}
features:
  - {names: [id, big, t, v, V, amount, long, flag, single, whole, tiny, nan, seen, utc, day, clock, span, bytes, latin,
             text, uuid, accent, inner.x, inner.deep.y, named.k]}
  - {names: [list, fixed], split: ","}
  - {names: [weights, pairs], split: ",", weight_split: ":"}
tasks: {y: {label: y}}
model: {type: lr}
YAML
cat >types.txt <<'TEXT'
types.parquet:1
  y = 1.0
  id = "9007199254740993"
  big = "18446744073709551615"
  t = "a \"b\", c"
  v = "1"
  V = "2"
  amount = "-0.50"
  long = "10000000000000000000000000000000000001"
  flag = "1"
  single = "0.7"
  whole = "1005"
  tiny = "1.5e-07"
  nan = null
  seen = "1969-12-31 21:10:07.25"
  utc = "1970-01-01 01:00:00+00"
  day = "2026-01-05"
  clock = "09:05:00"
  span = "90.5"
  bytes = "\\x00\\x00\\x01z"
  latin = "caf\\xE9"
  text = "é"
  uuid = "00000000-0000-0000-0000-000000000007"
  accent = "é"
  inner.x = "in"
  inner.deep.y = "7"
  named.k = "0.1"
  list = ["R&B, Soul","a"]
  fixed = ["1","2"]
  weights = [["a",0.5],["b",2.0]]
  pairs = [["7",0.25]]
TEXT
only() { printf -- '--set=features=[{names: [%s]%s}]' "$1" "${2:-}"; }

expect_exit 0 "csv trains" "$MTPS" train -c typed.yaml --run-dir runs/csv
expect_exit 0 "  and scores" "$MTPS" predict runs/csv --data train.csv -o csv.csv

head -c 3000 train.parquet >broken.parquet
expect_exit 0 "mtps trains from Parquet" "$MTPS" train -c typed.yaml --run-dir runs/parquet \
    --set data.train=train.parquet --set data.eval=eval.parquet
same "  the same model" "$(digest runs/csv)" "$(digest runs/parquet)"
expect_exit 0 "  and scores ranges of row groups, without the unused column" \
    "$MTPS" predict runs/csv --data wide.parquet -o parquet.csv
check "  alike" cmp csv.csv parquet.csv
expect_exit 0 "  reads all types" "$MTPS" data head -c types.yaml
same_bytes "  exactly" types.txt <(sed '/^types.parquet:2/,$d' "$out")
same "  and their nulls" '  y = 0.0,  fixed = ["3","4"],' "$(sed '1,/^types.parquet:2/d' "$out" | grep -v 'null$\|\[\]$' | tr '\n' ,)"
expect_exit 0 "  reads INT96 times" "$MTPS" data head -c types.yaml --set data.train=int96.parquet "$(only seen)"
check "  beyond the year 2262" grep -q '"9999-12-31 00:00:00"' "$out"
expect_error 66 "broken.parquet: cannot read the Parquet file: " "  and names a damaged file" \
    "$MTPS" data prepare -c types.yaml --set data.train=broken.parquet

mkdir no-pyarrow
echo "raise ModuleNotFoundError(name='pyarrow')" >no-pyarrow/pyarrow.py
real_python=$("$python" -c 'import sys; print(sys.executable)')
expect_error 66 "types.parquet: Parquet files need pyarrow, but .* does not have it" "without a library, the error says what to install" \
    env PATH=/nowhere MTPS_PYTHON="$real_python" PYTHONPATH="$work/no-pyarrow" "$MTPS" data head -c types.yaml
expect_error 66 "but python3 cannot be started" "  and without Python" env PATH=/nowhere MTPS_PYTHON= "$MTPS" data head -c types.yaml

expect_exit 0 "as_written" "$MTPS" data head -c types.yaml --set data.values=as_written "$(only 'flag, whole')"
same "  keeps the spelling of booleans and floats" '  flag = "true",  whole = "1005.0",' "$(sed -n 3,4p "$out" | tr '\n' ,)"
expect_error 65 "bad.parquet:1: lists: expected a list of single values" "a list of lists is a bad row" \
    "$MTPS" data prepare -c types.yaml --set data.train=bad.parquet --set data.bad_rows.max=0 "$(only lists ', split: ","')"
expect_error 65 "bad.parquet:2: .*outside \[0, 1\].*'7'" "a bad number is shown with its row" \
    "$MTPS" data prepare -c types.yaml --set data.train=bad.parquet --set data.bad_rows.max=0 --set 'features=[{name: one, expr: "1"}]'
expect_error 65 "train.csv: is not a Parquet file, but eval.parquet is:" "a source has files of one kind" \
    "$MTPS" data prepare -c typed.yaml --set 'data.train=[eval.parquet, train.csv]'

expect_exit 0 "a folder with empty parts, partitions and a later column" \
    "$MTPS" data head -n 4000 -c typed.yaml --set data.train=log "$(only 'dt, user')"
same "  has the column where the files have it" "2000 2000" "$(grep -c 'user = null' "$out") $(grep -c 'dt = "2"' "$out")"
check "  and says where it is absent" grep -q "dt=1/part-1.parquet has no column 'user'" "$err"
expect_error 64 'names come from some of the 70 files' "a column that only one of many files has" \
    "$MTPS" data head -c typed.yaml --set data.train=many "$(only user)"
expect_exit 0 "  is found if data.columns lists it" \
    "$MTPS" data head -n 100 -c typed.yaml --set data.train=many --set 'data.columns=[user]' "$(only user)"
same "  with its one value" "70 69" "$(grep -c 'user = ' "$out") $(grep -c 'user = null' "$out")"
expect_error 64 'column "absent" is not in the data' "  unless no file has it" \
    "$MTPS" data head -c typed.yaml --set data.train=many --set 'data.columns=[absent]' "$(only absent)"
rm many/7*
expect_exit 0 "  and among fewer files" "$MTPS" data head -c typed.yaml --set data.train=many "$(only user)"
expect_exit 0 "init drafts from the partitions" "$MTPS" init --quick --data log --join items.parquet:item --label click -o drafted.yaml
check "  with the later column and its side table" grep -qzE 'names:.*user.*class' drafted.yaml
expect_exit 0 "  what trains" "$MTPS" train -c drafted.yaml --run-dir runs/drafted --set train.epochs=1
expect_exit 0 "a bundle" "$MTPS" export runs/csv -o bundle
expect_exit 0 "  scores Parquet" "$MTPS" predict --bundle bundle --data train.parquet -o bundle.csv
check "  alike" cmp csv.csv bundle.csv

cat >labels.yaml <<'YAML'
data: {train: train.parquet}
features: [{names: [user, item]}]
tasks: {click: {label: click}, like: {label: like}}
model: {type: share_bottom, bottom: {layers: [4]}, towers: {layers: [4]}}
YAML
expect_exit 0 "a model with two labels" "$MTPS" train labels.yaml --run-dir runs/labels
for pair in one:none both:like feature:user; do
    expect_exit 0 "a hot start on lacks-${pair%:*}" "$MTPS" train labels.yaml --run-dir "runs/${pair%:*}" \
        --set 'hot_start={from: runs/labels, mode: all, relearn: true}' --set "data.train=lacks-${pair%:*}"
    named=$(sed -n "s/.*2.parquet has no column '\([a-z]*\)'.*/\1/p" "$err")
    same "  warns unless only some labels are absent" "${pair#*:}" "${named:-none}"
done
finish

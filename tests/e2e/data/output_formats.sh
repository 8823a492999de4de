#!/usr/bin/env bash
# predict, recommend and ckpt dump write the format that the output's name says, with the same values in each.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pyarrow) || skip "no Python has pyarrow (launch/install.sh test)"
export MTPS_PYTHON=$python

awk 'BEGIN { print "user,item,price,click"
    for (n = 0; n < 5000; n++) printf "ü%d,i%d,%d,%d\n", n % 97, n * n % 103, n % 7, n % 3 == 0 }' >log.csv
printf '%s\n' user,item,price '=A1,i1,1' 'ü2,i2,dear' '"a,b",i3,3' | cat - <(tail -n +2 log.csv | cut -d, -f1-3) >new.csv
cat >job.yaml <<'YAML'
data: {train: log.csv}
features: [user, item, {name: price, kind: dense}]
tasks: {click: click}
model: dnn
YAML
cat >feed.yaml <<'YAML'
data: {train: log.csv, user: user}
features: [user, item]
tasks: {next: {retrieve: {item: item}}}
YAML
expect_exit 0 "a ranking model" "$MTPS" train job.yaml --run-dir run --set cluster.threads=1 --set train.epochs=1
expect_exit 0 "a retrieval model" "$MTPS" train feed.yaml --run-dir feed --set cluster.threads=1 --set train.epochs=1

cat >compare.py <<'PY'
import bz2, csv, gzip, io, json, lzma, struct, sys
import pyarrow as pa, pyarrow.parquet as pq

def rows(name):
    if name.endswith(".parquet"):
        return pq.read_table(name).to_pylist()
    opener = {"gz": gzip.open, "xz": lzma.open, "bz2": bz2.open}.get(name.split(".")[-1], pa.input_stream)
    lines = io.StringIO(opener(name).read().decode())
    if ".jsonl" in name:
        return list(map(json.loads, lines))
    return list(csv.DictReader(lines, delimiter="\t" if ".tsv" in name else ","))

def cells(row):
    for value in row.values():
        yield from value if isinstance(value, list) else [value]

def is_same(value, text):
    if isinstance(value, float):
        return struct.pack("f", value) == struct.pack("f", float(text))
    return text == ("" if value is None else str(value))

stem, types, *endings = sys.argv[1:]
schema = pq.read_schema(stem + ".parquet")
assert " ".join(f"{f.name}:{getattr(f.type, 'value_type', f.type)}" for f in schema) == types, schema
want = rows(stem + ".csv")
assert len(want) > 40
for ending in endings:
    for a, b in zip(rows(f"{stem}.{ending}"), want, strict=True):
        assert all(is_same(*pair) for pair in zip(cells(a), b.values(), strict=True)), (ending, a, b)
PY

in_formats() { # STEM TYPES ENDINGS COMMAND...
    local stem=$1 types=$2 endings ending
    read -ra endings <<<"$3"
    shift 3
    for ending in csv "${endings[@]}"; do
        expect_exit 0 "$1 writes $stem.$ending" "$MTPS" "$@" --no-escape-formulas -o "$stem.$ending"
    done
    expect_exit 0 "all of them have the values of $stem.csv" "$python" compare.py "$stem" "$types" "${endings[@]}"
}
in_formats scores "user:string click:float" "parquet tsv jsonl.gz csv.zst tsv.xz csv.bz2 csv.lz4" predict run new.csv --keep user
in_formats keys "key:uint64 count:int64 last_step:int64 vector:float" "parquet jsonl" ckpt dump run --table item
in_formats ids "id:string count:int64 last_step:int64 vector:float" "parquet tsv.gz" ckpt dump run --table user --with-ids
head -20 log.csv >users.csv
in_formats lists "user:string item:string rank:int64 next:float" "parquet jsonl.zst" recommend feed users.csv --top-k 3 --keep-seen

expect_exit 0 "two workers write Parquet" ranks 3 "$MTPS" predict run new.csv --keep user -o ranks.parquet --set cluster.threads=1
same_bytes "with the bytes of one process" ranks.parquet scores.parquet

expect_error 64 "scores.xlsx: mtps cannot write .xlsx files" "another format is refused" "$MTPS" predict run new.csv -o scores.xlsx
check "and nothing is written" test ! -e scores.xlsx
expect_error 64 "log.parquet: .* writes a folder" "so is a format for a folder of CSV files" "$MTPS" data synth tasks -o log.parquet
expect_error 66 "scores.parquet: Parquet files need pyarrow" "Parquet needs its library" \
    env MTPS_PYTHON=/bin/false "$MTPS" predict run new.csv -o scores.parquet
same_bytes "and the earlier file stays" ranks.parquet scores.parquet
ln -s /dev/full full.parquet
expect_error 74 "full.parquet: cannot write it: .*No space" "a full disk is reported" "$MTPS" predict run new.csv -o full.parquet
finish

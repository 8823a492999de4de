#!/usr/bin/env bash
# A Parquet file is read as the csv file of the same table: types, lists, missing values, side
# tables. The program duckdb writes the files; every program that can read them is tried.
. "${TOP:?}/tests/e2e/lib.sh"
command -v duckdb >/dev/null || skip "the program duckdb is not there (launch/install.sh test)"
small_data

query() { duckdb -init /dev/null -c "$1" >/dev/null; }
for set in train eval; do
    query "COPY (SELECT * REPLACE (string_split(tags, ' ') AS tags, price::DECIMAL(9, 2) AS price)
           FROM read_csv('$set.csv')) TO '$set.parquet'"
done
parquet=(--set data.train=train.parquet --set data.eval=eval.parquet)

expect_exit 0 "csv trains" "$MTPS" train -c small.yaml
expect_exit 0 "  and scores" "$MTPS" predict runs/small --data eval.csv -o csv.csv

# reads NAME PROGRAM...: with nothing in the cache, by this program.
reads() {
    local name=$1
    shift
    expect_exit 0 "$name trains from Parquet" env "$@" "$MTPS" train -c small.yaml --run-dir "runs/$name" "${parquet[@]}" \
        --set "data.cache=cache-$name"
    same "  the same model" "$(digest runs/small)" "$(digest "runs/$name")"
    expect_exit 0 "  and scores Parquet" env "$@" "$MTPS" predict runs/small --data eval.parquet -o "$name.csv" \
        --set "data.cache=cache-$name"
    check "  alike" cmp csv.csv "$name.csv"
    expect_exit 0 "  with all types" env "$@" "$MTPS" data head -c types.yaml --set "data.cache=cache-$name"
    check "  exactly" diff types.txt "$out"
}

query "COPY (SELECT * FROM (VALUES
    (9007199254740993, 18446744073709551615::UBIGINT, 'a \"b\", c', 12.50::DECIMAL(38, 2), true,
     TIMESTAMP '2026-01-05 21:10:07.25', DATE '2026-01-05', [1, 2], {'x': 'in', 'y': 7}, 'k'::ENUM ('k', 'l'), 1),
    (-1, 0, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 0))
    t(id, big, words, amount, flag, seen, day, list, inner_, kind, y)) TO 'types.parquet'"
head -c 3000 train.parquet >broken.parquet
cat >types.yaml <<'EOF'
data: {values: normalized, train: types.parquet}
features:
  - {names: [id, big, words, amount, flag, seen, day, inner_.x, inner_.y, kind]}
  - {name: list, split: ","}
tasks: {y: {label: y}}
model: {type: lr}
EOF
cat >types.txt <<'EOF'
types.parquet:1
  y = 1.0
  id = "9007199254740993"
  big = "18446744073709551615"
  words = "a \"b\", c"
  amount = "12.50"
  flag = "1"
  seen = "2026-01-05 21:10:07.25"
  day = "2026-01-05"
  inner_.x = "in"
  inner_.y = "7"
  kind = "k"
  list = ["1","2"]
types.parquet:2
  y = 0.0
  id = "-1"
  big = "0"
  words = null
  amount = null
  flag = null
  seen = null
  day = null
  inner_.x = null
  inner_.y = null
  kind = null
  list = []
EOF
reads duckdb MTPS_PYTHON=/bin/false

# launch/install.sh puts a recent pyarrow into the Python environment of duckdb.
beside_duckdb=$(sed -n '1s/^#!//p;q' "$(command -v duckdb)" | tr -d '\0')
if python=$(MTPS_PYTHON=${MTPS_PYTHON:-$beside_duckdb} python_with pyarrow); then
    reads pyarrow MTPS_PYTHON="$python"
else
    skip_cases "the cases that need pyarrow"
fi

expect_error 66 "broken.parquet: the command .* failed .*" "a damaged file is an error with the reader's words" \
    "$MTPS" data prepare -c types.yaml --set data.train=broken.parquet
expect_error 66 "types.parquet: reading a Parquet file needs pyarrow or duckdb, and neither is installed" "no reader is one that says what to install" \
    env PATH=/nowhere "$MTPS" data prepare -c types.yaml --set data.cache=none
expect_error 65 "train.csv: is not a Parquet file, but eval.parquet is:" "a source has files of one kind" \
    "$MTPS" data prepare -c small.yaml --set 'data.train=[eval.parquet, train.csv]'
expect_exit 0 "init drafts from it" "$MTPS" init --quick --data train.parquet --label click -o drafted.yaml
expect_exit 0 "  what trains" "$MTPS" train -c drafted.yaml --run-dir runs/drafted --set train.epochs=1
query "COPY (SELECT DISTINCT item, 'c' || (ascii(right(item, 1)) % 3) AS class FROM read_csv('train.csv')) TO 'items.parquet'"
expect_exit 0 "side tables are read as well" "$MTPS" init --quick --data train.csv --join items.parquet:item --label click -o joined.yaml
expect_exit 0 "  and train" "$MTPS" train -c joined.yaml --run-dir runs/joined --set train.epochs=1
finish

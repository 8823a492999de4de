#!/usr/bin/env bash
# The typed values of Parquet and JSON Lines train the model that their texts in a CSV file do.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pyarrow) || skip "no Python has pyarrow (launch/install.sh test)"
export MTPS_PYTHON=$python

"$python" - <<'PY' || exit 1
import json, random
import pyarrow as pa, pyarrow.parquet as pq

dice = random.Random(1)
rows = [{"user": dice.choice([-1, -7, 17, 2**40]), "size": dice.choice([0.7, 54.781, 3.0, -1.0, None]),
         "seen": dice.choice([[-1, 0], [-1], [5, None, 6], []]), "liked": [[dice.randrange(5), dice.choice([2, 3])]],
         "topics": [{"id": dice.choice("ab"), "weight": dice.choice([1.234, 0.5])}], "note": None,
         "code": dice.choice([10.25, 10.5, 7.25]), "span": dice.choice([-5, 5, 6]), "click": dice.randrange(2)}
        for _ in range(300)]
types = {"size": pa.float32(), "note": pa.string()}
empty = dict.fromkeys(rows[0])
gappy = [empty, *rows[:100], empty, empty, *rows[100:], empty]
for name, some in ("plain", rows), ("gappy", gappy), ("noted", [*gappy, empty | {"note": "x"}]):
    table = pa.table({c: pa.array([row[c] for row in some], types.get(c)) for c in empty})
    pq.write_table(table, name + ".parquet", row_group_size=70, write_statistics=name != "noted")
    open(name + ".jsonl", "w").writelines(json.dumps(row) + "\n" for row in some)
prices = [[round(dice.uniform(1, 99), 2) for _ in range(dice.randrange(1, 6))] for _ in rows]
pq.write_table(pa.table({"prices": prices, "click": [row["click"] for row in rows]}), "prices.parquet")
with open("plain.csv", "w") as out:
    print("user;size;seen;liked;topics;code;span;click", file=out)
    for r in rows:
        size = "" if r["size"] is None else str(r["size"]).replace(".", ",")
        topic = "{id}:{weight}".format(**r["topics"][0]).replace(".", ",")
        seen = ",".join("" if item is None else str(item) for item in r["seen"])
        print(r["user"], size, seen, "%d:%d" % tuple(r["liked"][0]), topic, r["code"], r["span"], r["click"],
              sep=";", file=out)
PY
cat >job.yaml <<'YAML'
version: 2
data: {train: plain.csv, decimal: comma, missing: ["", "-1"]}
features:
  - {name: user}
  - {name: size, kind: dense}
  - {name: size_id, column: size}
  - {name: seen, split: ","}
  - {name: liked, split: "|", weight_split: ":"}
  - {name: topics, split: "|", weight_split: ":"}
  - {name: code, split: "."}
  - {name: span, split: "-"}
tasks: {click: {label: click}}
model: {type: lr}
cluster: {threads: 1}
YAML

expect_exit 0 "the CSV file trains" "$MTPS" train -q job.yaml --run-dir csv
"$MTPS" predict -q csv plain.csv -o want.csv
for file in {plain,gappy}.{parquet,jsonl}; do
    expect_exit 0 "$file trains" "$MTPS" train -q job.yaml --set "data.train.files=[$file]" --run-dir "run-$file"
    "$MTPS" predict -q "run-$file" plain.csv -o got.csv
    same_bytes "and gives the same model" want.csv got.csv
done
for format in parquet jsonl; do
    same "predict keeps the empty rows of $format" 305 "$("$MTPS" predict -q csv "gappy.$format" | wc -l)"
    same "a value in a column that nothing reads keeps its row" 302 \
        "$("$MTPS" predict -q csv "noted.$format" --set data.skip_empty_rows=true | wc -l)"
    # A stored model has learnt such rows even with the key, so its run must find as many when it resumes.
    for skips in true false; do
        expect_exit 0 "a stored model trains with skip_empty_rows: $skips" "$MTPS" train -q job.yaml --run-dir "$format-$skips" \
            --set "data.train.files=[gappy.$format]" --set data.match_spelling=true --set "data.skip_empty_rows=$skips"
    done
    same "  and keeps the empty rows of $format" "$(digest "$format-false")" "$(digest "$format-true")"
    same "  also when it scores" 305 "$("$MTPS" predict -q "$format-true" "gappy.$format" | wc -l)"
done

# Without data.typed_values, the escaped letters of a JSON list are not composed, as stored models expect.
printf '{"tags": ["%s"], "click": %d}\n' '\u00e9' 1 a 0 >tags.jsonl
printf '{"tags": ["%s"]}\n' 'e\u0301' '\u00e9' >asked.jsonl
echo '{version: 2, data: {train: tags.jsonl}, features: [{name: tags, split: "|"}], tasks: [click], model: lr}' >tags.yaml
for typed_and_scores in true:1 false:2; do
    typed=${typed_and_scores%:*}
    expect_exit 0 "tags train" "$MTPS" train -q tags.yaml --set "data.typed_values=$typed" --run-dir "tags-$typed"
    same "the two forms of a letter, with typed_values: $typed" "${typed_and_scores#*:}" \
        "$("$MTPS" predict -q "tags-$typed" asked.jsonl | tail -n +2 | sort -u | wc -l)"
done

echo '{data: {train: prices.parquet}, features: [prices], tasks: [click], model: lr}' >short.yaml
expect_exit 0 "lists of floats are drafted" "$MTPS" init --quick --data prices.parquet --label click -o draft.yaml
for job in short draft; do
    same "the $job file puts them into buckets" 1 "$("$MTPS" config show "$job.yaml" 2>/dev/null | grep -c 'bucketize: 32')"
done
finish

#!/usr/bin/env bash
# Lists whose items have weights: one meaning in training, evaluation, files, bundles, the library,
# the server and ONNX, in every layout.
. "${TOP:?}/tests/e2e/lib.sh"

# rows of lib.sh; tags are id:weight in quarters, `more` the same ids without weights
weigh() {
    awk -F, -v OFS=, 'NR == 1 { print $0, "more"; next } {
        n = split($4, t, " "); plain = $4; $4 = ""
        for (k = 1; k <= n; k++) $4 = $4 (k > 1 ? " " : "") t[k] ((NR + k) % 5 ? ":" ((NR * 3 + k) % 9 - 1) / 4 : "")
        print $0, plain
    }'
}
rows 1 4000 | weigh >train.csv
rows 4001 5000 | weigh >eval.csv
config small | sed '/- {name: tags/d; s/^features:$/&\
  - {name: tags, split: " ", weight_split: ":", pool: mean}\
  - {name: tags_sum, column: tags, split: " ", weight_split: ":", table: tags}\
  - {name: tags_root, column: tags, split: " ", weight_split: ":", pool: sqrtn, table: tags}\
  - {name: more, split: " "}/' >small.yaml

# ---- one meaning
expect_exit 0 "a model with weighted lists" "$MTPS" train -c small.yaml -q --json
trained=$(sed 's/.*"eval"://; s/"wall_s".*//' "$out")
want=$(digest runs/small)
expect_exit 0 "evaluated again" "$MTPS" eval --ckpt runs/small --json
same "has the metrics of the training" "$(grep -oE '"logloss": ?[0-9.e-]+' <<<"$trained" | xargs)" \
    "$(grep -oE '"logloss": ?[0-9.e-]+' "$out" | xargs)"
expect_exit 0 "two servers and two workers" ranks 4 "$MTPS" train -c small.yaml -q --servers 2 --run-dir runs/ranks
same "train the same bits" "$want" "$(digest runs/ranks)"
expect_exit 0 "a bundle" "$MTPS" export --ckpt runs/small -o bundles --version 7
"$MTPS" predict --ckpt runs/small -o want.csv >/dev/null 2>&1
"$MTPS" predict --bundle bundles -o got.csv >/dev/null 2>&1
check "scores as the checkpoint" cmp want.csv got.csv
expect_exit 0 "rounded rows" "$MTPS" export --ckpt runs/small -o half --rows f16
expect_exit 0 "score nearly as the checkpoint" "$MTPS" verify-export --ckpt runs/small --bundle half --tolerance 0.001
expect_exit 0 "projected rows" "$MTPS" export --ckpt runs/small -o projected --project
expect_exit 0 "score as the checkpoint, too" "$MTPS" verify-export --ckpt runs/small --bundle projected
expect_exit 0 "the library and ONNX Runtime" "$MTPS" verify-export --ckpt runs/small --bundle bundles
same "agree" 3 "$(grep -c 'bit-identical' "$out")"

# ---- other parts that read lists
plain=$(grep -oE '"logloss": ?[0-9.e-]+' <<<"$trained" | xargs)
with() { # NAME option...: this model is another one, and its bundle scores as it does
    local name=$1
    shift
    expect_exit 0 "$name" "$MTPS" train -c small.yaml -q --json --run-dir "runs/$name" "$@"
    check "$name is another model" test "$plain" != "$(sed 's/.*"eval"://' "$out" | grep -oE '"logloss": ?[0-9.e-]+' | xargs)"
    expect_exit 0 "$name: a bundle" "$MTPS" export --ckpt "runs/$name" -o "bundles-$name"
    expect_exit 0 "$name: the same scores" "$MTPS" verify-export --ckpt "runs/$name" --bundle "bundles-$name"
}
with attention --set 'features.tags_sum.pool={attention: {target: item, layers: [4]}}'
with lr --set model.type=lr
with wide_deep --set model.type=wide_deep --set 'model.wide.features=[tags, user]'
with fm --set model.type=fm

# An item of weight 2 counts as the item twice, and one of weight 0 as none.
printf 'a,y\n' | tee once.csv >twice.csv
for ((i = 0; i < 400; i++)); do
    echo "t$((i % 7)):2 t$((i % 5)) t$((i % 3)):0,$(((i % 7 + i % 5) % 2))" >>once.csv
    echo "t$((i % 7)) t$((i % 7)) t$((i % 5)),$(((i % 7 + i % 5) % 2))" >>twice.csv
done
cat >item.yaml <<'YAML'
version: 1
name: item
data: {train: {files: [once.csv]}, eval: {files: [once.csv]}}
features: [{name: a, split: " ", weight_split: ":"}]
tasks: {y: {label: y}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 64, epochs: 3, form: gather}
YAML
"$MTPS" train -c item.yaml >/dev/null 2>&1
"$MTPS" predict --ckpt runs/item -o once.scores >/dev/null 2>&1
"$MTPS" train -c item.yaml --set features.a.weight_split=null --set 'data.train.files=[twice.csv]' \
    --set 'data.eval.files=[twice.csv]' --run-dir runs/twice >/dev/null 2>&1
"$MTPS" predict --ckpt runs/twice -o twice.scores >/dev/null 2>&1
far=$(paste -d, once.scores twice.scores | awk -F, 'NR > 1 { d = $1 - $2; if (d < 0) d = -d; if (d > far) far = d; n++ }
    END { print n == 400 ? far : "rows are missing" }')
check "weight 2 is the item twice, weight 0 none ($far)" awk -v far="$far" 'BEGIN { exit !(far != "" && far + 0 < 1e-5 && far ~ /^[0-9]/) }'

# ---- maps, as JSON Lines have them and Parquet files give them
printf '%s\n' '{"y": 1, "a": {"t1": 0.5, "t 2": 2}}' '{"y": 0, "a": [["t1", 0.5], "t 2"]}' >map.jsonl
map=(-c item.yaml --json --set 'data={format: jsonl, columns: [a, y], values: normalized, train: {files: [map.jsonl]}}')
expect_exit 0 "maps" "$MTPS" data head "${map[@]}"
same "are weighted items" '[["t1",0.5],["t 2",2.0]] [["t1",0.5],["t 2",1.0]]' "$(grep -oE '"a":\[.*\]\]' "$out" | sed 's/"a"://; s/}},.*"a":/ /')"
head -n 1 map.jsonl >objects.jsonl
expect_error 64 'column "a" is not in the data' "objects whose column is not named" \
    "$MTPS" data head -c item.yaml --set 'data={format: jsonl, train: {files: [objects.jsonl]}}'
check "are hinted at" grep -q '^hint: .*list all columns in data.columns' "$err"

# ---- faults
sed '5s/^[^,]*/t1:0.5 t2:much/' once.csv >bad.csv
expect_error 65 "bad.csv:5.*a: invalid weight in the list item 't2:much': not a number" "a weight that is no number" \
    "$MTPS" train -c item.yaml --set 'data.train.files=[bad.csv]' --run-dir runs/bad

# ---- Python
python=${MTPS_PYTHON:-python3}
lib=${BUILD:?}/serve/libmtps_infer.so
cat >use.py <<'PY'
import sys
import mtps_infer

with mtps_infer.Model(sys.argv[1]) as model:
    want = model.score([{"user": "u1", "tags": sys.argv[2]}])
    for tags in {"t1": 1.234, "t2": 1}, [("t1", 1.234), "t2"], {"t1": 1.234, "t2": 1, None: 3, "t3": 0}:
        assert model.score([{"user": "u1", "tags": tags}]) == want, tags
    assert model.score([{"user": "u1", "tags": ["t1", "t2"]}]) != want
PY
if have "$python" && ! nm -D "$lib" | contains -E '__(asan|tsan)_init'; then
    export MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
    expect_exit 0 "dicts and pairs are weighted lists" "$python" use.py bundles "t1:1.234 t2"
    "$MTPS" train -c small.yaml -q --run-dir runs/comma --set data.values=normalized --set data.decimal=comma >/dev/null 2>&1
    "$MTPS" export --ckpt runs/comma -o comma >/dev/null 2>&1
    expect_exit 0 "also where files have a comma" "$python" use.py comma "t1:1,234 t2"
    expect_exit 1 "  but the text 1.234 is then ambiguous" "$python" use.py comma "t1:1.234 t2"
    check "  as the error says" grep -q "tags: .*decimals or thousands" "$err"
fi

# ---- requests
need_server
"$MTPS" serve --port 0 --json --bundle bundles >serve.out 2>serve.err </dev/null &
pid=$!
children+=("$pid")
until_true grep -q '"url"' serve.out
url=$(json url <serve.out)
ask() { # TAGS: scores of a row with them
    curl -s -m 60 -H 'Content-Type: application/json' -d "{\"instances\":[{\"user\":\"u1\",\"tags\":$1}]}" "$url/v1/models/small:predict"
}
text=$(ask '"t1:0.5 t2"')
check "a request has weights" grep -q '"click":0\.' <<<"$text"
same "in a text or a list" "$text" "$(ask '["t1:0.5", "t2"]')"
same "as numbers of their own" "$text" "$(ask '[["t1", 0.5], "t2"]')"
same "in an object" "$text" "$(ask '{"t1": 0.5, "t2": 1}')"
check "a list of three is no item" grep -q 'tags: byte .*expected an id and its weight' <<<"$(ask '[["t1", 1, 2]]')"
check "which count" test "$text" != "$(ask '"t1 t2"')"
check "and are numbers" grep -q "invalid weight in the list item 't1:x': not a number" <<<"$(ask '["t1:x"]')"
kill "$pid"
wait "$pid" || true
finish

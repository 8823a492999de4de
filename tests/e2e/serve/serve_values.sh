#!/usr/bin/env bash
# A line of JSON gets the same score in a file, in a request and in the Python library.
. "${TOP:?}/tests/e2e/lib.sh"
: "${BUILD:?the build folder}"

cat >rows.jsonl <<'JSON'
{"id": true}
{"id": 2.50}
{"id": -0}
{"id": 0.10000000000000001}
{"tags": [0.69999999999999996, 0.30000000000000004]}
{"id": 1.2345678901234568e18}
{"id": 18446744073709551615}
{"tags": ["\uff21\uff22", "e\u0301", "\\u00e9", "\ud83d\ude00"]}
{"tags": ["a b", 1.0, null, false]}
{"seen": ["x|y", "z"]}
{"seen": [7, 8, 9]}
{"user": {"home": {"city": "Oslo"}}}
{"user": {"home": null}}
{"tags": [2.50, 12e4, 1e-7, "3.10"]}
{"liked": {"a": 1.234, "2.50": 0.125}}
{"liked": [[2.50, 1.500], ["a", 2]]}
{"time": false}
{"time": 1700000000}
JSON
sed 's/}$/, "click": 1}/; p; s/1}$/0}/' rows.jsonl >train.jsonl
cat >values.yaml <<'YAML'
version: 2
data: {train: train.jsonl, format: jsonl, decimal: comma}
features:
  - {names: [id, user.home.city]}
  - {name: tags, split: " "}
  - {name: first, expr: 'item(seen, "|", 0)'}
  - {name: liked, split: " ", weight_split: ":"}
  - {name: hour, expr: hour(time)}
tables: {default: {init: {normal: 0.5}}}
tasks: {click: {label: click}}
model: {type: lr}
YAML
expect_exit 0 "a model" "$MTPS" train -c values.yaml
expect_exit 0 "its bundle" "$MTPS" export runs/values -o bundle
expect_exit 0 "scores of the file" "$MTPS" predict runs/values rows.jsonl --format jsonl -o want.jsonl
same "differ from each other" 18 "$(sort -u want.jsonl | wc -l)"
printf '{"tags": {"a": 1}}\n{"tags": [["a"]]}\n{"tags": ["[{"]}\n{"tags": []}\n{"id": [1]}\n{}\n{}\n' >nested.jsonl
expect_exit 0 "lists that are not flat" "$MTPS" predict runs/values nested.jsonl
same "are bad rows, as in a request" 2 "$(grep -c 'nested.jsonl:[12]:10: expected a list of single values' "$err")"
check "and so is a list for a single id" grep -q 'nested.jsonl:5:8: got a list, but a feature takes a single value' "$err"

need_server
in_background "$MTPS" serve --bundle m=bundle --port 0 --json
until_true grep -q '"url"' "$out"
url=$(json url <"$out")/v1/models/m:predict
post() { curl -sS -m "$patience" -H 'Content-Type: application/json' -d "{\"instances\": [$1]}" "$url"; }
same "a request gets them" "{\"predictions\":[$(paste -sd , want.jsonl)]}" \
    "$(post "$(paste -sd , rows.jsonl)" | sed 's/,"absent_inputs":[^]]*]//')"
same "an integer keeps its digits with a point" "$(post '{"id": 18446744073709551615}')" \
    "$(post '{"id": 18446744073709551615.0}')"
check "an unknown nested member is refused" grep -q 'user.home.town: the model has no such input' \
    <(post '{"user": {"home": {"town": 1}}}')
check "a bad time names its input" grep -q "row 0: column time: 'soon': not a time" <(post '{"time": "soon"}')
kill "$job"
wait "$job" || true

lib=$BUILD/serve/libmtps_infer.so
# Of the sanitizers' runtimes, only that of gcc's AddressSanitizer can be preloaded into Python.
runtime=$(ldd "$lib" | awk '/libasan/ { print $3 }')
if [ -z "$runtime" ] && nm -D "$lib" 2>/dev/null | contains -E '__(asan|tsan)_init'; then finish; fi
need python3
expect_exit 0 "and so does the library" env LD_PRELOAD="$runtime" MTPS_INFER_LIBRARY="$lib" PYTHONPATH="$TOP/serve/python" python3 -B -c '
import json, math, mtps_infer
got = mtps_infer.Model("bundle").score(map(json.loads, open("rows.jsonl")))
for scores, line in zip(got, open("want.jsonl")):
    assert math.isclose(scores["click"], json.loads(line)["click"], rel_tol=1e-8), (scores, line)'
finish

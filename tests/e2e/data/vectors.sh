#!/usr/bin/env bash
# A vector of floats is one dense feature in JSON Lines, csv, side tables, bundles and requests.
# The reference is a model that reads the same numbers from three columns.
. "${TOP:?}/tests/e2e/lib.sh"

awk 'BEGIN {
    print "item,a,b,c,click" >"columns.csv"
    print "item,emb,click" >"cells.csv"
    print "item,click" >"log.csv"
    print "item\temb" >"items.tsv"
    for (i = 0; i < 64; i++) {
        a = (i * 7 % 16 - 8) / 8; b = i % 5 / 10; c = i % 9 ? -i / 1000 : ""; y = a > 0
        print i "," a "," b "," c "," y >"columns.csv"
        print i ",\"" a "," b "," c "\"," y >"cells.csv"
        print i "," y >"log.csv"
        print i "\t[ " a "  " b " " (c == "" ? "nan" : c) "]" >"items.tsv"
        print "{\"emb\": [" a ", " b ", " (c == "" ? "null" : c) "], \"click\": " y "}" >"rows.jsonl"
    }
}'
cat >v.yaml <<'YAML'
version: 2
data: {train: cells.csv}
features: [{name: emb, kind: dense, width: 3, transform: standardize, default: mean}]
tasks: {click: {label: click}}
model: {type: lr}
train: {batch_size: 8, epochs: 3, optimizer: {adam: {lr: 0.05}}}
YAML
scores() { # NAME INPUT [OPTION...]: trains, exports, and scores the input with the bundle
    "$MTPS" train -q -c v.yaml --run-dir "$1" --set "data.train=$2" "${@:3}" >/dev/null &&
        "$MTPS" export --ckpt "$1" -o "$1.bundle" --with-joins >/dev/null &&
        "$MTPS" predict -q --bundle "$1.bundle" --data "$2" -o - | tail -n +2
}
want=$(scores columns columns.csv \
    --set 'features=[{names: [a, b, c], kind: dense, transform: standardize, default: mean}]')
check "the reference has many scores" [ "$(sort -u <<<"$want" | wc -l)" -gt 50 ]
same "a csv cell" "$want" "$(scores cells cells.csv)"
same "a JSON array" "$want" "$(scores json rows.jsonl --set data.format=jsonl)"
same "with version 1" "$want" "$(scores old rows.jsonl --set data.format=jsonl --set version=1)"
same "a side table" "$want" \
    "$(scores side log.csv --set 'data.joins=[{files: items.tsv, format: tsv, key: item}]')"

printf 'emb,click\n"[1, 2, 3]",1\n"[1, 2]",0\n' >short.csv
expect_error 65 'short.csv:3.*emb: found 2 numbers, expected 3' "a short vector is a bad row" \
    "$MTPS" train -c v.yaml --run-dir short --set data.train=short.csv

need_server
in_background "$MTPS" serve --bundle m=json.bundle --port 0
until_true grep -q 'http://' "$out" "$err"
url=$(grep -ohE 'http://[0-9.:]+' "$out" "$err" | sed -n 1p)/v1/models/m:predict
post() { curl -sS -H 'Content-Type: application/json' -d "$1" "$url"; }
same "a request with a missing element" "$(sed -n 1p <<<"$want")" \
    "$(post '{"instances": [{"emb": [-1, 0, null]}]}' | json click)"
same "a request with a text" "$(sed -n 2p <<<"$want")" \
    "$(post '{"instances": [{"emb": "-0.125 0.1 -1e-3"}]}' | json click)"
check "a long vector is refused" grep -q 'emb: found 4 numbers, expected 3' \
    <(post '{"instances": [{"emb": [1, 2, 3, 4]}]}')
kill "$job"
wait "$job" || true
finish

#!/usr/bin/env bash
# The server's :rank, with and without batches: its order, its forms, its limits and its errors.
. "${TOP:?}/tests/e2e/lib.sh"
need_server
need python3
# shellcheck source=tests/e2e/serve/rank_data.sh
. "$TOP/tests/e2e/serve/rank_data.sh"
expect_exit 0 "a model" "$MTPS" train -c rank.yaml
expect_exit 0 "its bundle" "$MTPS" export runs/rank -o bundle --with-joins --version 3

user='{"user": "u4", "day": 1, "tags": ["t1", "t2"], "price": 3}'
ids='["i3", "i10", "i7", "i3", "new", "i44"]'
rows=$(sed -E 's/"[a-z0-9]+"/{"item": &}/g' <<<"$ids")
post() { curl -sS -m "$patience" -H 'Content-Type: application/json' -d "{$2}" "${@:3}" "$url/v1/models/m$1"; }

# agrees BY TOP_K PARAMS: the ranking is that of the scores of :predict.
agrees() {
    post :predict "\"context\": $user, \"instances\": $rows, \"params\": $3" >want.json
    post :rank "\"user\": $user, \"candidates\": $ids, \"by\": \"$1\", \"top_k\": $2, \"params\": $3" >got.json
    python3 -c '
import json, math, sys
by, want, got = sys.argv[1], json.load(open("want.json"))["predictions"], json.load(open("got.json"))
order = sorted(range(len(want)), key=lambda i: math.inf if want[i][by] is None else -want[i][by])
assert got["by"] == by and [e["index"] for e in got["ranking"]] == order[: int(sys.argv[2])], got
for entry in got["ranking"]:
    for name, value in want[entry["index"]].items():
        assert entry["scores"][name] == value or abs(entry["scores"][name] - value) < 1e-5, entry' "$1" "$2"
}

refused() { # STATUS PART MEMBERS
    check "$1: $2" grep -q "$2.* $1\$" <(post :rank "$3" -w ' %{http_code}')
}

check_forms() {
    local want
    want=$(post :rank "\"user\": $user, \"candidates\": $ids, \"by\": \"feed\"")
    same "the first named score is the default" "$want" "$(post :rank "\"user\": $user, \"candidates\": $ids")"
    same "a version ranks" "$want" "$(post /versions/3:rank "\"user\": $user, \"candidates\": $rows")"
    same "TensorFlow Serving's names work" "$want" "$(post :rank "\"examples\": $rows, \"context\": $user")"
    same "and columns" "$want" "$(post :rank "\"context\": $user, \"inputs\": {\"item\": $ids}")"
    same "item names the input of ids" "$(post :rank "\"candidates\": $rows")" \
        "$(post :rank "\"candidates\": $ids, \"item\": \"item\"")"
    check "the user's list counts once toward --max-values" grep -q '"ranking"' \
        <(post :rank "\"user\": {\"tags\": [$(seq -s, 50)]}, \"candidates\": $rows")
    same "no candidate gives no ranking" '{"by":"feed","ranking":[]}' "$(post :rank '"candidates": []')"
}

check_errors() {
    refused 400 'has no .*candidates' "\"user\": $user"
    refused 400 'set .*item.* to one of .*price' '"user": {"user": "u1"}, "candidates": ["i1"]'
    refused 400 'set .*item.* to one of .*item' '"user": {"user": "u1", "day": 1, "tags": ["t1"], "item": null}, "candidates": ["i1"]'
    refused 400 'item: itm: the model has no such input' '"item": "itm", "candidates": ["i1"]'
    refused 400 'scores are click, like, feed, boosted' '"by": "fed", "candidates": []'
    refused 400 'top_k: expected a whole number' '"top_k": -1, "candidates": []'
    refused 400 'topk: a request to rank has no such member' '"topk": 1, "candidates": []'
    refused 400 'context: the request already has' '"user": {}, "context": {}, "candidates": []'
    refused 400 'day: is given both' '"user": {"day": 1}, "candidates": [{"day": 2}]'
    refused 400 'candidate 1: price: not a number' '"candidates": [{}, {"price": "dear"}]'
    refused 400 'user: price: not a number' '"user": {"price": "dear"}, "candidates": [{}]'
    refused 413 'more than 8 rows' "\"user\": $user, \"candidates\": [1, 2, 3, 4, 5, 6, 7, 8, 9]"
    refused 413 'more than 60 values' "\"user\": {\"tags\": [$(seq -s, 61)]}, \"candidates\": [{}, {}]"
}

# Requests to rank and to predict wait in one queue, and each gets its own answer.
check_together() {
    local i route posts=()
    for i in 1 2 3; do
        for route in predict rank; do
            post ":$route" "\"context\": $user, \"instances\": $rows" >"$route$i.json" &
            posts+=($!)
        done
    done
    wait "${posts[@]}"
    for route in predict rank; do
        same ":$route among other requests" "$(post ":$route" "\"context\": $user, \"instances\": $rows")" \
            "$(sort -u "$route"[123].json)"
    done
}

for options in "--rank-cache 0" "--batch-rows 64 --batch-window 100000"; do
    # shellcheck disable=SC2086 # options and their values
    in_background "$MTPS" serve --bundle m=bundle --port 0 --json --threads 1 --max-rows 8 --max-values 60 $options
    until_true grep -q '"url"' "$out"
    url=$(json url <"$out")
    check "with $options, a task orders the candidates" agrees like 9 null
    check "and so does a named score with other parameters" agrees feed 3 '{"a": 50}'
    check "missing scores come last" agrees boosted 6 null
    check_forms
    check_errors
    curl -sS -m "$patience" "$url/metrics" >metrics.txt
    check "the answers are counted" grep -qx 'mtps_answers_total{form="rank",code="200"} 12' metrics.txt
    check_together
    kill "$job"
    wait "$job" || true
done

# Only a transformer that also reads the candidate works on the user's list for each.
seq 0 31 | awk 'BEGIN { print "item,seen,click" } { print $1 "," $1 "," $1 % 2 }' >seen.csv
for case in '200 {}' '413 {append: item}'; do
    cat >seen.yaml <<YAML
version: 2
data: {train: seen.csv}
features: [{name: item, dim: 16}, {name: seen, split: " ", table: item, max_len: 100}]
tasks: [click]
model:
  type: blocks
  blocks:
    - {name: history, sequence: ${case#* }, of: seen}
    - {name: encoded, self_attention: {heads: 1}, of: history}
    - {name: pooled, pool: {by: mean}, of: encoded}
    - {name: tower, mlp: {out: 1}, of: [item, pooled], for: tasks}
  output: [tower]
cluster: {threads: 1}
YAML
    status=${case%% *}
    expect_exit 0 "a transformer of the sequence ${case#* }" "$MTPS" train seen.yaml --run-dir "seen$status"
    expect_exit 0 "  is exported" "$MTPS" export "seen$status" -o "bundle$status"
    in_background "$MTPS" serve --bundle "m=bundle$status" --port 0 --json --threads 1 --max-values 5000
    until_true grep -q '"url"' "$out"
    url=$(json url <"$out")
    for want in 10:200 "200:$status"; do
        same "  answers ${want%:*} candidates with ${want#*:}" "${want#*:}" "$(post :rank \
            "\"user\": {\"seen\": [$(seq -s, 100)]}, \"candidates\": [$(seq -s, "${want%:*}")]" -o answer.json -w '%{http_code}')"
    done
    kill "$job"
    wait "$job" || true
done
finish

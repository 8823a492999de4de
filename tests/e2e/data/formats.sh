#!/usr/bin/env bash
# The same rows in other formats than csv make the same model.
. "${TOP:?}/tests/e2e/lib.sh"
small_data

# JSON Lines: numbers as numbers, an absent price left out or null, tags as text.
to_json() { # FILE.csv
    awk -F, 'NR == 1 { for (i = 1; i <= NF; i++) name[i] = $i; next }
        { printf "{"
          for (i = 1; i <= NF; i++) {
              if ($i == "" && i % 2) continue
              value = $i == "" ? "null" : $i ~ /^[0-9.]+$/ ? $i : "\"" $i "\""
              printf "%s\"%s\": %s", (i > 1 ? ", " : ""), name[i], value
          }
          print "}" }' "$1"
}
to_json train.csv >train.jsonl
to_json eval.csv | gzip >eval.jsonl.gz
expect_exit 0 "csv trains" "$MTPS" train -c small.yaml --json
auc=$(json auc <"$out")
json_rows=(--set data.format=jsonl --set 'data.train.files=[train.jsonl]' --set 'data.eval.files=[eval.jsonl.gz]')
expect_exit 0 "JSON Lines train" "$MTPS" train -c small.yaml --run-dir runs/json --json "${json_rows[@]}"
same "to the same AUC" "$auc" "$(json auc <"$out")"
same "and the same model" "$(digest runs/small)" "$(digest runs/json)"

expect_exit 0 "a bundle of it" "$MTPS" export --ckpt runs/json -o bundle
expect_exit 0 "scores JSON Lines" "$MTPS" predict --bundle bundle --data eval.jsonl.gz --keep user -o bundle.csv
expect_exit 0 "as the checkpoint does" "$MTPS" predict --ckpt runs/small --data eval.csv --keep user -o ckpt.csv
check "to the bit" cmp bundle.csv ckpt.csv

# Members of inner objects have the names of both; a list is a list.
head -n 200 train.csv | awk -F, 'NR > 1 { printf "{\"who\": {\"user\": \"%s\"}, \"tags\": [\"a%d\", \"b%d\"], \"click\": %s, \"id\": 12345678901234567890}\n", $2, NR % 5, NR % 7, $6 }' >inner.jsonl
expect_exit 0 "inner objects are columns" "$MTPS" data head -n 1 -c small.yaml --json --set 'data={format: jsonl, train: {files: [inner.jsonl]}}' \
    --set 'features=[{names: [who.user, id]}, {name: tags}]' --set 'tasks={click: {label: click}}'
check "with their values" grep -q '12345678901234567890' "$out"

expect_exit 0 "init drafts from them" "$MTPS" init --quick --data train.jsonl --eval eval.jsonl.gz --label click -o drafted.yaml
check "with the format" grep -q '^  format: jsonl' drafted.yaml
expect_exit 0 "what trains" "$MTPS" train -c drafted.yaml --run-dir runs/drafted --set train.epochs=1

printf '{"a": 1, "click": 0}\n{"a": 2, "click": \n[1]\n' >broken.jsonl
expect_error 65 'broken.jsonl:2:18: invalid JSON: ' "a broken line is a bad row with its place" \
    "$MTPS" data stats -c small.yaml --set 'data={format: jsonl, train: {files: [broken.jsonl]}}' --set 'features=[{names: [a]}]' --set 'tasks={click: {label: click}}'
{ head -n 1 train.csv && seq 12 && rows 1 40000 | tail -n +2; } | gzip >cut.csv.gz
truncate -s -100 cut.csv.gz
for command in "data prepare" train; do
    # shellcheck disable=SC2086
    expect_error 65 'cut.csv.gz: the compressed file is truncated or corrupt' "a compressed file that is cut off ends $command" \
        "$MTPS" $command -c small.yaml --set data.train.files=cut.csv.gz --set data.bad_rows.max=100% --set run_dir=runs/cut
done
finish

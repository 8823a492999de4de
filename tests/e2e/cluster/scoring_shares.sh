#!/usr/bin/env bash
# Workers share eval and predict: the results are the same on any layout.
. "${TOP:?}/tests/e2e/lib.sh"

# A third of the rows have no user. With "broken", an unreadable row follows every 1,024th row,
# which includes every boundary between two workers' rows.
write_rows() { # N [broken]
    awk -v n="$1" -v broken="${2:-}" 'BEGIN {
        print "row,user,is new,x,click,seconds"
        for (i = 0; i <= n; i++) {
            if (broken && (i % 1024 == 0 || i == n)) print "bad" i ",1,0,none,0,0"
            if (i == n) break
            x = (i * 7919) % 101; user = i % 3 ? (i * 31) % 97 : ""
            printf "%d,%s,%d,%d,%d,%d\n", i, user, (i > n - 50), x, ((i * 13) % 101 < x), (i * 17) % 23 + x / 9
        } }'
}
write_rows 3000 >train.csv
write_rows 30000 >eval.csv
write_rows 300000 broken >input.csv
cat >c.yaml <<'YAML'
version: 2
name: c
data: {train: {files: train.csv}, eval: {files: eval.csv}, group: user}
features:
  - {name: user}
  - {name: x, kind: dense, transform: [standardize]}
tasks:
  click: {label: click}
  seconds: {label: seconds, loss: mse}
model: {type: dnn, bottom: {layers: [4]}}
metrics: {top_k: [3]}
cluster: {threads: 1}
train: {batch_size: 100, epochs: 1}
YAML
expect_exit 0 "a model" "$MTPS" train -c c.yaml -q
check "rows without a group are reported" grep -q ' W .*data.eval: 10000 of 30000 labelled rows have no value in user' "$err"

expect_exit 0 "eval by a column with a space in its name" "$MTPS" eval runs/c --json --by 'is new'
cp "$out" alone.json
expect_exit 0 "eval of the rows that have a user" "$MTPS" eval runs/c --json --set 'data.eval.where=not is_missing(user)'
for metric in gauc gxauc ndcg@3; do
    same "$metric leaves out the others" "$(json "$metric" <"$out" | cut -c1-11)" "$(json "$metric" <alone.json | cut -c1-11)"
done
expect_exit 0 "eval on three workers, of which one meets new users" ranks 4 "$MTPS" eval runs/c --json --by 'is new' \
    --set cluster.threads=3
check "gives the same metrics" cmp alone.json "$out"

predict=(predict runs/c input.csv --keep row)
expect_exit 0 "predict in one process" "$MTPS" "${predict[@]}" -o alone.csv
same "has a line for every row, in order" "$(cut -d, -f1 input.csv | checksum)" "$(cut -d, -f1 alone.csv | checksum)"
expect_exit 0 "predict on three threads" "$MTPS" "${predict[@]}" --set cluster.threads=3
check "gives the same bytes" cmp alone.csv "$out"
expect_exit 0 "predict on two workers" ranks 3 "$MTPS" "${predict[@]}" -o two.csv.gz --set cluster.threads=5
check "says nothing of lanes, which only training has" test -z "$(grep 'workers are idle' "$err")"
same_bytes "gives the same text, compressed" alone.csv <(gzip -dc two.csv.gz)
expect_exit 0 "one process compresses" "$MTPS" "${predict[@]}" -o alone.csv.gz
check "to the same bytes" cmp alone.csv.gz two.csv.gz
expect_exit 0 "JSON Lines in one process" "$MTPS" "${predict[@]}" --format jsonl -o alone.jsonl
expect_exit 0 "and on two workers with two servers" ranks 4 "$MTPS" "${predict[@]}" --format jsonl --servers 2 \
    --set cluster.threads=2
check "have the same bytes" cmp alone.jsonl "$out"
expect_exit 0 "a bundle" "$MTPS" export --ckpt runs/c -o bundle
expect_exit 0 "scores into a compressed file" "$MTPS" predict --bundle bundle input.csv --keep row -o bundle.csv.gz
same_bytes "the same text" alone.csv <(gzip -dc bundle.csv.gz)
check "and reports rows without a group" grep -q '^warning: --data: 100000 of 300000 labelled rows have no value in user' "$err"
head -n 4 input.csv >few.csv
expect_exit 0 "predict with more workers than rows" ranks 4 "$MTPS" predict runs/c few.csv --keep row --set cluster.threads=3
same_bytes "gives the same bytes" <(head -n 4 alone.csv) "$out"
finish

#!/usr/bin/env bash
# Counters of the rows before (data.counters): the same in every layout, file, bundle and request.
. "${TOP:?}/tests/e2e/lib.sh"

# 40 users who come back; who came often in the last minutes clicks less.
awk 'BEGIN { print "user,item,t,click"; srand(3); t = 1650844800
    for (i = 0; i < 4000; i++) {
        t += int(rand() * 90); u = int(rand() * 40)
        n[u] = t - last[u] > 600 ? 0 : n[u] + 1; last[u] = t
        printf "%d,%d,%d,%d\n", u, rand() * 60, t, rand() < (n[u] ? 0.2 : 0.7) } }' >log.csv
cat >c.yaml <<'YAML'
version: 1
name: c
data:
  train: {files: [log.csv], where: "t < 1650990000"}
  eval: {files: [log.csv], where: "t >= 1650990000"}
  counters:
    - {name: now, of: user, time: t, gap: 10 min}
    - {name: today, of: [user, date(t)], time: t}
    - {name: since, of: user, time: t, gives: seconds}
features:
  - {names: [user, item]}
  - {names: [now, today, since], kind: dense, transform: [log1p, standardize]}
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 64, epochs: 3, lanes: 4}
YAML
expect_exit 0 "a model with counters" "$MTPS" train -c c.yaml -q
same "has no warning of them" 0 "$(grep -c 'counter' "$err")"
want=$(digest runs/c)
expect_exit 0 "a counter by the label" "$MTPS" train -c c.yaml -q --run-dir runs/leak --set 'data.counters.0.of=[user, "click > 0"]'
check "is warned of" grep -q 'counter now .*click.*label' "$err"
expect_exit 0 "a time that reads the label" "$MTPS" train -c c.yaml -q --run-dir runs/late --set 'data.counters.0.time=t + click'
check "is warned of, too" grep -q 'counter now .*click.*label.*`time`' "$err"
expect_exit 0 "a counter named as a column of the rows" "$MTPS" train -c c.yaml -q --run-dir runs/hidden \
    --set data.counters.now.name=item --set features.now=null
check "is said not to be counted" grep -q 'counter item is ignored' "$err"
printf 'user,seen\n1,3 4\n2,4\n' >users.csv
expect_exit 0 "a statistic named as a column of the rows" "$MTPS" train -c c.yaml -q --run-dir runs/unused \
    --set 'data.joins=[{files: users.csv, key: item, items: {of: seen, name: item, count: t}}]' \
    --set 'features.now={kind: dense, column: t, transform: [standardize]}'
check "likewise" grep -q 'statistic t is ignored' "$err"
expect_exit 0 "one server and two workers" ranks 3 "$MTPS" train -c c.yaml -q --run-dir runs/ranks --set data.cache=other
same "train the same bits" "$want" "$(digest runs/ranks)"

# The older rows come in a file that is there later.
{ head -n 1 log.csv; tail -n +2001 log.csv; } >b.csv
head -n 2000 log.csv >a.csv
later=(train -c c.yaml -q --set train.epochs=1 --set data.eval=null --set data.train.where=null)
expect_exit 0 "some files" "$MTPS" "${later[@]}" --run-dir runs/b --set 'data.train.files=[b.csv]'
expect_exit 0 "and more" "$MTPS" "${later[@]}" --run-dir runs/ab --set 'data.train.files=[a.csv, b.csv]'
expect_exit 0 "all at once" "$MTPS" "${later[@]}" --run-dir runs/once --set 'data.train.files=[a.csv, b.csv]' \
    --set data.cache=fresh
same "have the same counters" "$(digest runs/once)" "$(digest runs/ab)"

keep=(--keep "user,item,now,today,since")
expect_exit 0 "scores of the checkpoint" "$MTPS" predict --ckpt runs/c "${keep[@]}" -o want.csv
expect_exit 0 "a bundle" "$MTPS" export --ckpt runs/c -o bundles --without-counters
check "whose card defines the counters" grep -qF '| `now` | number of earlier rows | `user` | `t` | 600 s |' bundles/*/MODEL_CARD.md
expect_exit 0 "scores of the bundle" "$MTPS" predict --bundle bundles "${keep[@]}" -o got.csv
check "are the same" cmp want.csv got.csv
# want.csv has the counters: a file of rows as requests carry them, in another order.
{ head -n 1 want.csv; tail -n +2 want.csv | sort -r; } >values.csv
expect_exit 0 "rows that bring their counters" "$MTPS" predict --bundle bundles "${keep[@]}" --data values.csv -o brought.csv
same "have the same scores" "$(sort want.csv | checksum)" "$(sort brought.csv | checksum)"
cut -d, -f1,2 want.csv >bare.csv
expect_error 64 "data.counters, now: .*no column" "rows with neither times nor counters are refused" \
    "$MTPS" predict --bundle bundles --data bare.csv -o none.csv
check "with what to do" grep -q "^hint: .*provide the counter's values as a column named" "$err"

# A file of several ranges, which the workers share. In cut.csv a range begins inside a cell.
pad() { # ROW: the row whose cell has 100,000 lines
    awk -v long="$1" 'BEGIN { pad = sprintf("%2500s", "x") } NR == 1 { print $0 ",pad"; next }
        NR != long { print $0 "," pad; next }
        { printf "%s,\"", $0; for (i = 0; i < 100000; i++) print "a b"; print "\"" }' log.csv
}
pad 0 >wide.csv
pad 1580 >cut.csv
expect_exit 0 "counters of the plain file" "$MTPS" predict --bundle bundles -i log.csv "${keep[@]}" -o plain.csv
for file in wide.csv cut.csv; do
    expect_exit 0 "$file on three workers" ranks 4 "$MTPS" predict --ckpt runs/c -i $file "${keep[@]}" -o shared.csv
    check "has the same counters" cmp plain.csv shared.csv
    same "which the leader did not compute alone" 0 "$(grep -c 'so the leader does' "$err")"
done

# Rank 1 works in a folder with another copy of the file.
mkdir stale
sed '2,$s/^[0-9]*,/1,/' wide.csv >stale/wide.csv
cp log.csv stale
# shellcheck disable=SC2016
expect_exit 0 "a worker with a stale copy" ranks 4 bash -c '[ "$("$TOP/tests/lib/rank.sh")" != 1 ] || cd stale; exec "$@"' - \
    "$MTPS" predict --ckpt "$PWD/runs/c" -i wide.csv "${keep[@]}" --set "data.cache=$PWD/stale-cache" -o shared.csv
check "leaves the counters to the leader" grep -q 'so the leader does: .*wide.csv' "$err"
check "which are right" cmp plain.csv shared.csv

awk '{ print $0 "," (NR == 1 ? "today" : 1) }' b.csv >own.csv
for model in --ckpt=runs/c --bundle=bundles; do
    expect_error 65 "own.csv: has a column 'today'.*a.csv" "$model does not count over a later file's own values" \
        "$MTPS" predict "$model" -i a.csv -i own.csv -o none.csv
done
expect_error 65 "own.csv: has a column 'today'" "nor does another worker" \
    ranks 3 "$MTPS" predict --ckpt runs/c -i a.csv -i own.csv -o none.csv

# JSON Lines may leave out an input; the counters are made all the same.
awk -F, 'NR > 1 { printf "{\"user\": %d, \"item\": %d, \"t\": %d, \"click\": %d}\n", $1, $2, $3, $4 }' log.csv >log.jsonl
sed 's/"item": [0-9]*, //' log.jsonl >less.jsonl
expect_exit 0 "a model of JSON Lines" "$MTPS" "${later[@]}" --run-dir runs/json --set data.format=jsonl --set data.train.files=log.jsonl
expect_exit 0 "its bundle" "$MTPS" export --ckpt runs/json -o json
today() { "$MTPS" predict --bundle json -i "$1" --keep today 2>/dev/null | cut -d, -f1 | checksum; }
same "counts in rows that lack another input" "$(today log.jsonl)" "$(today less.jsonl)"

printf 'user,age\n1,30\n2,30\n' >ages.csv
expect_exit 0 "a counter by a side table's column" "$MTPS" "${later[@]}" --run-dir runs/age \
    --set 'data.joins=[{files: ages.csv, key: user}]' --set data.counters.now.of=age
expect_exit 0 "a bundle with that table" "$MTPS" export --ckpt runs/age -o age --without-counters
rm ages.csv
expect_error 64 "no column 'age'" "cannot count without its file" "$MTPS" predict --bundle age -i log.csv
check "and names it" grep -q '^hint: .*ages.csv, was not found' "$err"

for model in --ckpt=runs/c --bundle=bundles; do
    for case in b.csv:1 ./log.csv:0 values.csv:0; do
        run "$MTPS" predict "$model" -i "${case%:*}" --set data.eval_counters=separate
        same "$model warns of counters that start anew in $case times" "0 ${case#*:}" "$code $(grep -c 'start at zero' "$err")"
    done
done
run "$MTPS" eval --ckpt runs/c --set data.eval.files=b.csv --set data.eval_counters=separate
check "and so does eval" grep -q 'start at zero' "$err"

need_server
"$MTPS" serve --port 0 --json --bundle bundles >serve.out 2>serve.err </dev/null &
pid=$!
children+=("$pid")
until_true grep -q '"url"' serve.out
url=$(json url <serve.out)
IFS=, read -r user item now today since score <<<"$(awk -F, '$3 > 0 && $5 != ""' want.csv | sed -n 2p)"
text=$(curl -s -m 60 -H 'Content-Type: application/json' "$url/v1/models/c:predict" \
    -d "{\"instances\":[{\"user\":$user,\"item\":$item,\"now\":$now,\"today\":$today,\"since\":$since}]}")
same "a request has the score of its row" "$score" "$(sed 's/.*"click":\([0-9.e-]*\).*/\1/' <<<"$text")"
ask() { curl -s -m 60 -H 'Content-Type: application/json' "$url/$1" -d "$2"; }
row="\"t\":1650990000,\"user\":$user,\"item\":$item,\"now\":$now,\"today\":$today,\"since\":$since"
same "it may carry the time, too" "$text" "$(ask v1/models/c:predict "{\"instances\":[{$row}]}")"
check "in columns" grep -qF "$score" <(ask v1/models/c:predict "{\"inputs\":{$(sed -E 's/:([^,]+)/:[\1]/g' <<<"$row")}}")
tensors() { ask v2/models/c/infer "{\"inputs\":[$(sed -E 's/("[a-z]+"):([^,]+)/{"name":\1,"datatype":"FP64","shape":[1],"data":[\2]}/g' <<<"$1")]}"; }
check "and in tensors" grep -qF "$score" <(tensors "$row")
check "but not alone" grep -q 'to determine the number of rows' <(tensors '"t":1')
check "other names are refused" grep -q 'no such input' <(ask v1/models/c:predict '{"instances":[{"tt":1}]}')
kill "$pid"
wait "$pid" || true
finish

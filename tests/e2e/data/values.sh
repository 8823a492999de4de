#!/usr/bin/env bash
# One row has one score, however it is saved or sent: files, side tables and requests, with
# data.values: normalized. Without it the program warns.
. "${TOP:?}/tests/e2e/lib.sh"

cat >v.yaml <<'YAML'
version: 1
data:
  values: normalized
  train: {files: [train.csv]}
  joins: [{files: [items.csv], key: item}]
features:
  - {names: [user, item, brand, new, city]}
  - {name: tags, split: "|"}
  - {name: hour, expr: hour(at)}
  - {name: order, expr: "if(order > 0, order, missing)"}
  - {name: price, kind: dense}
tasks: {click: {label: click}}
tables: {default: {init: {normal: 0.5}}}
model: {type: lr}
train: {batch_size: 8}
YAML
head=user,item,new,city,tags,at,order,price,click
{
    echo $head
    for i in 1 2 3 4 5 6 7 8 9 10 11 12; do
        echo "$((1000 + i)),$((i % 3)),$((i % 2)),Köln,a|b$i,2026-01-05 2$((i % 3)):10:00,2024030112000000000$((i % 4)),$i.5,$((i % 2))"
    done
} >train.csv
printf 'item,brand\n0,x\n1,y\n2,z\n' >items.csv
"$MTPS" train -q -c v.yaml --run-dir run >/dev/null 2>"$err" || verdict 1 "it trains"
"$MTPS" export --ckpt run -o bundle --with-joins >/dev/null 2>&1

score() { # a row's cells as csv
    printf '%s\n%b\n' "$head" "$1" >row.csv
    "$MTPS" predict -q --bundle bundle --data row.csv -o - 2>"$err" | tail -n +2
}
want=$(score '1005,2,1,Köln,a|b5,2026-01-05 21:10:00,20240301120000000001,5.5,1')
forms=(
    '1005.0,2.0,True,Köln,"[""a"", ""b5""]",2026-01-05T21:10:00Z,20240301120000000001,5.50,1'
    "1.005e3, 2 ,TRUE,Ko\\xcc\\x88ln,\"['a', 'b5']\",2026/1/5 21:10,20240301120000000001.0,\"5,5\",yes"
    '1005,2,true,Köln,a| |b5|NULL,1767647400000,20240301120000000001,5.5e0,TRUE'
)
for form in "${forms[@]}"; do same "a row of a file is the same: $form" "$want" "$(score "$form")"; done
same "missing values are the same" "$(score ',,,,,,,,')" "$(score 'NaN,NULL,None,\\N,[],<NA>,#N/A,inf,')"
check "another id is another score" [ "$want" != "$(score '1006,2,1,Köln,a|b5,2026-01-05 21:10:00,20240301120000000001,5.5,1')" ]
check "an order's last digit counts" [ "$want" != "$(score '1005,2,1,Köln,a|b5,2026-01-05 21:10:00,20240301120000000002,5.5,1')" ]
printf '%s\n1,0,1,Köln,a,05/01/2026,1,5.5,1\n' $head >day.csv
expect_error 65 'ambiguous date: set data.dates' "a date that can be two is refused" "$MTPS" predict --bundle bundle --data day.csv -o -
"$MTPS" predict -q --ckpt run --data row.csv -o ckpt.csv 2>"$err"
same "a checkpoint scores as its bundle" "$(tail -n +2 ckpt.csv)" "$("$MTPS" predict -q --bundle bundle --data row.csv -o - | tail -n +2)"

need_server
in_background "$MTPS" serve --bundle m=bundle --port 0
until_true grep -q 'http://' "$out" "$err"
url=$(grep -ohE 'http://[0-9.:]+' "$out" "$err" | sed -n 1p)/v1/models/m:predict
rest='"city":"Köln","at":"2026-01-05T21:10:00+00:00","order":"20240301120000000001"'
requests=(
    "{\"user\":1005,\"item\":2,\"new\":true,\"tags\":[\"a\",\"b5\"],\"price\":5.5,$rest}"
    "{\"user\":1005.0,\"item\":\"2.0\",\"new\":\"True\",\"tags\":\"a|b5\",\"price\":\"5.5\",$rest}"
    "{\"user\":\"1005\",\"item\":2,\"new\":1,\"tags\":[\"a\",null,\"\",\"b5\"],\"price\":\"5,5\",$rest}"
)
for request in "${requests[@]}"; do
    got=$(curl -sS -H 'Content-Type: application/json' -d "{\"instances\":[$request]}" "$url" | json click)
    same "a request is the same row: $request" "$want" "$got"
done
kill "$job"
wait "$job" || true

sed 's/values: normalized/values: as_written/; /price, kind/d; /name: order/d' v.yaml >old.yaml
sed -E '2,$s/^([0-9]+),/\1.0,/' train.csv >floats.csv
run "$MTPS" train -c old.yaml --run-dir old --set "data.train.files=[floats.csv]"
check "as written, ids with a point are warned of" grep -q "column user: '1001.0' and '1001' are read as two different ids" "$err"
sed -E '2,$s/^([0-9]+),([0-9]+),/\1.0,\2.0,/' train.csv >floats.csv
run "$MTPS" train -c old.yaml --run-dir older --set "data.train.files=[floats.csv]"
same "in one line for all columns" 1 "$(grep -c 'are read as two different ids, likewise in item;' "$err")"

printf 'user,click\n0e4711,1\n0e0815,0\n' >hex.csv
hex=(data head -c v.yaml --set 'data={train: hex.csv, values: normalized}' --set 'features=[{name: user}]')
run "$MTPS" "${hex[@]}"
check "version 1 warns that it merges hexadecimal ids" grep -q "the id '0e4711' is read as the number 0;" "$err"
run "$MTPS" "${hex[@]}" --set version=2
same "version 2 keeps them apart" '"0e4711" "0e0815"' "$(grep -o '"0e[0-9]*"' "$out" "$err" -h | paste -sd ' ')"

# ---- nulls of a side table that no text can stand for ----

printf '%s\n' '{"item": 1, "shop": "s1"}' '{"item": 2, "shop": null}' >shops.jsonl
echo "{}" >empty.yaml
printf '%s\n' item,click 1,1 2,0 2,1 1,0 >bought.csv
with_markers() { # THE FEATURE'S MISSING
    "$MTPS" train -q --fresh --run-dir nulls --set version=2 --set data.values=as_written --set model=lr --set tasks.click=click --set data.train=bought.csv \
        --set 'data.joins=[{files: shops.jsonl, key: item, missing: ["0"]}]' \
        --set "features=[{name: shop}, {name: own, column: shop, missing: [$1]}]" empty.yaml >/dev/null 2>&1
    rm -rf nulls-bundle && "$MTPS" export nulls -o nulls-bundle --with-joins 2>&1 | grep -c 'column shop .* has nulls' || true
}
same "an export warns of nulls that no marker can stand for" 1 "$(with_markers '"", s1')"
same "but not if the lists share a marker" 0 "$(with_markers '"0", s1')"
same_bytes "and that bundle has the run's scores" <("$MTPS" predict -q nulls bought.csv -o -) <("$MTPS" predict -q nulls-bundle bought.csv -o -)
finish

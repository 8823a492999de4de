#!/usr/bin/env bash
# The patterns of a trained model stand for the features that it was trained with, whatever columns the scored rows have.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
unset MTPS_VERBOSE

awk 'BEGIN { srand(1); print "user,item,n/1,n2,place,note,seen,click"
    for (n = 0; n < 400; n++) { u = int(rand() * 12)
        printf "u%d,i%d,%d,%d,p%d,x,%d,%d\n", u, rand() * 15, n % 7, n % 5, n % 3, n % 9 != 0, rand() < .1 + u / 15 } }' >log.csv
awk 'BEGIN { print "item,shop"; for (i = 0; i < 15; i++) printf "i%d,s%d\n", i, i % 4 }' >items.csv
cat >m.yaml <<'YAML'
version: 2
data: {train: log.csv, eval: test.csv, joins: [{files: items.csv, key: item}]}
features:
  - {name: twice, expr: "2 * n2", kind: dense}
  - {names: ["n*"], except: [note], kind: dense, transform: [standardize]}
  - {names: ["p*"], kind: one_hot}
  - {names: ["*"], except: [note]}
tasks: {click: {label: "click and seen"}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 50, lanes: 2}
cluster: {threads: 1}
YAML
awk 'BEGIN { FS = OFS = "," } NR > 1 { $3 += 10 } NR <= 61' log.csv >test.csv
expect_exit 0 "a model with patterns" "$MTPS" train m.yaml --run-dir run
expect_exit 0 "  and its bundle" "$MTPS" export run -o bundle --with-joins
"$MTPS" predict -q bundle test.csv >want.csv
"$MTPS" eval -q run --json | jq .eval >metrics.json

scores_alike() { # SENTENCE FILE OPTION...
    expect_exit 0 "$1" "$MTPS" predict -q run "${@:2}"
    same_bytes "  with the bundle's scores" want.csv "$out"
}
awk 'BEGIN { FS = OFS = "," } { print $8, $7, $6, $5, $4, $3, $2, $1 }' test.csv >reversed.csv
scores_alike "columns in another order" reversed.csv
cut -d, -f1-7 test.csv >half-label.csv
scores_alike "a file with one of the label's two columns" half-label.csv
cut -d, -f2- test.csv >no-user.csv
expect_error 64 'column "user" is not in the data' "a missing feature is named" "$MTPS" predict run no-user.csv

sed -i '1s/^/row,n3,p2,/; 2,$s/^/r,text,1,/' test.csv
sed -i '1s/$/,colour/; 2,$s/$/,red/' items.csv
scores_alike "new columns in the rows and in the side table" test.csv
scores_alike "  also with the run's file" test.csv -c m.yaml
expect_exit 0 "eval" "$MTPS" eval -q run --json
same_bytes "  has its old metrics" metrics.json <(jq .eval "$out")
expect_exit 0 "importance" "$MTPS" importance -q run
expect_exit 0 "verify-export" "$MTPS" verify-export -q --ckpt run --bundle bundle
expect_exit 0 "calibrate" "$MTPS" calibrate -q run test.csv -o calibrated --set calibration.min_rows=10
expect_exit 0 "  keeps the patterns" "$MTPS" predict -q calibrated test.csv -c m.yaml
awk 'BEGIN { FS = OFS = "," } NR == 1 { $0 = $0 ",kind" } NR > 1 { $3 += 20; $0 = $0 ",x" } 1' log.csv >later.csv
expect_exit 0 "a hot start on rows with a new column" "$MTPS" train m.yaml --run-dir next --json \
    --set hot_start.from=run --set data.train=later.csv --set data.eval=null --set data.valid=0.2 --set hot_start.relearn=true
check "  measures the old model" jq -e '.old_tasks[0].before > 0' "$out"

# A slot that no scored row has is missing in each, as it is in some training rows.
awk 'BEGIN { for (n = 0; n < 200; n++) print "click:" n % 2, "a:" n % 6, (n % 4 ? "b:" n % 5 : "") }' >slots.txt
cat >slots.yaml <<'YAML'
version: 2
data: {train: slots.txt, format: slot}
features: [{names: ["*"]}]
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 50, lanes: 2}
cluster: {threads: 1}
YAML
expect_exit 0 "a model of slots" "$MTPS" train slots.yaml --run-dir slots
echo "a:0 c:3" >one.txt
same_bytes "  scores a row without one slot and with a new one" \
    <("$MTPS" predict -q slots slots.txt | sed -n 1,2p) <("$MTPS" predict -q slots one.txt)

# Rows that are scored have no events, so their label is absent although its other column is there.
awk 'BEGIN { print "ts,id,user,shown"; for (n = 0; n < 200; n++) print 1767225600 + 60 * n "," n ",u" n % 5 "," (n % 7 > 0) }' >shown.csv
awk 'BEGIN { print "ts,id"; for (n = 0; n < 230; n += 3) print 1767225610 + 60 * n "," n }' >likes.csv
cat >events.yaml <<'YAML'
version: 2
data: {train: shown.csv, time: ts, joins: [{files: likes.csv, key: id, events: {wait: 1 min, flag: liked}}]}
features: [{names: ["*"], except: [ts, id]}]
tasks: {like: {label: "liked and shown"}}
model: {type: lr}
train: {batch_size: 50, lanes: 2}
cluster: {threads: 1}
YAML
expect_exit 0 "a label of an event and a column" "$MTPS" train events.yaml --run-dir events
expect_exit 0 "  is exported" "$MTPS" export events -o events-bundle
same_bytes "  without that column as a feature" \
    <("$MTPS" predict -q events shown.csv) <("$MTPS" predict -q events-bundle shown.csv)
finish

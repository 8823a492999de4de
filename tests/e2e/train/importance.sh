#!/usr/bin/env bash
# importance: what says something has a drop, noise has none, on any number of workers.
. "${TOP:?}/tests/e2e/lib.sh"

# click follows a, and b a little; noise says nothing.
table() { # FIRST LAST
    awk -v first="$1" -v last="$2" 'BEGIN {
        print "a,b,noise,tags,click,time"
        for (i = first; i <= last; i++) {
            a = (i * 7919) % 23; b = (i * 104729) % 17; h = (i * 2654435761) % 1000 / 1000
            click = (a % 2 ? 0.8 : 0.2) + (b % 3 ? 0.05 : -0.1) > h
            printf "%d,%d,%d,t%d t%d,%d,%.3f\n", a, b, (i * 31337) % 29, a, (i * 31) % 7, click, a * (0.5 + h)
        }
    }'
}
table 1 6000 >train.csv
table 6001 9000 >eval.csv
cat >small.yaml <<'YAML'
version: 1
name: small
seed: 7
data: {train: {files: [train.csv]}, eval: {files: [eval.csv]}}
features:
  - {names: [a, b, noise]}
  - {name: number, column: a, kind: dense, transform: [standardize]}
  - {name: tags, split: " "}
tasks: {click: {label: click}, time: {label: time, loss: log_mse}}
model: {type: mmoe, experts: {count: 2, layers: [16]}, towers: {layers: [8]}}
train: {batch_size: 128, lanes: 4, epochs: 3, optimizer: {adam: {lr: 0.003}}}
YAML
drop_of() { # FEATURE TASK: the object of this feature alone
    tr '{' '\n' <"$out" >objects
    awk -v f="\"feature\":\"$1\"" -v t="\"$2\":" 'index($0, f) { on = 1 } on && wanted { split($0, v, /[:,}]/); print v[2]; exit }
        on && $0 ~ t { wanted = 1 }' objects
}
within() { # LOW VALUE HIGH
    awk -v low="$1" -v v="$2" -v high="$3" 'BEGIN { exit !(v != "" && v >= low && v <= high) }'
}

expect_exit 0 "a model" "$MTPS" train -c small.yaml --json
auc=$(json auc <"$out")
expect_exit 0 "importance of every feature" "$MTPS" importance --ckpt runs/small --feature a,number,tags --feature noise \
    --feature b --feature number --repeats 4 --json
cp "$out" one.json
same "begins with the figures of untouched rows" "$auc" "$(json auc <"$out")"
same "and the number of rows" 3000 "$(json rows <"$out")"
check "moving all that says it leaves nothing of the AUC" within 0.2 "$(drop_of a,number,tags click)" 0.4
check "nor of the order of times" within 0.2 "$(drop_of a,number,tags time)" 0.5
check "the feature that says a little has a small drop" within 0.005 "$(drop_of b click)" 0.1
check "noise has none" within -0.01 "$(drop_of noise click)" 0.01
check "nor for times" within -0.01 "$(drop_of noise time)" 0.01
check "what others repeat has less than all together" \
    within -0.01 "$(drop_of number click)" "$(drop_of a,number,tags click)"
same "the largest comes first" "a,number,tags" "$(json feature <"$out")"

expect_exit 0 "on two workers" ranks 3 "$MTPS" importance --ckpt runs/small --feature a,number,tags --feature noise \
    --feature b --feature number --repeats 4 --json
same "the same bits" "$(cat one.json)" "$(cat "$out")"
expect_exit 0 "a feature alone" "$MTPS" importance --ckpt runs/small --feature noise --repeats 4 --json
same "has the number it has among others" "$(sed 's/.*\("feature":"noise"[^}]*}\).*/\1/' one.json)" \
    "$(sed 's/.*\("feature":"noise"[^}]*}\).*/\1/' "$out")"
repeated() { # N: drop and deviation of b over N permutations
    run "$MTPS" importance --ckpt runs/small --feature b --repeats "$1" --json
    grep -o '"importance".*' "$out" | grep -oE '"(drop|deviation)":[-0-9.e]*' | cut -d: -f2 | sed -n 1,2p | xargs
}
# The first of two permutations is the one that stands alone: mean and deviation give the second.
check "the deviation is that of two different permutations" awk -v one="$(repeated 1)" -v two="$(repeated 2)" 'BEGIN {
    split(one, a, " "); split(two, b, " "); d = sqrt(2) * (a[1] - b[1]); d = d < 0 ? -d : d
    exit !(b[2] > 0 && d - b[2] < 1e-9 && b[2] - d < 1e-9) }'
expect_exit 0 "without --feature" "$MTPS" importance --ckpt runs/small --repeats 1
same "there is a line per feature, and one for the column that two of them read" "a b column:a noise number tags" \
    "$(awk 'NR > 2 { print $1 }' "$out" | sort | xargs)"
same "which comes last in a pipe" column:a "$(awk 'END { print $1 }' "$out")"
check "the report has the result" grep -q '"columns":\[{"column":' runs/small/report.html

# ---- columns
expect_exit 0 "a model that reads one column in four ways" "$MTPS" train -c small.yaml --run-dir runs/ways \
    --set 'features=[{names: [a, b, noise]}, {name: copy, column: a}, {name: odd, expr: "a % 2"}, {name: both, cross: [a, copy]}]' --json
auc=$(json auc <"$out")
awk -F, -v OFS=, 'BEGIN { srand(1) } NR > 1 { $1 = int(23 * rand()) } 1' eval.csv >shuffled.csv
worth=$("$MTPS" eval runs/ways shuffled.csv --json 2>/dev/null | json auc | awk -v whole="$auc" '{ print whole - $1 }')
expect_exit 0 "its importance" "$MTPS" importance runs/ways --json
drop=$(drop_of column:a click) columns=$(grep -o '"columns".*' "$out")
check "the column is worth what shuffling it in the file costs" within -0.04 "$(awk "BEGIN { print $drop - $worth }")" 0.04
check "which its own feature does not show" within -0.01 "$(drop_of a click)" 0.1
same "every column is listed with its features" "a a copy odd both b b noise noise" \
    "$(grep -o '"column":[^]]*' "$out" | sed -E 's/"(column|features)":\[?//g; s/,/ /g' | xargs)"
expect_exit 0 "columns alone, on two workers" ranks 3 "$MTPS" importance runs/ways --columns --json
same "have the same numbers" "$columns" "$(grep -o '"columns".*' "$out")"
check "without their single features" test -z "$(drop_of copy click)"
expect_exit 0 "one column" "$MTPS" importance runs/ways --feature column:a --json
same "has the same number, too" "$drop" "$(drop_of column:a click)"
check "and leaves the stored result alone" grep -q noise runs/ways/importance.json
expect_exit 0 "a report with slices" "$MTPS" report runs/ways --by b
expect_exit 0 "and then importance" "$MTPS" importance runs/ways --columns --repeats 1
check "keeps the slices" grep -q '"by":{"b"' runs/ways/report.html
expect_exit 0 "a report of two runs" "$MTPS" report runs/ways runs/small -o runs/ways/report.html
expect_exit 0 "and then importance" "$MTPS" importance runs/ways --columns --repeats 1
check "keeps both runs" grep -q '"name":"runs/small"' runs/ways/report.html
cp runs/ways/importance.json own.json
expect_exit 0 "importance on other rows" "$MTPS" importance runs/ways --columns --set data.eval.files=shuffled.csv
check "keeps the result on the run's own" cmp own.json runs/ways/importance.json
cp "$out" table.txt
"$MTPS" importance runs/ways --columns --repeats 1 --json 2>"$err" >printed.json
: >empty.txt
for saved in printed.json empty.txt table.txt; do
    cp $saved runs/ways/importance.json
    expect_exit 0 "importance.json is the user's $saved" "$MTPS" importance runs/ways --columns --repeats 1
    check "which is kept" cmp $saved runs/ways/importance.json
    check "with a warning" grep -q "importance.json is kept" "$err"
done
expect_exit 0 "a report beside the user's file" "$MTPS" report runs/ways
same "does not complain of it" 0 "$(grep -c 'importance.json cannot' runs/ways/report.html)"

expect_error 64 "does not go with" "columns and features" "$MTPS" importance runs/small --columns --feature a
expect_error 64 "no feature 'nois'" "a feature that is not there" "$MTPS" importance --ckpt runs/small --feature nois
expect_error 64 "repeats" "no repeats" "$MTPS" importance --ckpt runs/small --repeats 0
finish

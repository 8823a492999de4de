#!/usr/bin/env bash
# A column's name does not matter: odd names check, train, resume, export and score as plain ones do.
. "${TOP:?}/tests/e2e/lib.sh"

rows() { awk 'BEGIN { for (i = 0; i < 96; i++) print i % 5 "," i % 3 "," i % 7 "," i % 2 "," i % 11 "," i % 4 "," (i % 5 < 2) }'; }
{ echo 'default,new?,null,km/h,leak[0],user id,Clicked (1=yes)' && rows; } >odd.csv
{ echo 'a,c,d,b,leak,user,y' && rows; } >plain.csv
common='version: 2
tables: {default: {init: zero, optimizer: adagrad}}
model: {type: lr}
train: {batch_size: 8}'
cat >odd.yaml <<YAML
$common
data: {train: odd.csv, eval: odd.csv, group: user id, valid: {fraction: 0.3, by: user id}}
features:
  - {name: default, dim: 4}
  - {name: "new?"}
  - {names: ["*"], except: ["leak[0]", user id]}
tasks: {click: {label: Clicked (1=yes)}}
YAML
cat >plain.yaml <<YAML
$common
data: {train: plain.csv, eval: plain.csv, group: user, valid: {fraction: 0.3, by: user}}
features: [{names: [a, c, d, b]}]
tasks: {click: {label: y}}
YAML
for name in odd plain; do
    expect_exit 0 "$name: the configuration is checked" "$MTPS" config check -c $name.yaml
    check "$name: without a warning" [ ! -s "$err" ]
    expect_exit 0 "$name: it trains" "$MTPS" train -c $name.yaml
    expect_exit 0 "$name: it resumes" "$MTPS" train -c $name.yaml --set train.epochs=2 --resume require
    expect_exit 0 "$name: it is exported" "$MTPS" export --ckpt runs/$name -o $name.bundle
    cut -d, -f1-4 $name.csv >unlabelled.csv
    expect_exit 0 "$name: rows without a label are scored" \
        "$MTPS" predict --bundle $name.bundle --data unlabelled.csv -o $name.scores
done
check "the scores differ between rows" [ "$(sort -u plain.scores | wc -l)" -gt 20 ]
check "the names do not change them" cmp odd.scores plain.scores

run "$MTPS" train -c plain.yaml --run-dir typo --set 'features=[{names: ["*"], except: [laek]}]'
check "a misspelt exception is reported" grep -q "except: the data has no column 'laek'; did you mean 'leak'?" "$err"

# Spreadsheets quote names that contain a line break.
{ printf 'a,"c\n(per day)",d,b,leak,user,y\n' && rows; } >broken.csv
broken=(--set data.train=broken.csv --set data.eval=broken.csv)
expect_exit 0 "a name of two lines" "$MTPS" train -c plain.yaml "${broken[@]}" --run-dir runs/broken --set train.epochs=2 \
    --set 'features=[{name: a}, {name: c, column: "c\n(per day)"}, {names: [d, b]}]'
expect_exit 0 "is scored" "$MTPS" predict runs/broken -o broken.scores
check "like a plain one" cmp broken.scores plain.scores
expect_exit 0 "and drafted" "$MTPS" init --quick --data broken.csv --label y -o draft.yaml
expect_exit 0 "so that it is read" "$MTPS" data stats draft.yaml
check "without a bad row" grep -q ' of 96, 0 bad rows' "$out"
{ echo 'a,"c,d,b,leak,user,y' && rows; } >broken.csv
expect_error 65 'malformed quotes in the header line' "a stray quote is refused" "$MTPS" config check -c plain.yaml "${broken[@]}"
expect_error 73 'would overwrite this data file' "a draft does not replace its data" \
    "$MTPS" init --quick --data 'pl*.csv' --label y -o plain.csv --force

rm odd.csv
expect_exit 0 "the label is also accepted without the data" "$MTPS" config check -c odd.yaml
expect_error 64 'in expression' "but a broken expression is not" \
    "$MTPS" config check -c odd.yaml --set 'tasks.click.label=log(x'
finish

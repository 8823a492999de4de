#!/usr/bin/env bash
# One run tells each independent error of a configuration, and none that follows from another.
. "${TOP:?}/tests/e2e/lib.sh"
rows 1 200 >log.csv
error_lines() { sed -n 's/^error: \([a-z]*\.yaml:\)\?\([^:]*\).*/\2/p' "$err" | xargs; }

cat >bad.yaml <<'YAML'
data:
  train: {files: log.csv, where: "day >= 2024-03-09"}
  test: log.csv
features:
  - usr
  - {name: price, type: dense, transform: log1p}
  - {name: hour, expr: "floor(day /"}
  - {name: thing, colum: item}
tasks:
  click:
  liked: {lable: like}
  finish: play >= lenght
model: moe
train: {batch_size: 100, lanes: 3}
checkpoint: {keep: many}
YAML
for command in train "config check" compare; do
    # shellcheck disable=SC2086 # two words
    expect_exit 64 "$command refuses the file" "$MTPS" $command bad.yaml
    same "  with an error for each wrong line" "2 3 5 6 7 8 11 12 13 14 15" "$(error_lines)"
done
same "  and the meant words" "eval user kind column label length omoe" \
    "$(sed -nE "s/^hint: did you mean (the column )?['\"]([a-z]*).*/\2/p" "$err" | xargs)"

printf 'data: {train: log.csv}\nfeatures: [user, item]\ntasks: [click, like]\nmodel: mmoe\n' >good.yaml
sed 's/item/itme/; s/like/lik/' good.yaml >columns.yaml
expect_exit 64 "three ranks refuse missing columns" ranks 3 "$MTPS" train columns.yaml
same "  and tell each once" "2 3" "$(error_lines)"
run "$MTPS" train columns.yaml --set data.eval=absent.csv --set trian.epochs=2
same "a missing file and a wrong --set are told with them" 4 "$(grep -c ^error: "$err")"
run "$MTPS" train columns.yaml --set 'ranking.scores.s=click *' --set 'data.counters=[{name: n, of: usr, time: day}]'
same "so are a wrong score and a wrong counter" 4 "$(grep -c ^error: "$err")"
MTPS_CAUSES=json run ranks 3 "$MTPS" train columns.yaml --set features=[user,itme] --set tasks=[click]
check "a program can ask for the cause of an error" python3 -c '
import json, sys
lines = open(sys.argv[1]).read().splitlines()
(record,) = [json.loads(line) for line in lines if line.startswith("{\"cause")]
assert (record["cause"], record["subject"]) == ("ABSENT_COLUMN", "itme") and "error: " + record["text"] in lines' "$err"

one_error() { # SED PATTERN
    sed "$1" good.yaml >one.yaml
    expect_error 64 . "$1 is one error" "$MTPS" config check one.yaml
    check "  which says: $2" grep -qF -e "$2" "$err"
}
tr , ';' <log.csv >semicolons.csv
one_error 's/log.csv/{files: semicolons.csv, delimiter: ","}/' "separated by ';'"
one_error 's/item/itme, {name: pair, cross: [user, item]}/' 'mean "item"'
one_error 's/like/lik/; s/mmoe/{type: esmm, funnel: [click, like]}/' "column 'like'"
one_error 's/log.csv/{files: log.csv, where: dya > 1}, eval: 0.2/' "expression 'dya > 1'"
one_error 's/log.csv/{files: log.csv, where: dya > 1}, holdout: day > 5/' "expression 'dya > 1'"
one_error 's/mmoe/{type: aitm, funnel: [click, like]}/; s/tasks.*/tasks: {click: {retrieve: {item: item, user_side: {of: user}}}, like: {}}/' \
    'a step of model.funnel needs loss: bce'
one_error 's/tasks/labels/' "mean 'tasks'"
one_error 's/log.csv/{path: log.csv}/' "mean 'files'"
one_error 's/data.*/train: log.csv/' 'data: {train: log.csv}'
one_error 's/mmoe/{name: mmoe}/' "mean 'type'"
one_error 's/mmoe/{type: mmoe, epochs: 2}/' "mean 'train.epochs'"
one_error 's/log.csv/log.csv, join: [{files: x.csv, key: item}]/; s/user/author/' "mean 'joins'"
one_error 's/tasks.*/tasks: {click: 0.5}/' 'expected a mapping'
one_error 's/log.csv/{files: log.csv, items: {of: tags, name: tag}}/; s/user/tags/' 'drops the list tags'

for date in 2024-03-09 2024/3/9 09/03/2024 9.3.2024 2024-03 2024-03-09T10:00; do
    expect_error 64 'the date .* has no quotes' "$date needs quotes" \
        "$MTPS" config check good.yaml --set "tasks.like.present=day>=$date"
done
for text in "day >= '2024-03-09'" 'day < 2024 - 3 - 9' 'day < 2000/10' 'play/1/2/2000 < 1' 'price < 2024.03'; do
    expect_exit 0 "$text is accepted" "$MTPS" config check good.yaml --set "tasks.like.present=$text"
done
expect_exit 0 "the good file trains" "$MTPS" train good.yaml --set cluster.threads=1
expect_error 64 'has no quotes' "--where needs the quotes too" "$MTPS" predict runs/good log.csv --where 'day > 2024-03-09'
finish

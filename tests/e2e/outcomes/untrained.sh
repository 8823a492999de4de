#!/usr/bin/env bash
# What a run does not train stays as it is: a side table's vectors in a filtered version, and frozen layers in a resume.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

awk 'BEGIN { print "user,item,click"; for (n = 0; n < 400; n++) print "u" n % 7 ",i" n % 5 "," (n % 5 < 2) }' >log.csv
awk 'BEGIN { print "item,cover"; for (n = 0; n < 5; n++) print "i" n "," n " " n % 2 + 1 }' >covers.csv
cat >m.yaml <<'YAML'
version: 2
data: {train: log.csv, joins: [{files: covers.csv, key: item}]}
features: [{name: user}, {name: picture, column: item, table: covers}]
tables: {covers: {vectors: cover, dim: 2}}
tasks: {click: {label: click}}
model:
  type: blocks
  blocks:
    - {name: inner, mlp: {layers: [4]}, of: [picture]}
    - {name: all, concat: {}, of: [user, inner]}
  towers: {layers: [8]}
train: {batch_size: 40}
cluster: {threads: 1}
YAML
scores() { "$MTPS" predict -q "$1" log.csv; }

for key in min_count max_age; do
    expect_exit 0 "a run publishes with $key" "$MTPS" train m.yaml --run-dir $key --publish "$key-versions" --set "publish.$key=2"
    same "  and its version has the vectors" "$(scores $key)" "$(scores "$key-versions")"
done

frozen=(m.yaml --run-dir frozen --set 'hot_start={from: max_age, mode: all, relearn: true, lr_scale: {"*": 0}}')
expect_exit 75 "a frozen layer that reads a feature and a block is saved" "$MTPS" train "${frozen[@]}" --until 3
expect_exit 0 "  and resumed" "$MTPS" train "${frozen[@]}"
same "  with its old scores" "$(scores max_age)" "$(scores frozen)"
finish

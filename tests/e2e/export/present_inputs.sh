#!/usr/bin/env bash
# A default bundle finds the present side tables wherever its project goes, and needs nothing that its run does not.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/retrain/night_lib.sh
. "$TOP/tests/e2e/retrain/night_lib.sh"
table() { seq 0 99 | awk -v key="$1" -v step="$2" 'BEGIN { print key "," key "_kind" } { print substr(key, 1, 1) $1 "," $1 % step }'; }
scores() { "$MTPS" predict -q "$@" | checksum; }
mkdir -p first/log && cd first || exit 1
table user 2 >users.csv && table item 2 >items.csv
day 1 500 >log/1.csv && day 2 50 | cut -d, -f1-3 >later.csv
cat >job.yaml <<'YAML'
data:
  train: log
  time: ts
  eval_counters: continued
  joins: [{files: users.csv, key: user}, {files: items.csv, key: item}]
  counters: [{name: rate, of: item, mean: click}]
features: [user_kind, item_kind, {name: rate, kind: dense}]
tasks: {click: click}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 50, lanes: 1}
cluster: {threads: 1}
YAML
expect_exit 0 "a model has two side tables and a counter" "$MTPS" train job.yaml --run-dir run
expect_exit 0 "and is exported" "$MTPS" export run -o bundle
trained=$(scores run later.csv)
for stray in log/0.csv log/notes.txt; do
    printf 'click\n0.5\n' >$stray
    expect_error 64 "$stray" "an export names a new file that is no log" "$MTPS" export run -o refused
    expect_error 64 "$stray" "  and so does the scoring of the run" "$MTPS" predict run later.csv
    rm $stray
done

printf '#!/bin/sh\ncat log/1.csv\n' >query && chmod +x query
expect_exit 0 "a run reads a query" "$MTPS" train job.yaml --run-dir queried --set 'data.train={command: [./query]}'
printf '#!/bin/sh\nexit 1\n' >query
expect_exit 0 "  and is exported without its database" "$MTPS" export queried -o of_query
same "  with the counters that it has stored" "$trained" "$(scores of_query later.csv)"
day 2 200 >test.csv
metrics() { "$MTPS" eval -q "$1" test.csv | grep '^click' || echo "$1 fails"; }
same "  which also give the metrics of a run on files" "$(metrics run)" "$(metrics of_query)"

cp -a . ../copy && cd ../copy || exit 1
table item 3 >items.csv
present=$(scores run later.csv)
different "a copied project has a newer table" "$trained" "$present"
same "  which its bundle reads too" "$present" "$(scores bundle later.csv)"
early=$(scores bundle log/1.csv)
rm -r ../first run
same "  also on a host without the run and its folder" "$present" "$(scores bundle later.csv)"
rm users.csv
same "a table that is gone does not hide the other" "$present" "$(scores bundle later.csv)"
mv log/1.csv learnt.csv && echo "no log" >log/1.csv
same "learnt rows need no training file" "$early" "$(scores bundle learnt.csv)"
expect_error 66 typo.csv "a table that --set names must exist" "$MTPS" predict bundle later.csv --set data.joins.1.files=typo.csv
finish

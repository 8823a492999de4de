#!/usr/bin/env bash
# mtps forget in a finished run: the ids leave its checkpoints and later exports, and nothing else does.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/export/counted_log.sh
. "$TOP/tests/e2e/export/counted_log.sh"
counted_rows 1 2000 >train.csv
counted_config m train.csv >m.yaml
expect_exit 0 "a model with a wide part and incremental checkpoints" "$MTPS" train -c m.yaml \
    --set 'model={type: wide_deep, bottom: {layers: [8]}, wide: {features: [user]}}' \
    --set 'checkpoint={every: 5 steps, keep: 3, increments: 2, increments_share: 10}'
check "(one is incremental)" grep -q '"base"' runs/m/checkpoints/step-*/MANIFEST.json
export_as() { "$MTPS" export runs/m -o out --version "$1" --with-joins --with-counters "${@:2}"; }
expect_exit 0 "an export" export_as 1
keys list out/1 >before

printf '\xef\xbb\xbf"u8"\r\n\r\n u9 \r\nu7\r\n"no""body"' >users.txt
echo '"u7","2026"' >columns.txt
expect_error 65 'columns.txt: expected one id between the quotes' "a line of several fields" "$MTPS" forget runs/m --ids user=columns.txt
printf ',User\n0,u7\n' >table.csv
expect_error 65 'table.csv:1: .*header of a table' "a table, whose lines would erase nobody" "$MTPS" forget runs/m --ids user=table.csv
expect_exit 0 "forget" "$MTPS" forget runs/m --id user=u7 --ids user=users.txt --json
same "counts the distinct ids, and their deep and wide rows" "4 6" "$(json ids <"$out") $(json rows <"$out")"
expect_exit 0 "all checkpoints are valid" "$MTPS" ckpt verify runs/m
expect_exit 0 "another export" export_as 2
keys list out/2 >after
same "has nothing new or changed" "0" "$(grep -cvxFf before after)"
grep -vxFf after before >gone
grep -E '^t|,u[789],' train.csv >theirs.csv
same "it lacks their states, but not those of their items" "$(groups theirs.csv | sed 's| counter/item_rate [0-9]*||')" "$(counted <gone)"
same "and their rows" "table/user table/user table/user table/wide/user table/wide/user table/wide/user" \
    "$(grep -o '^table/[^ ]*' gone | xargs)"
same "the old export has their keys" out/1/model.mtps "$(keys search gone out/1/model.mtps)"
same "the new one and the checkpoints do not" none "$(keys search gone out/2/* runs/m/checkpoints/*/*)"
same "and nothing is left beside those" 0 "$(find runs/m/checkpoints -mindepth 1 -name '.*' | wc -l)"
expect_exit 0 "the finished run is published" "$MTPS" train -c runs/m/config.yaml --run-dir runs/m --publish versions \
    --set publish.with_counters=true
same "with the states of that export" "$(grep ^counter after)" "$(states versions/1)"
expect_error 78 "the base still has ids" "a delta must not build on the old export" export_as 3 --delta-from out/1
expect_exit 0 "but on the new one" export_as 3 --delta-from out/2

expect_exit 0 "an id that the model lacks" "$MTPS" forget runs/m --id "user='u1'"
check "gets a warning" grep -q 'no embedding row for any of these ids' "$err"
expect_exit 0 "a second erasure, of an item" "$MTPS" forget runs/m --id item=i5
check "warns of the lists that have it" grep -q 'counter clicked lists values of item' "$err"
expect_exit 0 "(an export)" export_as 4
same "adds to the first" "counter/item_rate table/item" "$(keys list out/4 | grep -vxFf - after | cut -d' ' -f1 | xargs)"
same "(which stays)" none "$(keys search gone out/4/*)"
expect_exit 0 "the run still resumes" "$MTPS" train -c runs/m/config.yaml --run-dir runs/m --set train.epochs=2

# ---- ids that are numbers, and ids that wait for a row
printf 'user,tab,click\n' >numbers.csv
for i in $(seq 200); do echo "$((i < 199 ? 1000 + i % 9 : 5000 + i)),$((i % 3)),$((i % 2))"; done >>numbers.csv
cat >n.yaml <<YAML
version: 2
name: n
data: {train: {files: [numbers.csv]}}
features: [{name: user, key: uint64}, {name: tab}, {name: pair, cross: [user, tab]}]
tables: {user: {admit: {min_count: 3}}}
tasks: {click: {label: click}}
model: {type: lr}
train: {batch_size: 20}
YAML
expect_exit 0 "a model whose keys are its ids" "$MTPS" train -c n.yaml
printf 'user %s\n' 1004 5200 >numbers
different "(its checkpoint has them)" none "$(keys search numbers runs/n/checkpoints/*/sparse*)"
expect_exit 0 "forget" "$MTPS" forget runs/n --id user=1004.0 --id user=5200
check "finds a row by any spelling of its id, and an id that waits" grep -q 'embedding rows: 2;' "$out"
check "and warns of the cross" grep -q 'feature pair is computed from user' "$err"
same "the keys are gone" none "$(keys search numbers runs/n/checkpoints/*/sparse*)"

# ---- mistakes
before=$(digest runs/n)
expect_error 64 "no embedding table and no counter for the column 'usr'" "a wrong column" "$MTPS" forget runs/n --id usr=1001
expect_error 64 "all ids must be of one column" "two columns" "$MTPS" forget runs/n --id user=1001 --id tab=1
expect_error 64 "expected a column, '=' and a value" "a bare id" "$MTPS" forget runs/n --id 1001
expect_error 64 "--id or --ids is missing" "no id" "$MTPS" forget runs/n
expect_error 64 "only to a job with --follow" "a queue without a job" "$MTPS" forget runs/n --id user=1001 --queue
: >empty.txt
expect_error 65 "but got 0" "an empty file" "$MTPS" forget runs/n --ids user=empty.txt
gzip <users.txt >users.gz
expect_error 65 "not a text file" "a compressed file" "$MTPS" forget runs/n --ids user=users.gz
expect_error 66 "has no valid checkpoint" "a folder that is no run" "$MTPS" forget out --id user=1001
expect_exit 74 "a full disk" env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS='fsync sparse ENOSPC -1 0;' \
    "$MTPS" forget runs/n --id user=1001
same "none of these has changed the run" "$before" "$(digest runs/n)"
finish

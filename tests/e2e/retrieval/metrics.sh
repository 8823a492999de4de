#!/usr/bin/env bash
# The catalogue, lists without times and the metrics of retrieval: they equal those of numpy, hold no
# held-out row, and are the same on any layout. Skipped without numpy.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/retrieval/retrieval_lib.sh
. "$TOP/tests/e2e/retrieval/retrieval_lib.sh"

oracle log 1 9000 >train.csv
# The test rows have items that no training row has.
{ oracle log 2 1500 && oracle log 3 100 1000 | tail -n +2; } >test.csv
oracle items 50 620 >items.csv
train() { "$MTPS" train -c job.yaml --run-dir "$1" --set train.epochs=2 "${@:2}"; }
metrics() { "$MTPS" eval "$@" --json 2>/dev/null; }
equals_numpy() { # RUN TRAIN TEST [ITEMS], with the options of eval in $on
    metrics "$1" "${on[@]}" | oracle metrics "$@"
}

# ---- the values
on=(test.csv)
expect_exit 0 "a model" train plain
expect_exit 0 "  has the metrics of numpy" equals_numpy plain train.csv test.csv
metrics plain test.csv >plain.json
check "  and beats the most popular items" above "$(json recall@20 <plain.json)" 0.2
check "  which find little" above 0.15 "$(json popular.recall@20 <plain.json)"
table=(--set 'data.joins=[{files: items.csv, key: item}]' --set tasks.next.retrieve.catalogue=table)
expect_exit 0 "a catalogue from a side table" train table "${table[@]}"
expect_exit 0 "  has its items and no others" equals_numpy table train.csv test.csv items.csv

# ---- held-out rows
head -n 1 train.csv | tee kept.csv left_out.csv >held.csv
tail -n +2 test.csv | cat train.csv - >all.csv
awk -F, 'NR > 1 { print >>($5 == 9 ? "left_out.csv" : $5 == 0 || $2 >= 1000 ? "held.csv" : "kept.csv") }' all.csv
split=(--set 'data.train={files: all.csv, where: "part != 9"}' --set 'data.valid.where=part == 0 or item >= 1000')
on=(--on valid)
export LEFT_OUT=left_out.csv
expect_exit 0 "validation rows in the training file" train split "${split[@]}"
expect_exit 0 "  are in no history, count or catalogue" equals_numpy split kept.csv held.csv
expect_exit 0 "one pass" train one_pass "${split[@]}" --set train.epochs=1 --set data.one_pass=true --set data.shuffle=false
expect_exit 0 "  leaves them out too" equals_numpy one_pass kept.csv held.csv
expect_exit 0 "rows that training has left out" train some --set 'data.train={files: all.csv, where: "part != 9"}'
awk -F, 'NR == 1 || $5 != 9' all.csv >others.csv
on=(--set 'data.eval={files: all.csv, where: "part == 9"}')
expect_exit 0 "  can test it later" equals_numpy some others.csv left_out.csv
unset LEFT_OUT
oracle log 4 1000 >later.csv
on=(later.csv)
expect_exit 0 "a hot start" train hot --set data.train=test.csv --set 'hot_start={from: plain, mode: all}'
expect_exit 0 "  adds its rows to the catalogue and the histories" equals_numpy hot all.csv later.csv

metrics plain test.csv --by 'part < 3' >slices.json
awk -F, 'NR == 1 || $5 < 3' test.csv >slice.csv
slice() { "$python" -c 'import json, sys; print(json.dumps({"eval": json.load(sys.stdin)["by"]["1"]}))' <slices.json | oracle metrics "$@"; }
expect_exit 0 "eval --by has the metrics of each value's rows" slice plain train.csv slice.csv

# ---- layouts
sides=("${table[@]}" --set 'features=[{names: [user, item, author, genre]}, {name: visited, table: item}]'
    --set 'tasks.next.retrieve.item_side={of: [item, author, genre], layers: [16]}' --set data.eval=test.csv
    --set data.time=time)
result() { digest "$1" && sed -n '/"eval"/,$p' "$1/result.json"; }
expect_exit 0 "items with features of the log and of a table" train one "${sides[@]}"
expect_exit 0 "on three threads" train three "${sides[@]}" --set cluster.threads=3
same "  give the same bits and metrics" "$(result one)" "$(result three)"
expect_exit 0 "on two workers" ranks 3 "$MTPS" train -c job.yaml --run-dir ranks --set train.epochs=2 "${sides[@]}" --servers 1
same "  too" "$(result one)" "$(result ranks)"
expect_exit 0 "some of the steps" train resumed "${sides[@]}" --set train.max_steps=50
expect_exit 0 "and the rest" train resumed "${sides[@]}"
same "  too" "$(result one)" "$(result resumed)"

# ---- negatives are no occurrences
counts() { "$MTPS" ckpt dump --table item_bias "$1" | awk -F, 'NR > 1 { n += $2 } END { print n }'; }
same "an item counts only its own rows" 18000 "$(counts plain)"

# ---- a test file whose `where` keeps only the last row of each session, which follows from the one before
sessions() { # first, last
    awk -v first="$1" -v last="$2" 'BEGIN { print "session,position,item"
        for (s = first; s <= last; s++) for (p = 0; p < 3; p++) print s "," p "," (s * 7 + p) % 100 }'
}
sessions 1 2000 >sessions.csv
sessions 2001 2100 >new_sessions.csv
cat >sessions.yaml <<'YAML'
version: 2
data:
  train: sessions.csv
  eval: {files: new_sessions.csv, where: position == 2}
  user: session
  time: position + 0
  counters: [{name: previous, of: session, last: 1, value: item}]
features: [{name: item}, {name: previous, pool: mean}]
tables: {default: {dim: 32}}
tasks: {next: {retrieve: {item: item, negatives: all}}}
metrics: {top_k: [1]}
train: {batch_size: 64}
YAML
expect_exit 0 "a model of sessions" "$MTPS" train -c sessions.yaml --run-dir sessions
check "  is served with the rows that where leaves out as events" above "$(json served.recall@1 <sessions/result.json)" 0.9

# ---- who uses the metrics
expect_exit 0 "early stopping" train stopped "${split[@]}" --set train.epochs=20 --set 'train.early_stop={patience: 1}'
same "  watches the recall" true "$(json stopped_early <stopped/result.json)"
expect_exit 0 "a comparison" "$MTPS" compare -c job.yaml --set data.eval=test.csv --vary tasks.next.retrieve.negatives=8,all -o compared
check "  lists it" grep -q 'recall@20' "$out"

# ---- without the training files
cp train.csv gone.csv
expect_exit 0 "a run whose counters are all lists without times" train gone --set data.train=gone.csv --set data.eval_counters=continued
recall() { "$MTPS" eval gone test.csv --json | json 'recall@20'; }
scores() { "$MTPS" predict gone -i test.csv | checksum; }
recall_before=$(recall) scores_before=$(scores)
rm gone.csv
same "  has the same recall once its training files are gone" "$recall_before" "$(recall)"
same "  and the same scores" "$scores_before" "$(scores)"

# ---- bundles
expect_exit 0 "a bundle with the histories" "$MTPS" export one -o bundle --with-counters --with-joins
expect_exit 0 "  scores as the checkpoint does" "$MTPS" verify-export --ckpt one --bundle bundle --set data.eval=test.csv

# ---- mistakes
refused() { expect_error "$1" "$2" "$3" train refused "${@:4}"; }
expect_error 64 "cannot be kept from a checkpoint" "a list without times is not written as an empty column" \
    "$MTPS" predict --ckpt plain --keep visited -o kept.csv
refused 64 "has no times" "a list without times has no gap" --set data.counters.0.gap=60
refused 64 "not in data.counters" "an unknown list of seen items" --set tasks.next.retrieve.seen=watched
refused 64 "needs a side table whose key is" "a table that is not there" --set tasks.next.retrieve.catalogue=table
refused 64 "visited.*comes from a counter" "a counter on the item's side" \
    --set 'tasks.next.retrieve.item_side.of=[item, visited]' --set tasks.next.retrieve.user_side.of=user
refused 64 '"autor" is not a column' "a misspelt column of the item" --set 'tasks.next.retrieve.columns=[autor]'
oracle items 5000 5010 >others.csv
refused 65 "no positive training row has an item of the side table" "a table of other items" "${table[@]}" \
    --set data.joins.0.files=others.csv
finish

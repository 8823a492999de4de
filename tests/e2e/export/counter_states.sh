#!/usr/bin/env bash
# export --with-counters of a finished run: the states of its files, in full versions and deltas.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/export/counted_log.sh
. "$TOP/tests/e2e/export/counted_log.sh"
mkdir log
counted_rows 1 1000 >log/a.csv
counted_rows 1001 1500 >log/b.csv
counted_rows 1601 1700 >eval.csv
counted_config m log >m.yaml
expect_exit 0 "a model" "$MTPS" train -c m.yaml --set 'data.eval={files: [eval.csv]}'
export_as() { "$MTPS" export runs/m -o "$1" --version "$2" --with-joins --with-counters "${@:3}"; }
verify() { "$MTPS" verify-export runs/m --bundle "$@"; }

expect_exit 0 "an export with counters" export_as out 1
same "has a state for each group of each counter that the model reads" "$(groups log/*)" "$(states out/1 | counted)"
check "and says how many" grep -q " $(states out/1 | wc -l) states of counters" "$out"
same "it holds the log up to its last row" $((1700000000 + 60 * 1500)) "$(keys until out/1)"
check "its card says that it holds histories" grep -q 'histories of users' out/1/MODEL_CARD.md
check "and what a request needs" grep -qF 'it needs the columns `t`, `user`, `item`. Its latest events' out/1/MODEL_CARD.md
expect_exit 0 "verify-export agrees" verify out/1
check "(also about the states)" grep -q 'states of counters; 0 differ' "$out"
expect_exit 0 "a projected export" export_as projected 1 --project
same "has the same states" "$(states out/1)" "$(states projected/1)"
expect_exit 0 "an export from Python" env PATH="${MTPS%/*}:$PATH" PYTHONPATH="$TOP/serve/python" \
    python3 -B -c 'import mtps; mtps.Run("runs/m").export("python", "--version=1", with_counters=True)'
same "has them too" "$(states out/1)" "$(states python/1)"
expect_exit 0 "an export that leaves them out" "$MTPS" export runs/m --without-counters -o bare --version 1
same "has no states" 0 "$(keys list bare/1 | grep -c '^counter/')"

expect_exit 0 "an export as of an earlier time" export_as earlier 1 --counters-before '2023-11-15 14:54:20'
same "has the groups of the rows before it" "$(groups log/a.csv)" "$(states earlier/1 | counted)"
check "and names the last of them" grep -q 'up to 2023-11-15 14:53:20 UTC' "$out"
expect_exit 0 "verify-export knows that time" verify earlier/1
expect_error 64 "counters-before: 'noon'" "it must be a time" export_as earlier 2 --counters-before noon
expect_exit 0 "a version of a run whose evaluation files continue the log" "$MTPS" train -c m.yaml --run-dir runs/continued --publish continued \
    --set 'data.eval={files: [eval.csv]}' --set data.eval_counters=continued --set publish.with_counters=true
same "has their groups too" "$(groups log/* eval.csv)" "$(states continued/1 | counted)"

# ---- deltas
counted_rows 1501 1520 >log/c.csv
expect_exit 1 "verify-export notices that the files have changed" verify out/1
check "(and says so)" grep -q 'FAILED: the states of counters differ' "$out"
expect_exit 0 "a delta after more rows" export_as out 2 --delta-from out/1
same "has only their groups" "$(groups log/c.csv)" "$(keys own out/2 | counted)"
expect_exit 0 "(a full export)" export_as full 2
same "and gives the states of a full export" "$(states full/2)" "$(states out/2)"
mv log/a.csv a.csv
expect_exit 0 "an export after a training file has gone" export_as full 3
same "has the checkpoint's states, and the later rows" "$(states full/2)" "$(states full/3)"
mv a.csv log
rm log/c.csv
expect_exit 0 "a delta of a delta, after the later file has gone" export_as out 3 --delta-from out/2
same "removes the groups that only this file had" "$(groups log/*)" "$(states out/3 | counted)"
expect_exit 0 "and the library finds the states through the chain" verify out/3 --mmap
expect_exit 0 "a delta on a base without states" export_as bare 2 --delta-from bare/1
same "has them all" "$(states out/3)" "$(states bare/2)"

# ---- what does not go together
expect_exit 0 "an export without side tables" "$MTPS" export runs/m -o no_sides --version 1 --without-joins
check "warns of the counter that reads one" grep -q 'a counter reads the column shop of a side table' "$err"
check "and so does its card" grep -qF '`shop` (from a side table that the bundle lacks)' no_sides/1/MODEL_CARD.md
expect_error 64 "cannot be combined with --with-counters" "ONNX has no states" \
    "$MTPS" export runs/m -o graph --to onnx --with-counters
awk '{ print $0 "," (NR > 1 ? NR % 9 : "shown") }' log/b.csv >own.csv
expect_exit 0 "a model of files that have a counter's column" "$MTPS" train -c m.yaml --run-dir runs/own \
    --set 'data.train.files=[own.csv]' --set publish.with_counters=true --publish published
check "warns that requests must send it" grep -q 'had a column shown, so the counter of that name has no states' "$err"
same "and publishes the others" "$(groups log/b.csv | sed 's| counter/shown [0-9]*||')" "$(states published/1 | counted)"
expect_exit 0 "an export that counts the files" export_as counted 1 --counters-before 2030-01-01
mv log gone
expect_exit 0 "an export without any file" export_as full 4
same "has the states that the files give" "$(states counted/1)" "$(states full/4)"
expect_exit 0 "also with evaluation files that continue the log" "$MTPS" export runs/continued -o later --version 1 --with-joins --with-counters
same "(the same)" "$(states continued/1)" "$(states later/1)"
expect_error 66 "log" "an export of an earlier time needs the files" export_as out 4 --counters-before 2023-11-15
check "and leaves nothing without them" test ! -e out/4
finish

#!/usr/bin/env bash
# A default bundle is the whole model, and scores later rows as its run does, from any folder.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"
items() { awk -v sign="$1" 'BEGIN { print "item,quality"; for (i = 0; i < 40; i++) printf "i%d,%.1f\n", i, sign * (i - 20) / 10 }'; }
log() { # FIRST-TIME ROWS; the side table lacks some items
    awk -v t="$1" -v rows="$2" 'BEGIN { srand(t % 97); print "ts,user,item,price,click"
        for (n = 0; n < rows; n++) printf "%d,u%d,i%d,%d,%d\n", t + n, n % 7, n % 44, n % 5, rand() < n % 44 / 50 }'
}
mkdir north south
items -1 >south/items.csv
log 1700009000 44 >later.csv
cd north || exit 1
items 1 >items.csv
log 1700000000 1000 >log.csv
cat >m.yaml <<YAML
data:
  train: log.csv
  time: ts
  eval_counters: continued
  joins: [{files: items.csv, key: item}]
  counters: [{name: rate, of: item, mean: click}]
features: [{name: user}, {name: price, kind: dense}, {name: quality, kind: dense}, {name: rate, kind: dense}]
tasks: {click: click}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 50, lanes: 1}
YAML
scores() { "$MTPS" predict -q "$@" | checksum; }
expect_exit 0 "a model with a side table and a counter" "$MTPS" train m.yaml --run-dir run --publish published
expect_exit 0 "its default export" "$MTPS" export run -o whole
expect_exit 0 "one without the table" "$MTPS" export run -o no_table --without-joins
expect_exit 0 "one without the counter" "$MTPS" export run -o no_counter --without-counters
later=$(scores run ../later.csv)
expect_exit 0 "one that states its counters" "$MTPS" export run -o stated --with-counters
for bundle in whole published; do
    same "$bundle scores later rows as the run does" "$later" "$(scores $bundle ../later.csv)"
    same "and learnt rows as requests" "$(scores stated log.csv)" "$(scores $bundle log.csv)"
done
same "also from a pipe" "$(scores stated log.csv)" "$(scores whole -i - <log.csv)"
(log 1700000998 2 && log 1700001000 400 | tail -n +2) >overlap.csv
log 1700001000 400 >disjoint.csv
measured() { "$MTPS" "$@" --json 2>"$err" | jq -c '.eval.click | [.rows, (.logloss * 1000 | round)]'; }
same "eval leaves two overlapping rows out of its metrics" "$(measured eval run disjoint.csv)" "$(measured eval whole overlap.csv)"
check "  and counts them" grep -q 'leave out 2 of 402 rows' "$err"
same "a comparison leaves them out too" 400 \
    "$("$MTPS" eval whole overlap.csv --against whole --json 2>"$err" | jq '.. | .pairs? // empty')"
check "  and counts them" grep -q 'leave out 2 of 402 rows' "$err"
same "so does predict" "$(measured predict whole disjoint.csv -o s.csv)" "$(measured predict whole overlap.csv -o s.csv --keep user)"
check "  and counts them too" grep -q 'leave out 2 of 402 rows' "$err"
same "  but scores them" "$(cut -d, -f2 overlap.csv)" "$(cut -d, -f1 s.csv)"
same "  also from a pipe" "$(measured predict whole disjoint.csv -o s.csv)" "$(measured predict whole -i - -o s.csv < <(cat overlap.csv))"
mv log.csv away.csv
same "eval needs no training file for that" "$(measured eval whole disjoint.csv)" "$(measured eval whole overlap.csv)"
same "  and gives no warning about it" 0 "$(grep -c 'training files, which are gone' "$err")"
mv away.csv log.csv
(cat ../later.csv && log 1700000900 1 | tail -n 1) >late_row.csv
expect_exit 0 "a file has one late row" "$MTPS" predict whole late_row.csv -o late_scores.csv
check "  and a warning names the run" grep -q "counters already cover.* with the run 'run'$" "$err"
"$MTPS" predict whole --set data.eval=late_row.csv -o leaked.csv >leaked.txt 2>"$err"
check "  and a note says why it has no metrics" grep -q "no metrics are printed" "$err"
"$MTPS" predict whole --set data.eval=../later.csv -o fair.csv >fair.txt 2>"$err"
same "  and only later rows get metrics" "0 1" "$(grep -c auc leaked.txt) $(grep -c auc fair.txt)"
same "  but the other rows keep their scores" "$later" "$(head -n -1 late_scores.csv | checksum)"
same "  also in data.eval" "$(checksum <late_scores.csv)" "$(scores whole --set data.eval=late_row.csv)"
"$MTPS" train m.yaml -q >/dev/null && "$MTPS" export runs/m -o usual &>/dev/null
expect_exit 0 "the bundle of a run in the default directory gets that row" "$MTPS" predict usual late_row.csv -o usual.csv
check "  and names that directory" grep -q "counters already cover.* with the run 'runs/m'$" "$err"

cd ../south || exit 1
same "from another folder, the run reads its own files" "$later" "$(scores ../north/run ../later.csv)"
same "so does its checkpoint" "$later" "$(scores ../north/run/checkpoints/step-* ../later.csv)"
same "and its bundle" "$later" "$(scores ../north/whole ../later.csv)"
expect_exit 0 "an export from there" "$MTPS" export ../north/run -o exported
same_bytes "is the same bundle" exported/*/model.mtps ../north/whole/*/model.mtps
expect_exit 0 "and is verified" "$MTPS" verify-export --ckpt ../north/run --bundle exported --set data.eval.files=../later.csv
run "$MTPS" ckpt merge ../north/run -o merged
same "a merged copy reads the run's files" "$later" "$(scores merged ../later.csv)"
log 1700005000 1000 >../valid.csv
run "$MTPS" calibrate ../north/run ../valid.csv -o calibrated
run env -C ../north "$MTPS" calibrate run ../valid.csv -o calibrated
same "so does a calibrated one" "$(scores ../north/calibrated ../later.csv)" "$(scores calibrated ../later.csv)"
same "and the run's file" "$later" "$(scores ../north/run ../later.csv -c ../north/run/config.yaml)"
expect_exit 0 "which repeats the run from there" "$MTPS" train ../north/run/config.yaml --run-dir again
same "with the same bits" "$(digest ../north/run)" "$(digest again)"

cd ../north || exit 1
log 1700002000 500 >next.csv
expect_exit 0 "a hot start on the next file" "$MTPS" train m.yaml --from run --set data.train=next.csv --run-dir hot --publish hot.versions
(cat ../later.csv && log 1700002100 1 | tail -n 1) >late_row.csv
same "one late row does not cost the other rows the earlier file's counts" "$(scores hot ../later.csv)" \
    "$("$MTPS" predict -q hot.versions late_row.csv | head -n -1 | checksum)"

items 2 | sed -n 1,30p >items.csv
different "a new side table changes the run's scores" "$later" "$(scores run ../later.csv)"
same "and those of the default bundle alike" "$(scores run ../later.csv)" "$(scores whole ../later.csv)"
rm items.csv log.csv
same "without the files, the bundle has all that it needs" "$later" "$(scores whole ../later.csv)"
expect_exit 66 "but no new export can have the table" "$MTPS" export run -o again
check "which names the way out" grep -q -e --without-joins "$err"

"$MTPS" predict -q whole ../later.csv -o scores.csv >/dev/null
for bundle in whole no_table no_counter; do
    ask_server "requests to $bundle that lack an input" $bundle absent_inputs.py $bundle
done
finish

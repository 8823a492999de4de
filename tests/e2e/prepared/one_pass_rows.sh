#!/usr/bin/env bash
# data.one_pass trains on each row once, gives the same bits on any layout, and needs no cache.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/prepared/one_pass_lib.sh"
pass_data

on_any_layout "a folder of small, large and compressed files" plain
same "  its result counts the rows and one epoch" "20000 1.0" "$(json rows <"$out") $(json epochs <"$out")"
trains_once plain
check "  and creates no cache" test ! -e .cache
expect_exit 0 "three threads, with a cache that cannot be created" \
    "${train[@]}" --run-dir threads --set cluster.threads=3 --set data.cache=later.csv/cache
same "  give the same bits" "$(digest plain)" "$(digest threads)"
expect_exit 0 "two servers, and more workers than lanes" \
    ranks 7 "${train[@]}" --servers 2 --run-dir many --set data.cache=later.csv/cache
same "  give the same bits" "$(digest plain)" "$(digest many)"

# steps_of_rows RUN: the step that trained on each row, in the order of the rows.
steps_of_rows() { "$MTPS" ckpt dump --table row "$1" | tail -n +2 | sort -n | cut -d, -f3; }
expect_exit 0 "another seed" "${train[@]}" --run-dir seed --seed 8
different "  gives another order" "$(steps_of_rows plain)" "$(steps_of_rows seed)"

on_any_layout "in the order of the files" ordered --set data.shuffle=false
trains_once ordered
same "  and never on a row before an earlier one" "$(steps_of_rows ordered | sort -ns | checksum)" "$(steps_of_rows ordered | checksum)"

log_rows 1 20000 | gzip -1 >all.csv.gz
on_any_layout "one compressed file that takes several passes, with staleness" stale \
    --set data.train=all.csv.gz --set train.staleness=2 --set train.fresh_steps=5
trains_once stale

# Whole passes have no row, among them the last ones.
on_any_layout "a filter" filtered --set data.shuffle=false \
    --set 'data.train.where=row < 500 or (row > 9000 and row < 15000 and user < 100)'
trains_once filtered 'row < 500 || (row > 9000 && row < 15000 && user < 100)'
expect_error 65 'no row is left' "a filter that selects nothing" "${train[@]}" --run-dir none --set 'data.train.where=row < 0'

# The sample has only the long rows at the start, so the pass is longer than its estimate.
awk 'BEGIN { srand(1); print "row,click,pad"
    for (i = 1; i <= 200000; i++) printf "%d,%d,%s\n", i, (i % 7 < 2), (i < 135000 ? rand() rand() : "") }' | gzip -1 >long.gz
on_any_layout "more rows than estimated" long --set data.train=long.gz --set 'features=[{name: row, key: uint64}]' \
    --set 'model={type: lr}' --set train.batch_size=4096 --set data.shuffle_window=16384 --set 'train.schedule.decay={cosine: {}}'
same_bytes "  are all trained on" <(trained_rows long) <(seq 200000)
check "  the log names the sample" grep -q 'data.train: .* a sample of 131072 rows' "$err"
check "  and warns that the decay ended early" grep -q 'the last steps had the lowest learning rate' "$err"

# ---- bad rows, in a later range of a file
sed -i '7001s/,.*//' logs/b.csv
on_any_layout "a bad row" dirty --set data.bad_rows.max=1
same "  is reported once" "1 1" "$(grep -c 'b\.csv' "$err") $(grep -c 'skipped 1 bad rows* out of 20000' "$err")"
trains_once dirty 'row != 9000'
expect_error 65 'logs/b\.csv' "and ends the job if it is one too many" \
    ranks 3 "${train[@]}" --servers 1 --run-dir strict --set data.bad_rows.max=0

# ---- files that do not suit one pass
# The second range begins in the middle of a quoted cell whose lines look like rows.
{ log_rows 1 2700 300 && printf '2701,1,i1,,1,0,"' && log_rows 1 1200 300 && echo '"' && log_rows 2702 6000 300 | tail -n +2; } >quoted.csv
expect_error 65 'quoted.csv: data.one_pass cannot find where a row begins' "a range without a certain start is an error" \
    "${train[@]}" --run-dir quoted --set data.train=quoted.csv
gzip -1 quoted.csv
expect_exit 0 "  and its hint helps" "${train[@]}" --run-dir compressed --set data.train=quoted.csv.gz
trains_once compressed 'row <= 6000'

{ log_rows 1 0 && log_rows 1 20000 | tail -n +2 | sort -t, -k6,6n; } | gzip -1 >sorted.gz
expect_exit 0 "rows that are sorted by the label" "${train[@]}" --run-dir sorted --set data.train=sorted.gz --set data.eval=later.csv
check "  are named as a cause of the poor model" grep -q 'hardly shuffles sorted files' "$err"

expect_error 64 'data.one_pass cannot be combined with train.epochs above 1' "a second epoch is refused" "${train[@]}" --set train.epochs=2

# ---- counters, in shuffled ranges and in a file whose ranges cannot be told apart
# The ids of the table say which value each row had.
counters=(--set 'data.counters=[{name: n, of: user, time: 1700000000 + row}]' --set 'model={type: lr}'
    --set 'features=[{name: row, expr: "row * 100000 + n", key: uint64}]')
log_rows 1 9000 300 >wide.csv
counted=$(log_rows 1 9000 | awk -F, 'NR > 1 { print $1 * 100000 + n[$2]++ }')
on_any_layout "counters" counted --set data.train=wide.csv "${counters[@]}"
same "  have the values of the whole log" "$counted" "$(trained_rows counted)"
gunzip quoted.csv.gz
expect_exit 0 "counters in a file with a long quoted cell" "${train[@]}" --run-dir recounted --set data.train=quoted.csv "${counters[@]}"
same "  count each row once" 6000 "$(trained_rows recounted | wc -l)"
finish

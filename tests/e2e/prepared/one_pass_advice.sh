#!/usr/bin/env bash
# The log advises data.one_pass when a gigabyte is prepared for a single epoch.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/prepared/one_pass_lib.sh"
pass_data
mkdir large
log_rows 1 2000 5000 >large/0.csv
for i in $(seq 109); do { cat large/0.csv && sed -n "$((i + 1)){p;q}" large/0.csv; } >"large/$i.csv"; done

prepared=("${train[@]}" --set data.one_pass=false --set train.max_steps=1)
advice='with data.one_pass: true, training starts at once'
expect_exit 0 "one epoch over 1.1 GB" "${prepared[@]}" --set data.train=large --run-dir advised
same "  gets the advice once" 1 "$(grep -c "$advice" "$err")"
rm -r .cache
expect_exit 0 "two epochs over them" "${prepared[@]}" --set data.train=large --set train.epochs=2 --run-dir twice
same "  do not get it" 0 "$(grep -c "$advice" "$err")"
rm -r large
expect_exit 0 "one epoch over little data" "${prepared[@]}" --run-dir small
same "  does not get it" 0 "$(grep -c "$advice" "$err")"
finish

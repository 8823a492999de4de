#!/usr/bin/env bash
# A task keeps its weight when a resume finds more labels than the run began with.
#
# tests/e2e/released/stored/quiet_nights.tar.zst has job.yaml and a run of it that 0.11.0 paused after one step. That release took
# each night of the log below for an outage, so only the last of 100 days had labels for `buy`.
# shellcheck disable=SC2154 # out, err: lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

tar --zstd -xmf "$TOP/tests/e2e/released/stored/quiet_nights.tar.zst"
# Clicks follow the user. Purchases are noise, which spoils the shared layers if it weighs too much.
awk 'BEGIN { x = 1; print "id,user,time,click" >"views.csv"; print "id,time" >"buys.csv"
    for (n = 0; n < 20000; n++) { t = 1767571200 + int(n / 200) * 86400 + n % 200 * 200; x = x * 16807 % 2147483647
        printf "%d,u%d,%d,%d\n", n, n % 499, t, n % 499 % 2 >"views.csv"
        if (x % 7 < 3) printf "%d,%d\n", n, t >"buys.csv" } }'
cp -r run paused
expect_exit 0 "the run resumes" "$MTPS" train -q job.yaml --run-dir run
check "and learns the clicks" awk '$1 == "click" && $2 == "auc" { auc = $3 } END { exit !(auc > 0.99) }' "$out"
check "a warning names the other task" grep -q 'task buy has .* times as many labels' "$err"
expect_exit 0 "a copy resumes for some steps" "$MTPS" train -q job.yaml --run-dir paused --set train.max_steps=5
expect_exit 0 "and then to its end" "$MTPS" train -q job.yaml --run-dir paused
same "with the same model" "$(digest run)" "$(digest paused)"

# A followed job begins on a day that has lost nearly all its events.
mkdir views buys
sed '/eval:/d; s/\.csv//; s/1 d/20 min/; s/batch_size: 128/batch_size: 64, lanes: 2/' job.yaml >followed.yaml
awk -F, 'FNR == 1 { header = $0; next }
    { day = int($1 / 200); file = FILENAME; sub(/\.csv/, "/" 100 + day ".csv", file) }
    FILENAME == "buys.csv" && !day && $1 > 12 { next }
    day < 30 { if (!seen[file]++) print header >file; print >file }' views.csv buys.csv
follow=(train -q followed.yaml --follow --set follow.stop_when_idle=0)
expect_exit 0 "a job follows that log" "$MTPS" "${follow[@]}" --run-dir followed
expect_exit 0 "its model is measured" "$MTPS" eval -q --ckpt followed --data views.csv
check "and has learnt the clicks" awk '$1 == "click" && $2 == "auc" { auc = $3 } END { exit !(auc > 0.99) }' "$out"
expect_exit 0 "two workers follow it" ranks 3 "$MTPS" "${follow[@]}" --run-dir shared
same "with the same model" "$(digest followed)" "$(digest shared)"
finish

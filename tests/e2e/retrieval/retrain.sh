#!/usr/bin/env bash
# launch/retrain.sh and `mtps eval --against`, on good and bad days of a drafted feed and of a ranking model.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"

# DAY [TASTES]: a user chooses among 15 of the 300 items, or with TASTES = 0 among all.
day() {
    awk -v day="$1" -v tastes="${2:-1}" 'BEGIN {
        srand(day); print "user_id,item_id,timestamp"
        for (i = 0; i < 900; i++) {
            user = int(rand() * 500); kind = tastes ? user % 20 : int(rand() * 20)
            printf "u%d,i%d,%d\n", user, kind * 15 + int(rand() * 15), 1700006400 + day * 86400 + i * 90
        }
    }'
}
script=$TOP/launch/retrain.sh
retrain() {
    "$script" -c feed.yaml --test test.csv --publish served --keep 2 --set cluster.threads=1 \
        --set tables.default.dim=16 --set train.epochs=4 --set tasks.next.retrieve.negatives=32 "$@"
}
next_day() { mv test.csv "log/$(($1 - 1)).csv" && day "$1" >test.csv; }
versions() { find served -name model.mtps | wc -l; }
runs() { (cd runs/retrain && echo run-*); }
close() { awk -v a="$1" -v b="$2" 'BEGIN { exit !(a > 0 && a - b < 2e-5 && b - a < 2e-5) }'; }
printed() { awk -v task="$1" -v key="$2" '$1 == task { for (i = 3; i < NF; i++) if ($i == key) print $(i + 1) }' "$out"; }

mkdir log
for d in 1 2 3; do day $d >log/$d.csv; done
day 4 >test.csv
expect_exit 0 "a feed is drafted" "$MTPS" init --data log -o feed.yaml --quick

# ---- good days
expect_exit 0 "the first day" retrain
same_count "  is published" 1 "$(versions)"
check "  without the draft's first training" test ! -e runs/retrain/run-1/holdout
expect_exit 0 "the same command again" retrain
same "  neither trains nor publishes" "run-1 1" "$(runs) $(versions)"
rm -r served
expect_exit 0 "  but if the versions are lost" retrain
same "  it publishes that run again" "run-1 1" "$(runs) $(versions)"
next_day 5
expect_exit 0 "the next day" retrain
same "  has a run and a version of its own" "run-1 run-2 2" "$(runs) $(versions)"
check "  the new recall is that of eval" close "$(printed next new)" "$(json 'served.recall@20' <runs/retrain/run-2/test.json)"
different "  and the served one is another" "$(printed next new)" "$(printed next served)"
expect_exit 0 "another seed differs only by noise" retrain --set seed=5 --set cluster.servers=1 --launch "$TOP/launch/local.sh 3"
same_bytes "  and two workers compare as one process does" runs/retrain/run-3/comparison.txt \
    <("$MTPS" eval -q served/3 test.csv --against served/2)
same "  and the oldest run is deleted" "run-2 run-3 3" "$(runs) $(versions)"

# ---- tests that cannot decide
next_day 6
expect_error 65 'has learnt' "a test file among the training files" retrain --test log/5.csv
sed 2,600d log/5.csv >cut.csv
expect_error 65 'has learnt' "  or rows that were copied from them" retrain --test cut.csv
head -n 5 cut.csv >old.csv
expect_error 65 'no later than.* new model' "  also too few to be recognised" retrain --test old.csv
head -n 1 test.csv >empty.csv
expect_error 65 'have 0 rows' "an empty test" retrain --test empty.csv
head -n 9 test.csv >few.csv
expect_error 65 'no task has the 20' "a tiny one" retrain --test few.csv
expect_error 66 'none.csv' "a missing one" retrain --test none.csv
same "  all of which share one training, and publish nothing" "run-3 run-4 3" "$(runs) $(versions)"
expect_error 65 'no later than.* served model' "rows that only the served model has learnt" \
    "$MTPS" eval served/1 log/4.csv --against served

# ---- bad days
printf 'user_id,item\nu1,i1\n' >log/broken.csv
expect_error '64|65' 'broken.csv' "a broken file" retrain
rm log/broken.csv
mkdir noise
for d in 4 5; do day $d 0 >noise/$d.csv; done
expect_error 1 'is worse' "a log whose items do not belong to their users" retrain --set data.train.files=noise
same "  is not published, and the served run is kept" "run-3 run-4 run-5 3" "$(runs) $(versions)"
expect_exit 0 "  unless that is forced" retrain --set data.train.files=noise --force
same_count "  which adds a version" 4 "$(versions)"

# ---- interruptions
printf '#!/bin/sh\nexec "$@" --until 3\n' >stop
chmod +x stop
expect_exit 75 "a training is stopped" retrain --launch ./stop
expect_error 77 'another retrain.sh' "a second command does not start beside one" \
    flock runs/retrain/lock "$script" -c feed.yaml --test test.csv --publish served
expect_exit 0 "the command is repeated" retrain
same "  and finishes that run" "run-5 run-6 5" "$(runs) $(versions)"

next_day 7
echo u1,i15,4000000000 >>log/6.csv
expect_exit 0 "a hot start on the new day, which has one wrong time" retrain --hot --set data.train.files=log/6.csv
check "  begins at the served run" grep -q run-6/ runs/retrain/run-7/hot_start.json
printf 'user_id\nu2\n' >user.csv
run "$MTPS" recommend served -i user.csv --top-k 3
same "  and still knows its users in a request without a time" "0 0" "$code $(grep -c 'does not know' "$err")"
expect_exit 0 "  and if it is repeated" retrain --hot --set data.train.files=log/6.csv
same "  does not learn the day twice" "run-6 run-7 6" "$(runs) $(versions)"

sed -i '$d' log/6.csv
next_day 8
echo newcomer,i15,1700780000 >>test.csv
printf 'user_id\nnewcomer\n' >user.csv
rm -r served
expect_exit 0 "--count-test" retrain --count-test --set tasks.next.retrieve.seen=null
run "$MTPS" recommend served -i user.csv --top-k 299 --drop-seen
same "  gives a history to a user who has only a test row" "0 0" "$code $(grep -c 'does not know' "$err")"
same "  and its item is seen" "300 0" "$(wc -l <"$out") $(grep -c ,i15, "$out")"
expect_exit 0 "  it can be repeated" retrain --count-test --set tasks.next.retrieve.seen=null

# ---- ranking tasks
small_data
rank() { "$script" -c small.yaml --test eval.csv --publish ranker --runs ranked --set cluster.threads=1 --set train.epochs=3 "$@"; }
expect_exit 0 "a ranking model" rank
rows 1 4000 | awk -F, -v OFS=, 'NR > 400 { $6 = 0 } 1' >train.csv
expect_error 1 'is worse' "  is kept when the log has lost most clicks" rank
losses() { # MODEL: the log loss of click for each row
    "$MTPS" predict -q "$1" -i eval.csv -o scores.csv >/dev/null 2>&1
    paste -d, eval.csv scores.csv | awk -F, 'NR > 1 { printf "%.9f\n", -log($6 ? $10 : 1 - $10) }'
}
rows 1 4000 >train.csv
expect_error 1 'is worse' "  or when training is too short" rank --set train.max_steps=5
losses ranked/run-3/candidate >new.txt
losses ranker >old.txt
read -r new old error < <(paste new.txt old.txt | awk '{ a += $1; b += $2; s += ($1 - $2) ^ 2 }
    END { print a / NR, b / NR, sqrt(s - (a - b) ^ 2 / NR) / NR }')
check "  the new loss is that of its scores" close "$(printed click new)" "$new"
check "  and so is the served one" close "$(printed click served)" "$old"
check "  the standard error is at least that of their differences" \
    awk -v a="$(printed click error)" -v b="$error" 'BEGIN { exit !(a > 0.99 * b && a < 4 * b) }'
against=("$MTPS" eval ranked/run-3/candidate eval.csv --against)
expect_exit 0 "guard.tolerance allows a loss" "${against[@]}" ranker --set guard.tolerance=1 --set 'guard.ignore=[click, finish]' --json
same "  and guard.ignore leaves a task out" ignored "$(json verdict <"$out")"
expect_error 66 nowhere "a folder that does not exist is no first day" "${against[@]}" nowhere
expect_error 64 'needs a bundle' "a run cannot be compared" "$MTPS" eval ranked/run-3 eval.csv --against ranker
expect_error 64 'needs a value' "an option without its value" "$script" -c
finish

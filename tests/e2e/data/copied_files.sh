#!/usr/bin/env bash
# A training, validation or test file with the whole text of another is left out, and a begun run keeps its files.
. "${TOP:?}/tests/e2e/lib.sh"
: "${out:?}" "${err:?}"

day() { awk -v seed="$1" 'BEGIN { srand(seed); print "item,pad,click"
    for (i = 0; i < 3000; i++) printf "i%d,%0100d,%d\n", rand() * 50, i, rand() < .3 }'; }
printf 'data: {train: log}\nfeatures: [{name: item}]\ntasks: [click]\nmodel: lr\ntrain: {lanes: 2}\ncluster: {threads: 1}\n' >job.yaml
train() { run "$MTPS" train job.yaml --run-dir "$1" "${@:2}"; }
outcome() { echo "$code $(grep -o '[0-9]* rows to train on' "$err" | sed -n 1p | cut -d' ' -f1) $(grep -c 'is a copy of' "$err")"; }

mkdir log && day 1 >log/1.csv && day 2 >log/2.csv
train clean
train clean-held --set data.holdout=0.2 --set data.user=item --set 'features=[item, pad]'
held_out=$(grep -o 'auc.*' "$out")
cp log/1.csv log/1b.csv && gzip -1 <log/2.csv >log/2b.csv.gz && gzip -9 <log/2.csv >log/2c.csv.gz
train copies
same "plain and compressed copies are left out" "0 6000 1" "$(outcome)"
check "  and named" grep -q 'log/1b.csv is a copy of .*log/1.csv, so it is left out (the first of 3 ' "$err"
same "  which gives the model without them" "$(digest clean)" "$(digest copies)"
train copies
same "the finished run starts again" "0 0" "$code $(grep -c 'added after' "$err")"
expect_exit 0 "two workers" ranks 3 "$MTPS" train -q job.yaml --run-dir shared
same "  give the same model" "$(digest clean)" "$(digest shared)"
train held --set data.holdout=0.2 --set data.user=item --set 'features=[item, pad]'
same "a holdout tests on the same rows" "$(digest clean-held/holdout) $held_out" "$(digest held/holdout) $(grep -o 'auc.*' "$out")"
train split --set data.eval=0.2 --set 'features=[item, pad]'
same "eval reads the rows of the run's test" "$(grep -o 'auc.*' "$out")" "$("$MTPS" eval -q split | grep -o 'auc.*')"
train once --set data.one_pass=true
same "one pass leaves them out too" "0 6000 1" "$(outcome)"
train paused --until 2 && day 3 >log/3.csv && train paused
same "a resumed run leaves out its copies and a new file" "$(digest clean)" "$(digest paused)"

rm log/* && day 1 >log/2.csv && cp log/2.csv "log/2 (1).csv"
train browser --until 1
check "the shorter name stays" grep -q '2 (1).csv is a copy of .*log/2.csv' "$err"
train browser
same "  also when the run resumes" "0 3000 0 0" "$(outcome) $(grep -c ' W ' "$err")"

rm log/* && day 1 | gzip >log/1.csv.gz
train late --until 1 && gzip -dk log/1.csv.gz && train late
same "a run keeps its file if a copy arrives before it" "0 3000 0" "$(outcome)"
sed -i '2000s/,0000/,1000/' log/1.csv && head -1 log/1.csv | tee log/empty.csv >log/void.csv
train similar
same "a file that differs in one byte is no copy, nor is an empty one" "0 6000 0" "$(outcome)"
rm log/* && mkdir log/day=1 log/day=2 && day 1 | tee log/day=1/part.csv >log/day=2/part.csv
train partitions
same "files in different partitions are no copies" "0 6000 0" "$(outcome)"

rm -r log/* && day 1 | awk -F, -v OFS=, '{ $2 = NR == 1 ? "time" : 1700000000 + NR } 1' >log/1.csv && gzip -k log/1.csv
cp log/1.csv log/2.csv && printf 'item,time\ni7,1700009000\n' >ask.csv
train counted --set 'data.counters=[{name: n, of: item, time: time}]' --set 'features=[item, {name: n, bucketize: 4}]'
"$MTPS" export -q counted -o counted.bundle 2>"$err"
for model in counted counted.bundle; do
    same "$model counts each row once" "$(grep -c '^i7,' log/1.csv)" \
        "$("$MTPS" predict -q $model ask.csv --keep n -o - | sed -n '2s/,.*//p')"
done
same "named copies are scored" 9001 "$("$MTPS" predict -q counted log -o - | wc -l)"
expect_exit 0 "  and evaluated" "$MTPS" eval -q counted log/2.csv

rm log/* && mkdir valid test && day 1 >log/1.csv && day 2 >valid/1.csv && day 3 >valid/2.csv && day 4 >test/1.csv && day 5 >test/2.csv
tested=(--set data.valid=valid --set data.eval=test)
metrics() { grep -o 'auc.*' "$out"; }
evaluates() { run "$MTPS" eval -q "$@" && metrics; }
train single "${tested[@]}"
on_test=$(metrics) on_valid=$(evaluates single --on valid)
gzip -k valid/1.csv && cp test/2.csv test/2b.csv
train double "${tested[@]}"
same "data.valid and data.eval leave out their copies" "0 3000 2 $on_test" "$(outcome) $(metrics)"
"$MTPS" export -q double -o double.bundle 2>"$err"
same "  also in eval" "$on_test $on_test $on_valid" "$(evaluates double) $(evaluates double.bundle) $(evaluates double --on valid)"
"$MTPS" export -q single -o single.bundle 2>"$err"
cp -r test named
same "  and among the files that it is given" "$on_test $on_test" "$(evaluates single named) $(evaluates single.bundle named)"
night=("$MTPS" retrain -q job.yaml --test named --publish served --set guard.tolerance=1)
run "${night[@]}" && run "${night[@]}" --seed 5
check "  and in the test of a night" grep -qz 'rows 6000.*pairs 6000' "$out"
check "  whose warning does not blame data.train" grep -q 'the test files: named/2b.csv is a copy' "$err"
same "  but not in predict" "9001 9001" "$("$MTPS" predict -q double -o - | wc -l) $("$MTPS" predict -q double.bundle -o - | wc -l)"
run ranks 3 "$MTPS" train -q job.yaml --run-dir double-shared "${tested[@]}"
same "  on two workers too" "$on_test" "$(metrics)"
train double-once "${tested[@]}" --set data.one_pass=true
same "  and in one pass" "0 3000 2" "$(outcome)"
train double-paused "${tested[@]}" --until 2 && train double-paused "${tested[@]}"
same "  and in a resumed run" "0 0 $on_test" "$code $(grep -c 'added after' "$err") $(metrics)"
rm valid/1.csv && train keeps "${tested[@]}" --until 2 && gzip -dk valid/1.csv.gz && train keeps "${tested[@]}"
same "a run keeps its validation file if a shorter name arrives" "0 0" "$code $(grep -c 'added after' "$err")"
finish

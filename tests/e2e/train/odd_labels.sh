#!/usr/bin/env bash
# Labels that some files lack, and extreme ones. Both must train as an empty cell does.
. "${TOP:?}/tests/e2e/lib.sh"

rows() { # SEED
    awk -v seed="$1" 'BEGIN { srand(seed); print "user,item,click,seconds,w,like"
        for (n = 0; n < 1000; n++) {
            i = int(20 * rand())
            printf "u%d,i%d,%d,%d,%d,%d\n", 50 * rand(), i, rand() < i / 20, 1 + 9 * i * rand(),
                1 + n % 3, rand() < 0.1 + 0.8 * (i % 2)
        } }'
}
put() { # CONDITION COLUMN VALUE
    awk -F, -v OFS=, -v value="$3" "NR > 1 && $1 { \$$2 = value } 1"
}
cat >m.yaml <<'YAML'
version: 2
data: {train: lacking}
features: [{names: [user, item]}]
tasks: {click: {label: click}, like: {label: like}}
model: {type: share_bottom, bottom: {layers: [8]}, towers: {layers: [8]}}
train: {batch_size: 64, lanes: 2, optimizer: {adam: {lr: 0.02}}}
cluster: {threads: 1}
YAML
train() { # FILES OPTION...
    rm -rf run
    "$MTPS" train -c m.yaml --run-dir run --set "data.train.files=[$1]" "${@:2}"
}
alike() { # SENTENCE FILES OTHER-FILES OPTION...
    local expected
    run train "$2" "${@:4}"
    expected=$(digest run || true)
    run train "$3" "${@:4}"
    same "$1" "$expected" "$(digest run)"
}

# ---- columns that some files lack ----

mkdir lacking empty tabs
for day in 1 3; do
    rows $day | cut -d, -f1-4 >lacking/$day.csv
    rows $day | put 1 5 '' | put 1 6 '' >empty/$day.csv
done
rows 2 | tee lacking/2.csv >empty/2.csv
for day in 1 2 3; do tr , '\t' <lacking/$day.csv >tabs/$day.tsv; done

alike "only the middle file has the label" empty lacking
check "  which a warning says" grep -q "has no column 'like', which task like reads" "$err"
expected=$(digest run)
run train tabs --set data.format=tsv
same "TSV is read likewise" "$expected" "$(digest run)"
run ranks 3 "$MTPS" train -c m.yaml --run-dir ranks --set data.cache=other
same "and so on several ranks" "$expected" "$(digest ranks)"
expect_exit 0 "the model is exported" "$MTPS" export --ckpt ranks -o bundle
expect_exit 0 "  and scores all files" "$MTPS" predict --bundle bundle -i 'lacking/[23].csv' -o scores.csv
alike "expressions, present and row_weight" empty lacking \
    --set 'tasks.like={label: like * click > 0, present: w < 3, row_weight: w}'
alike "one pass" empty lacking --set data.one_pass=true
for feature in '{name: w}' '{name: v, column: w, kind: dense}' '{name: v, expr: w + 1}'; do
    alike "only it has the feature $feature" empty lacking --set tasks.like=null \
        --set "features=[{name: item}, $feature]"
    check "  which a warning says" grep -q "has no column 'w', which a feature reads" "$err"
done
expect_error 64 '"ww" is not in the data' "a misspelt feature is refused" train lacking --set 'features=[{name: ww}]'
expect_error 64 "no column 'lkie'" "a misspelt label is refused" train lacking --set tasks.like.label=lkie
expect_error 65 "3.csv: has no column 'like'" "so is a file without any label" \
    train lacking/2.csv,lacking/3.csv --set tasks.click=null
expect_error 65 "3.csv: has no column 'w'" "and one without a column that a feature reads too" \
    train lacking/2.csv,lacking/3.csv --set tasks.like.row_weight=w --set 'features=[{names: [item, w]}]'

# A retrieval task needs no label column, so even an error page is read.
mkdir paged && rows 1 >paged/1.csv && echo '<html>502 Bad Gateway</html>' >paged/2.csv
retrieves=(--set 'features=[{name: item}, {name: w}]' --set 'tasks.next={retrieve: {item: item, user_side: {of: [w]}}}')
expect_exit 0 "a model to start from" "$MTPS" train -c m.yaml --run-dir first --set data.train=empty "${retrieves[@]}"
hot=("$MTPS" train -c m.yaml --set 'hot_start={from: first, mode: all, relearn: true}' "${retrieves[@]}")
expect_exit 0 "a hot start on files that lack one label" "${hot[@]}" --run-dir hot --set data.train=lacking
same "  does not warn of that" 0 "$(grep -c 'which task' "$err")"
run "${hot[@]}" --run-dir hot-page --set data.train=paged
check "a file without any label is named" grep -q "2.csv has no column 'click', which task click" "$err"

expect_exit 0 "held-out files may lack a label" train lacking/2.csv --set data.eval=lacking/1.csv
check "  with a warning" grep -q 'task like: no row has a label' "$err"
expect_exit 0 "  also for mtps eval" "$MTPS" eval --ckpt run
check "  which measures the other task" grep -Eq '^click .*0\.[78]' "$out"
cut -d, -f1-2 lacking/1.csv >unlabelled.csv
expect_error 64 "column" "but not all labels" train lacking/2.csv --set data.eval=unlabelled.csv

touch -d '1 hour ago' lacking/*
expect_exit 0 "a followed log begins with whole passes without the label" \
    train lacking --follow --set 'follow={stop_when_idle: 0, pass_rows: 500, min_rows: 100}'
same "  and no file is left out" 0 "$(grep -c 'left out\|skipp' "$err")"
run "$MTPS" eval --ckpt run --set data.eval=empty/2.csv
check "  and the task is learnt" grep -Eq '^like .*auc +0\.[89]' "$out"

# ---- extreme values ----

extreme() { # SENTENCE CONDITION COLUMN VALUE LOSS [UNITS-PER-SECOND]
    rows 4 | awk -F, -v OFS=, -v unit="${6:-1}" 'NR > 1 { $4 *= unit } 1' >plain.csv
    put "$2" "$3" '' <plain.csv >without.csv
    put "$2" "$3" "$4" <plain.csv >with.csv
    task=(--set "tasks.watch={label: seconds, row_weight: w, loss: $5}")
    alike "$1" without.csv with.csv "${task[@]}"
    check "  with a warning" grep -q 'task watch: .* an extreme' "$err"
}
extreme "one huge label of huber" 'NR == 9' 4 2147483647 huber
extreme "one negative label of mse" 'NR == 9' 4 -99999 mse
extreme "a timestamp in place of a duration" 'NR == 9' 4 1700000000 mse
extreme "one huge weight" 'NR == 9' 5 2147483647 huber
extreme "several markers among milliseconds" 'NR % 100 == 0' 4 2147483647 tweedie 5000
extreme "a marker in each tenth row" 'NR % 10 == 0' 4 4294967295 weighted_logistic
stopped=("$MTPS" train -c m.yaml --run-dir stopped --set data.train=with.csv "${task[@]}")
expect_exit 75 "a run stops" "${stopped[@]}" --until 3
run "${stopped[@]}"
same "  and resumes with its limits" "$(digest run)" "$(digest stopped)"

rows 4 | put 'NR == 9' 5 1000 | awk -F, -v OFS=, 'NR > 1 && NR < 10 { $4 = 10 ^ NR } 1' >tail.csv
expect_exit 0 "a tail without a gap, and the weight of a rare class" train tail.csv --set data.eval=empty/2.csv \
    --set tasks.like.row_weight=w --set 'tasks.watch={label: seconds, loss: huber}'
same "  are not extreme" 0 "$(grep -c extreme "$err")"
check "  and huber starts near the usual labels" grep -Eq '^watch .*mae +[0-9]{2}\.' "$out"

rows 4 | put 1 4 0.01 | put 'NR == 9' 4 199 >sale.csv
expect_exit 0 "a rare sale" train sale.csv --set 'tasks.revenue={label: seconds, loss: mse}' \
    --set train.max_steps=0
check "  gets a warning" grep -q 'revenue: 1 training row has a label beyond' "$err"
run "$MTPS" predict run -i sale.csv -o scores.csv
check "  and is a part of the mean, 0.209" awk -F, 'NR > 1 { sum += $3 } END { exit !(sum > 170 && sum < 250) }' scores.csv

# ---- units ----

rows 5 >units.csv && rows 6 >later.csv
auc_of_like() { train units.csv --set data.eval=later.csv "$@" 2>"$err" | awk '$1 == "like" && $2 == "auc" { print $3; exit }'; }
alone=$(auc_of_like)
for keys in 'loss: huber, huber_delta: 100000' 'loss: mse, weight: 0.5, standardize: true' 'loss: mse'; do
    task=(--set "tasks.watch={label: 1000 * seconds, $keys}")
    check "milliseconds with $keys leave like alone" awk "BEGIN { exit !($(auc_of_like "${task[@]}") > $alone - 0.02) }"
done
cap=$(awk -F, 'NR > 1 { s += $4; q += 1000 * $4 ^ 2 } END { printf "%.2g", 0.25 / (q - s ^ 2) }' units.csv)
check "  with a weight of a quarter over their variance" grep -q "watch has the weight $cap," "$err"
stopped=("$MTPS" train -c m.yaml --run-dir capped --set data.train=units.csv "${task[@]}")
run "${stopped[@]}" --until 3
run "${stopped[@]}"
same "  which a resume keeps" "$(digest run)" "$(digest capped)"
run train units.csv "${task[@]}" --set tasks.watch.weight=1e-10
same "a weight that is small enough stays" "0 1e-10" "$code $(grep '"tasks.watch.weight":' run/decisions.json | json value)"

# ---- advice ----

rows 4 | put 'NR % 2' 6 -1 >unknown.csv
expect_error 65 'outside' "labels of -1 are refused" train unknown.csv
check "  with the remedy" grep -q '^hint: .*present' "$err"
expect_exit 0 "  which works" train unknown.csv --set 'tasks.like.present=like >= 0' \
    --set train.schedule.warmup_steps=160
check "a warm-up that never ends gets a warning" grep -q 'longer than the run of 16, .* 10 %' "$err"
finish

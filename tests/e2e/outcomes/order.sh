#!/usr/bin/env bash
# The order of a log's rows does not change the quality of its model, and a small log gets enough steps.
. "${TOP:?}/tests/e2e/lib.sh"

# About 4 % of the rows are positive, depending on both ids.
awk 'function normal() { return sqrt(-2 * log(1 - rand())) * cos(6.2832 * rand()) }
    BEGIN { srand(1); print "user,item,buy" >"test.csv"
    for (i = 0; i < 1000; i++) { keen[i] = normal(); appeal[i] = normal() }
    for (n = 0; n < 440000; n++) {
        u = int(rand() * 1000); v = int(rand() * 300)
        buy = rand() < 1 / (1 + exp(4 - keen[u] - appeal[v]))
        print u "," v "," buy >(n < 30000 ? "test.csv" : "rows") } }'
log() { echo user,item,buy && cat; }
mkdir split
log <rows >mixed.csv
grep '1$' rows | log >split/positives.csv
grep '0$' rows | log >split/negatives.csv
sort -s -t, -k1,1 rows | log >by-user.csv
head -n 14000 rows | log >small.csv
cat >m.yaml <<'YAML'
version: 2
data: {train: mixed.csv, eval: test.csv}
features: [{names: [user, item]}]
tasks: {buy: {label: buy}}
model: {type: share_bottom, bottom: {layers: [32]}, towers: {layers: [16]}}
cluster: {threads: 1}
YAML

train() { "$MTPS" train m.yaml -q --json --run-dir "$@"; }
metric() { sed -n '/"eval"/,$p' "$1.json" | json "$2"; }
holds() { awk "BEGIN { exit !($1) }"; }
measure() { # RUN option...
    expect_exit 0 "$1 trains" train "$@"
    cp "$out" "$1.json"
}
as_good() { # RUN REFERENCE
    local auc pcoc best
    auc=$(metric "$1" auc) pcoc=$(metric "$1" pcoc) best=$(metric "$2" auc)
    check "  with the AUC of $2" holds "$auc > $best - 0.004"
    check "  and predicts the total within 20 %" holds "$pcoc > 0.8 && $pcoc < 1.2"
}

measure mixed
for seed in 1 2; do
    measure "split-$seed" --set data.train=split --seed "$seed"
    as_good "split-$seed" mixed
done
# The log is a hundred times this window.
tiny=(--set data.shuffle_window=4096)
for source in split by-user.csv; do
    measure "tiny-$source" --set "data.train=$source" "${tiny[@]}"
    as_good "tiny-$source" mixed
done

lanes=(--set data.train=split --set train.lanes=4 "${tiny[@]}")
measure lanes "${lanes[@]}"
as_good lanes mixed
expect_exit 75 "two workers begin that run" \
    ranks 3 "$MTPS" train m.yaml --run-dir parts --servers 1 --until 37 "${lanes[@]}"
expect_exit 0 "  and one process ends it" train parts "${lanes[@]}"
same "  with the same bits" "$(digest lanes)" "$(digest parts)"

small=(--set data.train=small.csv)
measure batch-128 "${small[@]}" --set train.batch_size=128
measure batch-1024 "${small[@]}" --set train.batch_size=1024
check "  and is clearly worse" holds "$(metric batch-1024 auc) < $(metric batch-128 auc) - 0.004"
measure small "${small[@]}"
check "  with the AUC of batch 128" holds "$(metric small auc) > $(metric batch-128 auc) - 0.004"
expect_exit 75 "a run on the small log pauses" train stopped "${small[@]}" --until 5
expect_exit 0 "  and resumes" train stopped "${small[@]}"
same "  to the model of a run without a pause" "$(digest small)" "$(digest stopped)"
measure periods "${small[@]}" --set 'log.every=9 steps' --set 'checkpoint.every=99 steps' --set train.max_steps=999
same "  to that model too, although three keys count steps" "$(digest small)" "$(digest periods)"
for key in max_steps=10 schedule.warmup_steps=10 optimizer.adam.weight_decay=0.5; do
    measure "large-$key" "${small[@]}" --set "train.$key" --set train.batch_size=1024
    measure "$key" "${small[@]}" --set "train.$key"
    check "  no worse than with 1,024 rows" holds "$(metric "$key" auc) >= $(metric "large-$key" auc)"
done
expect_exit 0 "a key that prevents the small batch" "$MTPS" train m.yaml --run-dir few "${small[@]}" --set train.max_steps=3
check "  is named" grep -q "instead of 128, because train.max_steps" "$err"

longer=("${small[@]}" --set train.epochs=2)
measure small "${longer[@]}"
measure batch-128 "${longer[@]}" --set train.batch_size=128
check "an added epoch overfits less than with a written batch" holds "$(metric small logloss) < $(metric batch-128 logloss)"
expect_exit 75 "  and pauses" train stopped "${longer[@]}" --until 150
expect_exit 0 "  and resumes on a server" ranks 2 "$MTPS" train m.yaml --run-dir stopped --servers 1 "${longer[@]}"
same "  with the same bits" "$(digest small)" "$(digest stopped)"
finish

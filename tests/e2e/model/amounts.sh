#!/usr/bin/env bash
# Losses of amounts on awkward days: one without a sale, one with a huge sale, and one in another unit.
. "${TOP:?}/tests/e2e/lib.sh"

day() { # FILE PRICE: 1 of 4 visitors buys in shop 0, and 3 of 4 in shop 1
    awk -v price="$2" 'BEGIN {
        print "shop,spent,most,regular"
        for (i = 0; i < 2000; i++) print i % 2 "," price * (int(i / 2) % 4 <= i % 2 * 2) ",10," i % 2
    }' >"$1"
}
mkdir log
day log/0.csv 0
day log/1.csv 8
day large.csv 8000
day small.csv 0.008
{ cat log/1.csv && echo 1,5000000,10,1; } >huge.csv
cat >job.yaml <<'YAML'
version: 2
data: {train: log/1.csv}
features: [{name: shop}]
tasks: {spent: {label: spent}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 100}
YAML

hot() { # FILE RUN
    "${train[@]}" --run-dir "$loss-$2" --set "data.train.files=$1" --set "hot_start.from=$loss" --set hot_start.mode=all
}
deliver() { # FILE
    mkdir -p "$loss-log" && cp "$1" "$loss-log"
    "${train[@]}" --run-dir "$loss-followed" --follow --set "data.train.files=$loss-log" \
        --set follow.stop_when_idle=0 --set follow.complete=rename --set follow.min_rows=1
}
has_mean() { # RUN MEAN, within a fifth
    "$MTPS" predict --ckpt "$loss-$1" --data log/1.csv -o "$loss-$1.csv" &&
        awk -F, -v mean="$2" 'NR > 1 { x += $1 / 2000 / mean } END { exit !(x > 0.8 && x < 1.2) }' "$loss-$1.csv"
}

for loss in tweedie weighted_logistic completion; do
    train=("$MTPS" train -c job.yaml --set "tasks.spent.loss=$loss")
    [ "$loss" != completion ] || train+=(--set tasks.spent.duration=most)
    expect_exit 0 "$loss trains" "${train[@]}" --run-dir "$loss"
    expect_error 65 'mean training label is 0' "  but not on zeros alone" \
        "${train[@]}" --run-dir "$loss-cold" --set data.train.files=log/0.csv
    expect_exit 0 "  a hot start learns a day without a sale" hot log/0.csv zeros
    check "  and warns of it" grep -q 'have the same label' "$err"
    expect_exit 0 "  a followed job waits for the first sale" deliver log/0.csv
    expect_exit 0 "  and then starts" deliver log/1.csv
    expect_exit 0 "  with a model" "$MTPS" ckpt verify "$loss-followed"
    [ "$loss" != completion ] || continue # a share has no unit

    expect_exit 0 "  a hot start on larger numbers" hot large.csv large
    check "  predicts their mean" has_mean large 4000
    expect_exit 0 "  a hot start on smaller numbers" hot small.csv small
    check "  predicts their mean" has_mean small 0.004
    expect_exit 0 "  a hot start with one huge sale" hot huge.csv huge
    check "  keeps the output" grep -q 'task/spent is kept' "$err"
done

# With so many zeros, the mean is below the standard deviation.
loss=mse
train=("$MTPS" train -c job.yaml --set 'tasks.spent={label: "spent * shop", loss: mse}' --set 'tasks.second={label: regular}')
expect_exit 0 "mse trains beside another task" "${train[@]}" --run-dir mse
expect_exit 0 "  a hot start on the same rows in another unit" hot large.csv large
same "  converts the output, so the other task may skip them" 0 "$(grep -c 'task second skips' "$err")"
check "  and predicts their mean" has_mean large 3000
expect_exit 0 "mse trains on amounts that are all 0" "${train[@]}" --run-dir mse --fresh --set data.train.files=log/0.csv
expect_error 78 'task second skips' "  a hot start on the repaired rows is refused" hot large.csv repaired
check "  with the key that lets both tasks learn them" grep -q 'relearn: true' "$err"
train+=(--set hot_start.relearn=true)
expect_exit 0 "  with relearn" hot large.csv all
same "  no task skips them" 0 "$(grep -c 'task second skips' "$err")"
finish

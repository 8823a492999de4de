#!/usr/bin/env bash
# launch/retrain.sh and launch/daily.sh with the unedited draft of a ranking model, and with a weak model.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"

day() { # DAY ROWS [MEAN LOGIT] [ITS SPREAD]: each day has a channel of its own, and the fourth brings new items
    awk -v d="$1" -v rows="$2" -v mean="${3:--1}" -v spread="${4:-2}" 'BEGIN { srand(d); print "ts,user_id,item_id,channel,click"
        for (n = 0; n < rows; n++) { i = int(rand() * 60)
            printf "%d,u%d,i%d,c%d,%d\n", 1700000000 + 86400 * (d + n / rows), rand() * 100, i + 60 * (d > 3), d + rand() * 9,
                rand() < 1 / (1 + exp(-mean - spread * (i / 30 - 1))) } }'
}
retrain() { "$TOP/launch/retrain.sh" --test test.csv --set cluster.threads=1 "$@"; }
mkdir log
for d in 1 2 3; do day $d 1500 >log/$d.csv; done
day 4 1500 >test.csv
expect_exit 0 "a ranking model is drafted" "$MTPS" init --quick --data log --label click -o m.yaml
echo 'hot_start: {new_task: {ramp: 5}}' >>m.yaml

expect_exit 0 "the first day ignores the keys of hot starts" retrain -c m.yaml --publish served --hot
mv test.csv log/4.csv && day 5 1500 >test.csv
expect_exit 0 "the next day" retrain -c m.yaml --publish served --hot
run "$MTPS" eval runs/retrain/served log/4.csv --json
check "  is learnt" test "$(json learnt <"$out")" -gt 750
sed -i '1i # A new comment moves every line.' m.yaml
expect_exit 0 "a new comment" retrain -c m.yaml --publish served --hot
check "  trains nothing" grep -q 'Nothing is new' "$out"
gzip log/1.csv && before=$(ls served)
expect_exit 0 "an old file is compressed" retrain -c m.yaml --publish served --hot
same "  which publishes nothing" "$before" "$(ls served)"
gunzip log/1.csv.gz
LD_PRELOAD=$BUILD/tests/libmtps_faults.so FAULTS='flock * ENOLCK -1 0;' \
    expect_exit 0 "a file system without locks" retrain -c m.yaml --publish served --hot
echo 'the checksum of another release' >runs/retrain/served/settings
expect_exit 0 "a night without new rows after an upgrade" retrain -c m.yaml --publish served --hot --set data.bad_rows.max=7
same "  learns no row again" 0 "$(json steps <runs/retrain/served/result.json)"

counted=(--set data.time=ts --set 'data.counters=[{name: rate, of: item_id, mean: click, half_life: 2 d}]'
    --set 'features=[{name: rate, kind: dense, default: mean, transform: [standardize]}, {name: user_id}]')
daily() { "$TOP/launch/daily.sh" -c m.yaml --set cluster.threads=1 --set 'data.train.files=log/${day}.csv' "$@"; }
expect_exit 0 "daily.sh steps through the draft" daily --runs drafted 1 2
check "  with a good AUC" awk 'END { exit !($5 > 0.65) }' drafted/daily.tsv
cat >m.yaml <<'YAML'
version: 2
data: {train: {files: good.csv}}
features: [{name: item_id}]
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 128}
YAML
expect_exit 0 "a model with counters" daily "${counted[@]}" 1 2
run "$MTPS" eval runs/daily/day-1 log/2.csv --set data.eval_counters=continued --json
same "  is measured with yesterday's counts" "$(printf %.5f "$(json auc <"$out")")" "$(tail -n 1 runs/daily/daily.tsv | cut -f 5)"
run "$MTPS" data prepare -c m.yaml --set data.train=test.csv --set data.cache=runs/daily/cache
run "$MTPS" data cache ls --dir runs/daily/cache
check "its cache has some old data" grep -q test.csv "$out"
find runs/daily/cache -exec touch -d yesterday {} +
expect_exit 0 "a later day" daily "${counted[@]}" 3
run "$MTPS" data cache ls --dir runs/daily/cache
same "  removes that" "0 0" "$code $(grep -c test.csv "$out")"

# All that a model can know of these clicks is worth less than 2 % of its loss.
day 1 100000 -4 0.7 >good.csv
day 2 100000 -3.92 0 >broken.csv
day 3 100000 -4 0.7 >test.csv
weak=(-c m.yaml --publish weak --runs weak_runs)
expect_exit 0 "a weak model" retrain "${weak[@]}"
expect_error 1 'is worse' "  is not replaced by a random one" retrain "${weak[@]}" --set data.train=broken.csv
expect_exit 0 "  but by one with another seed" retrain "${weak[@]}" --set seed=9
finish

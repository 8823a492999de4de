#!/usr/bin/env bash
# Times in digits and equal numbers in two spellings give one warning, wherever an expression reads them,
# and also from the cache. Drafts read such times, and the files of data frames, correctly.
. "${TOP:?}/tests/e2e/lib.sh"
: "${out:?}" "${err:?}"

# `elapsed` passes 19990101, and `stamp` has the hours of 25 days as yyyymmddhh.
awk 'BEGIN {
    srand(1)
    print "user_id,item_id,elapsed,stamp,paid,price,click"
    for (n = 0; n < 600; n++)
        printf "u%d,i%d,%d,202601%02d%02d,%.2f,19.9,%d\n", rand() * 30, rand() * 40, 19990000 + 7 * n,
            1 + n / 24, n % 24, 19.9 - n % 2, rand() < .4
}' >log.csv
printf '%s\n' item_id,old,new,since,brand i1,1.50,1.5,2026010100,a i2,2,2,2026010101,b i3,3,3,2026010102,b >items.csv
cat >job.yaml <<'YAML'
version: 2
data: {train: {files: log.csv}}
features: [{name: user_id}]
tasks: {click: {label: click}}
model: lr
cluster: {threads: 1}
YAML
runs=0
warns() { # LINES PATTERN SETTING...
    local setting from options=()
    for setting in "${@:3}"; do options+=(--set "$setting"); done
    for from in files cache; do
        expect_exit 0 "${*:3}" "$MTPS" train -q job.yaml --run-dir "runs/$((++runs))" "${options[@]}"
        same "  gives $1 warnings from the $from" "$1" "$(grep -c -- "$2" "$err")"
    done
}
warns 1 'write paid + 0 == price' 'tasks.click.label=click or paid == price'
warns 1 'write paid + 0 != price' 'data.train.where=paid != price'
warns 1 'write elapsed + 0.5' 'data.time=elapsed + 0'
warns 0 'two ways' 'data.time=elapsed + 0.5'
warns 1 'write elapsed + 0.5' 'features=[{name: h, kind: dense, expr: hour(elapsed + 0)}]'
warns 1 "'stamp' look like yyyymmddhh" data.time=stamp
warns 1 "'stamp' look like yyyymmddhh" 'data.train.where=seconds(stamp) > 0'
warns 2 'two ways' 'data.time=elapsed + 0' 'features=[{name: n, kind: dense}]' \
    'data.counters=[{name: n, of: user_id, where: paid == price}]'
warns 2 "old + 0\|'since' look like" data.time=stamp 'features=[{name: brand}]' \
    'data.joins=[{files: items.csv, key: item_id, where: old == new or 1, as_of: since}]'
warns 1 "'since' look like" data.time=stamp 'tasks.click.label=click or coalesce(bought, 0)' \
    'data.joins=[{files: items.csv, key: item_id, events: {time: since, wait: 1s, flag: bought}}]'
warns 1 "'user_id' from column 2, but the header has it in column 1" data.header=true \
    'data.columns=[a, user_id, c, d, e, f, click]'
warns 0 'the header has' data.header=true 'data.columns=[user_id, b, c, d, e, f, click]'

cut -d, -f1,2,4,7 log.csv | sed 1s/stamp/timestamp/ >hours.csv
expect_exit 0 "a draft for yyyymmddhh" "$MTPS" init --data hours.csv --label click --quick -o hours.yaml
expect_exit 0 "  trains" "$MTPS" train hours.yaml --set cluster.threads=1
check "  on the right days" grep -q 2026-01-01 "$err" "$out"
same "  without a warning" 0 "$(grep -c 'look like' "$err")"
cut -d, -f1-3 log.csv >events.csv
expect_exit 0 "a draft for elapsed seconds" "$MTPS" init --data events.csv --time elapsed --quick -o feed.yaml
check "  adds a fraction" grep -q 'time: "elapsed + 0.5"' feed.yaml

# Both tables have the index of a data frame, and only the items have dates.
awk -F, -v OFS=, '{ print (NR > 1 ? NR : ""), $1, $2, $7 }' log.csv >frame.csv
awk 'BEGIN { print ",item_id,added"; for (i = 0; i < 40; i++) printf "%d,i%d,%d-03-01\n", i, i, 1985 + i }' >dated.csv
expect_exit 0 "a draft for data frames" "$MTPS" init --data frame.csv --join dated.csv:item_id --label click --quick -o frame.yaml
same "  is not split by the items' dates" 0 "$(grep -c 'newest(' frame.yaml)"
check "  has them as a feature" grep -q 'name: added, expr' frame.yaml
expect_exit 0 "  trains" "$MTPS" train -q frame.yaml --set cluster.threads=1
for file in frame log; do expect_exit 0 "  scores $file.csv" "$MTPS" predict runs/frame $file.csv -o $file.scores.csv; done
check "  finds columns by name" cmp frame.scores.csv log.scores.csv

# An index of times is data, so the draft lists it as col1.
awk -F, -v OFS=, '{ print (NR > 1 ? "2026-01-" substr($4, 7, 2) " " substr($4, 9) ":00:00" : ""), $1, $2, $7 }' log.csv >timed.csv
awk -F, -v OFS=, '{ print $1, $3, $2, $4 }' timed.csv >swapped.csv
cut -d, -f1-3 swapped.csv >fewer.csv
sed 's/$/,more\r/' swapped.csv >more.csv
sed 1s/,// timed.csv >short_header.csv
expect_exit 0 "a draft for an index of times" "$MTPS" init --data timed.csv --label click --quick -o timed.yaml
expect_exit 0 "  trains" "$MTPS" train -q timed.yaml --set cluster.threads=1
expect_exit 0 "  scores its log" "$MTPS" predict runs/timed timed.csv -o timed.scores.csv
for file in swapped fewer more short_header; do
    expect_exit 0 "  scores $file.csv" "$MTPS" predict runs/timed $file.csv -o $file.scores.csv
    same "    without a warning" 0 "$(grep -c 'the header has' "$err")"
    check "    as its log" cmp timed.scores.csv $file.scores.csv
done
sed 1s/,// swapped.csv >short_swapped.csv
expect_exit 0 "  scores swapped columns below a short header" "$MTPS" predict runs/timed short_swapped.csv
check "    with a warning" grep -q "'user_id' from column 2, but the header has it in column 3" "$err"
finish

#!/usr/bin/env bash
# A model learns the popularity of the newest rows, with the same bits on every route. unit.trends has
# the values.
. "${TOP:?}/tests/e2e/lib.sh"

# A user reads one of 4 topics. A topic gets a new story every hour, which lives for 8 hours.
awk 'BEGIN {
    srand(1)
    for (row = 0; row < 12400; row++) {
        file = row < 12000 ? "day" int(row / 4000) ".csv" : "test.csv"
        if (!(file in begun)) print "user,item,time,event" >file
        begun[file]
        user = int(rand() * 80); hour = row < 12000 ? int(row / 200) : 59
        print "u" user ",i" 4 * (hour + int(rand() * 8)) + user % 4 "," 1700000000 + 18 * row "," (rand() < 0.2 ? "share" : "read") >file
    } }'
awk 'BEGIN { print "item,topic"; for (i = 0; i < 290; i++) print "i" i "," i % 4 }' >items.csv
cat >job.yaml <<'YAML'
version: 2
data: {train: {files: [day0.csv, day1.csv, day2.csv]}, user: user, time: time}
features: [{names: [user, item]}]
tables: {default: {dim: 8}}
tasks:
  next: {retrieve: {item: item, negatives: 64, seen: none}}
  share: {label: 'event == "share"', weight: 0.2, retrieve: {}}
metrics: {top_k: [8]}
train: {batch_size: 128, lanes: 2, epochs: 3}
cluster: {threads: 1}
YAML
train=("$MTPS" train -c job.yaml --run-dir)
has_trends() { check "  it has trends" grep -q "popularity fades with a half-life" "$err"; }

# ---- what it learns
last_hour_recall=$(tail -n 200 day2.csv | cut -d, -f2 | sort | uniq -c | sort -k1,1nr -k2 | awk -F'[ ,]+' '
    NR == FNR { if (FNR <= 8) top[$NF]; next }
    FNR > 1 && !(($1, $2) in met) { met[$1, $2]; wanted[$1]++; found[$1] += $2 in top }
    END { for (u in wanted) { sum += found[u] / wanted[u]; n++ } print sum / n }' - test.csv)
recall_of() { json recall@8 <"$1/result.json"; }
doubles() { awk -v a="$1" -v b="$2" 'BEGIN { exit !(b > 0 && a > 2 * b) }'; }
MTPS_VERBOSE=1 expect_exit 0 "a model of short-lived items" "${train[@]}" feed --set data.eval=test.csv
has_trends
check "  and twice the recall of the last hour's most read" doubles "$(recall_of feed)" "$last_hour_recall"
expect_exit 0 "one that knows no times" "${train[@]}" timeless --set data.eval=test.csv --set data.time=null
check "  has less than half of that" doubles "$(recall_of feed)" "$(recall_of timeless)"

# ---- the same bits
same_bits() { # NAME OPTION...
    local options=(--set train.epochs=1 "${@:2}")
    MTPS_VERBOSE=1 expect_exit 0 "$1: one thread" "${train[@]}" "$1" "${options[@]}"
    has_trends
    expect_exit 75 "  some steps on three threads" "${train[@]}" "$1.parts" "${options[@]}" --until 10 --set cluster.threads=3
    expect_exit 0 "  and the rest on two workers" ranks 3 "${train[@]}" "$1.parts" "${options[@]}" --servers 1
    same "  give the same model" "$(digest "$1")" "$(digest "$1.parts")"
}
table=(--set 'data.joins=[{files: items.csv, key: item}]' --set tasks.next.retrieve.catalogue=table)
same_bits cold
same_bits table "${table[@]}"
same_bits hot --set 'hot_start={from: table, mode: all, relearn: true}' --set 'data.train.files=[day2.csv]' "${table[@]}"
same_bits one_pass --set data.one_pass=true

mkdir log
follow=(--follow --set data.train.files=log --set follow.stop_when_idle=0 --set follow.complete=rename --set follow.pass_rows=4000)
cp day0.csv log
expect_exit 0 "a followed job" "${train[@]}" followed "${follow[@]}"
cp day[12].csv log
expect_exit 0 "  goes on" "${train[@]}" followed "${follow[@]}"
expect_exit 0 "  and is evaluated" "$MTPS" eval followed test.csv --json
check "  it has the popularity of the end of its last pass" doubles "$(json recall@8 <"$out")" "$last_hour_recall"
expect_exit 0 "a replay on two workers" ranks 3 "$MTPS" train -c followed/config.yaml --run-dir replayed --replay followed --servers 1
same "  gives the same model" "$(digest followed)" "$(digest replayed)"
finish

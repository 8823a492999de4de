#!/usr/bin/env bash
# No single user makes an item popular, and training names the ids that dominate a log.
. "${TOP:?}/tests/e2e/lib.sh"

# 200 users have 20 of 300 items each, and prefer one of five kinds. The items from i290 on are rare.
end=1702000000
awk 'BEGIN { srand(1); for (u = 0; u < 200; u++) for (k = 0; k < 20;) {
    i = int(300 * rand() ^ 2); if ((u, i) in had || (i % 5 != u % 5 && rand() > 0.05)) continue
    had[u, i]; k++; printf "u%d,i%d,%d\n", u, i, 1700000000 + int(2000000 * rand()) } }' >people
burst() { # USER ROWS ITEMS TIME: the user goes round the last so many items
    awk -v u="$1" -v n="$2" -v m="$3" -v t="$4" 'BEGIN { for (k = 0; k < n; k++) printf "%s,i%d,%d\n", u, 299 - k % m, t + k }'
}
as_log() { echo user,item,time && sort -t, -k3,3n "$@"; }
as_log people >clean.csv
burst bot 300 1 $end | as_log - people >monitor.csv
burst bot 900 3 $((end - 1000000)) | as_log - people >middle.csv
burst bot 600 300 $end | as_log - people >crawler.csv
burst bot 80 1 $end | as_log - people >reloads.csv
awk -F, '{ print "guest," $2 "," $3 + 1 }' people | as_log - people >guests.csv
awk -F, 'NR % 3 == 0 { print $1 ",unset," $3 + 1 }' people | as_log - people >placeholder.csv
printf 'user\nnobody\n' >stranger.csv
{ echo user && seq -f u%g 0 199; } >users.csv
printf 'user,item,time\nnobody,i299,%d\n' $((end + 5000)) >rare.csv
cat >job.yaml <<'YAML'
version: 2
data: {train: {files: clean.csv}, user: user, time: time}
features: [{names: [user, item]}]
tables: {default: {dim: 16}}
tasks: {next: {retrieve: {item: item, negatives: 64}}}
train: {batch_size: 64, epochs: 2, lanes: 2}
cluster: {threads: 1}
follow: {complete: rename, settle: 0, min_rows: 1, stop_when_idle: 0}
guard: {passes: "off", models: "off"}
YAML
train() { expect_exit 0 "the run $1" "$MTPS" train -c job.yaml --run-dir "$1" --set "data.train.files=$2" "${@:3}"; }
names() { same "  names: ${1:-nobody}" "ids${1:+ $1}" "$(sed -n 's/.*retrieve: one [a-z]*, "\([^"]*\)".*/\1/p' "$err" | xargs echo ids)"; }
lists() { "$MTPS" recommend "$1" -i "$2" --top-k 10 2>/dev/null | tail -n +2 | cut -d, -f2; }
is_unmoved() { same "  and a stranger gets the usual items" "$(lists "${2:-clean}" stranger.csv | sort)" "$(lists "$1" stranger.csv | sort)"; }

# ---- a finished log
train clean clean.csv
names ""
for log in monitor middle crawler reloads; do
    train $log $log.csv
    names bot
    is_unmoved $log
done
check "few known users get the monitor's item" awk '$1 == "i299" { n++ } END { exit NR != 2000 || n > 50 }' <(lists monitor users.csv)
expect_exit 0 "that item as a target" "$MTPS" eval monitor rare.csv
check "  is found by neither baseline" grep -q 'lately.recall@20 0.00000 .*popular.recall@20 0.00000' "$out"
train guests guests.csv
names guest
is_unmoved guests
train placeholder placeholder.csv
names unset
train advised placeholder.csv --set "data.train.where=$(sed -n 's/.*data.train.where: //p' "$err")"
names ""
is_unmoved advised
train untimed clean.csv --set data.time=null
train untimed_bot middle.csv --set data.time=null
is_unmoved untimed_bot untimed
expect_exit 0 "two workers" ranks 3 "$MTPS" train -c job.yaml --run-dir ranks --set data.train.files=middle.csv --servers 1
same "  give the same model" "$(digest middle)" "$(digest ranks)"

# ---- later runs, and erasing
burst bot 300 1 $((end + 300)) | as_log >later.csv
train hot '[monitor.csv, later.csv]' --set 'hot_start={from: monitor, mode: all}'
is_unmoved hot
expect_exit 0 "the bot is erased" "$MTPS" forget monitor --id user=bot
is_unmoved monitor
train erased monitor.csv --set 'hot_start={from: monitor, mode: all}'
is_unmoved erased

mkdir log
cp clean.csv log/0.csv
for pass in 1 2 3 4; do burst bot 100 1 $((end + 100 * pass)) | as_log >log/$pass.csv; done
train followed log --follow --set train.epochs=1 --set follow.pass_rows=200
names bot
is_unmoved followed
finish

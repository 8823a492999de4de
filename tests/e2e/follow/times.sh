#!/usr/bin/env bash
# No wrong time, pause, restart or missing folder costs a followed job its labels, counters or
# embedding rows, and none makes it learn a false label.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/follow/follow_lib.sh
. "$TOP/tests/e2e/follow/follow_lib.sh"

t0=1700000000
year=8760
put() { mkdir -p "$(dirname "$1")" && cat >incoming && mv incoming "$1"; }
# Hour H has the rows H * 100 to H * 100 + 99, 36 s apart. The even ones are liked after 20 s.
hour() { # HOUR [HOURS THAT ITS TIMES ARE WRONG BY]
    awk -v h="$1" -v off="${2:-0}" -v t0=$t0 'BEGIN { print "row,user,t"
        for (i = h * 100; i < h * 100 + 100; i++) printf "%d,%d,%.0f\n", i, i % 10, t0 + 36 * i + 3600 * off }'
}
likes() { hour "$@" | awk -F, 'NR == 1 { print "row,t" } NR > 1 && $1 % 2 == 0 { printf "%d,%.0f\n", $1, $3 + 20 }'; }
log_of() { # KIND HOUR...
    local h
    for h in "${@:2}"; do "${1/rows/hour}" "$h" | put "$story/$1/$(printf %03d "$h").csv"; done
}
both() { log_of rows "$@" && log_of likes "$@"; }

cat >job.yaml <<'YAML'
data:
  time: t
  joins: [{files: likes, key: row, events: {wait: 1 min, flag: liked}}]
  counters: [{name: since, of: user, time: t, gives: seconds}]
features:
  - {name: row, key: uint64}
  - {name: pause, expr: "row * 10 + (coalesce(since, 0) == 360)", key: uint64}
  - {name: recent, column: row, key: uint64}
tables: {default: {init: zero}, recent: {evict: {unseen: 20 h}}}
tasks: {odd: {label: "row % 2"}, like: {label: liked}}
model: {type: lr}
train: {batch_size: 100}
cluster: {threads: 1}
guard: {passes: "off", models: "off"}
follow: {complete: rename, settle: 0, poll: 50 ms, min_rows: 1}
YAML
begin() { # STORY
    story=$1
    command=("${catch_up[@]}" --run-dir "$story/run" --set "data.train=$story/rows" --set "data.joins.0.files=$story/likes")
}
go_on() { expect_exit 0 "$1" "${command[@]}" "${@:2}"; }
faulty() { # RULES SENTENCE [OPTION...]
    expect_exit 0 "$2" env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS="$1" "${command[@]}" "${@:3}"
}
dump() { "$MTPS" ckpt dump --table "$1" "$story/run" | tail -n +2; }
hours() { sort -n | uniq -c | awk '$1 >= 90 { print $2 }' | paste -sd' '; }
# The sign of a row's weight for `like` is the label that it was trained on.
labelled() { dump row | awk -F, '$5 != 0 { print int($1 / 100) }' | hours; }
false_labels() { dump row | awk -F, '{ n += $5 != 0 && ($5 > 0) == $1 % 2 } END { print (NR ? n : "no rows") }'; }
learnt() { dump row | awk -F, '{ print int($1 / 100) }' | hours; }
kept() { dump recent | awk -F, '{ print int($1 / 100) }' | hours; }
counted() { dump pause | awk -F, '$1 % 10 { print int($1 / 1000) }' | hours; }
list() { seq -s ' ' "$@"; }

begin wrong
both 0 1 2 3 4 5 6 7 8 9
hour 5 $((50 * year)) | put wrong/rows/005.csv
hour 6 -$year | put wrong/rows/006.csv
hour 3 | awk -F, -v OFS=, 'NR == 50 { $3 = 0 } NR == 60 { $3 = 1800000000 } 1' | put wrong/rows/003.csv
likes 90 $year | put wrong/likes/009a.csv
hour 10 | put wrong/rows/010.csv
mv wrong/rows/006.csv 006.csv
go_on "rows, files and events with wrong times"
check "  are reported" grep -q 'time (data.time) of 2 rows is far' "$err"
same "  and release no rows before their events have come" "0 1 2 3 4 7 8" "$(learnt)"
mv 006.csv wrong/rows
both 11 12
log_of likes 10 13
go_on "the log goes on"
check "  past a delivery that is years ahead" grep -q 'hours ahead of the clock of the log' "$err"
same "  every hour is learnt" "$(list 0 12)" "$(learnt)"
same "  the sound ones with their labels" "0 1 2 3 4 $(list 7 12)" "$(labelled)"
same "  none of which is false" 0 "$(false_labels)"
same "  and nothing is evicted" "$(list 0 12)" "$(kept)"
both 14 15 16
log_of rows 13
go_on "after that delivery"
same "  counters run again" "14 15" "$(counted | grep -o '14.*')"
expect_exit 0 "a replay" "$MTPS" train -c wrong/run/config.yaml --replay wrong/run --run-dir again
same "  has the same bits" "$(digest wrong/run)" "$(digest again)"

begin strays
both 0 1 2 3 4 5 6 7
likes 2 | awk -F, -v OFS=, 'NR > 1 && NR < 6 { print $1 + 1, $2 + 7 * 3600 } 1' | put strays/likes/002.csv
go_on "some events are hours ahead"
log_of rows 8
go_on "  and the log comes near them"
same "  but they release no rows" "$(list 0 6)" "$(learnt)"

begin zone
both 0 1 2 4 5
log_of rows 3
likes 3 8 | put zone/likes/003.csv
go_on "a whole file of events is hours ahead"
both 6 7 8 9
go_on "  and the log goes on"
log_of rows 10
go_on "  until a new process finds it near"
same "  but it releases no rows" "$(list 0 8)" "$(learnt)"

begin pause
both 0 1 2 3 720 721 722
go_on "a pause of a month"
same "  holds no rows up" "0 1 2 3 720 721" "$(labelled)"
same "  and evicts nothing before it has lasted" "0 1 2 3 720 721" "$(kept)"
both 723 724 725 726 727 728
go_on "once it has lasted"
check "  it is believed" grep -q 'for several passes, so the clock of the log moves to the new time' "$err"
same "  and the old ids go, but for those of the last pass before it" "3 $(list 720 727)" "$(kept)"

unjoined=(--set 'data.joins=[]' --set tasks.like=null)
one_file() { for h; do hour "$h"; done | sed '1!{/^row/d}' | put "$story/rows/$(printf %03d "$1").csv"; }

begin outage
log_of rows 0 1 2 {721..728}
one_file 3 4 5 720
go_on "a delivery that ends after a pause" "${unjoined[@]}"
same "  keeps its new ids when the clock jumps" "3 4 5 $(list 720 728)" "$(kept)"

# The clock jumps with the last delivery of each day.
for pass_rows in 100 60; do
    begin "evenings-$pass_rows"
    log_of rows {0..3} {24..27} {48..51} {72..75}
    go_on "a log of four hours a day, in passes of $pass_rows rows" "${unjoined[@]}" --set follow.pass_rows=$pass_rows
    same "  evicts the earlier days, but for the last pass" "$(list 72 75)" "$(kept | sed 's/^51 //')"
done

# The ids of the hours 0 to 3 return after 18 hours, which is within the period.
begin cut
log_of rows 0 1 2 3
one_file {4..27}
go_on "a delivery of a day in many passes" "${unjoined[@]}" --set follow.pass_rows=100 \
    --set 'features.2={name: recent, expr: "if(row < 100, 99, floor(row / 100) % 18)", key: uint64}'
same "  evicts no id that a later pass has" "1,200 2,200 3,200" "$(dump recent | cut -d, -f1,2 | grep '^[123],' | sort | paste -sd' ')"
same "  but an old one at its end" 0 "$(dump recent | grep -c '^99,')"

begin endless
log_of rows {0..26}
go_on "passes that all end inside a delivery" "${unjoined[@]}" --set follow.pass_rows=199 --set follow.min_rows=199
same "  evict too, one pass later" "$(list 2 24)" "$(kept)"

begin accepted
both 0 1 2 3 4 5 6 7 8 9
go_on "a log"
request accepted/run '{"kind": "rollback", "pass": 4, "last": 8}'
go_on "  of which five hours are rolled back"
request accepted/run '{"kind": "accept", "pass": 4}'
both 10 11
go_on "  and the first is accepted again"
same "  counts on from the newest rows" "9 10" "$(counted | grep -o '9.*')"

begin order
log_of likes $(seq 2 12)
log_of rows 8 9 10 11
go_on "a log of which the end comes first"
log_of rows 0 3 4 5 6
rm order/likes/005.csv
go_on "  and the beginning later"
same "  has labels wherever there are events" "3 4 6 8 9 10 11" "$(labelled)"
same "  and no false ones" 0 "$(false_labels)"
check "  with a warning" grep -q 'rows get no labels from the event log order/likes' "$err"

likes 6 | sed 's/^6/9/' | put order/likes/late.csv
log_of rows 7
go_on "  and events that come after their rows"
check "  are reported" grep -q 'events of order/likes arrived after the rows' "$err"
rm order/rows/007.csv

begin gap
both 0 1 2 5 6 7
log_of rows 3 4
go_on "an event log with a gap"
same "  labels no row whose window overlaps it" 0 "$(dump row | awk -F, '$1 >= 297 && $1 <= 500 && $5 != 0' | wc -l)"
same "  and warns of each pass" "3 100 100 1" "$(sed -n 's/.*pass [0-9]*: \([0-9]*\) rows get no labels.*/\1/p' "$err" | paste -sd' ')"
same "  but those before" "0 1 2 5 6" "$(labelled)"

# The broken file is written last. Beside a second writer only its name tells its time, and with a
# name out of order only the hole that it leaves.
for clue in name hole; do
    begin "broken_$clue"
    log_of rows 0 1 2 3 4 5
    log_of likes 0 1
    if [ $clue = name ]; then
        likes 2 | awk 'NR % 2' | put "$story/likes/002.csv"
        log_of likes 3 4 5
        likes 2 | awk 'NR % 2 == 0' | sed '1i id,t' | put "$story/likes/002b.csv"
    else
        likes 2 | sed '20,$d' | put "$story/likes/002.csv"
        likes 2 | sed 2,40d | put "$story/likes/002b.csv"
        log_of likes 3 4 5
        likes 2 | sed -n '1p; 20,40p' | gzip >whole.gz
        head -c 60 whole.gz | put "$story/likes/x.csv.gz"
    fi
    go_on "a broken file of events among later ones, placed by its $clue"
    same "  holds up the rows of its time" 0 "$(learnt | sed 's/^0 1$/0/')"
    go_on "  until the timeout" --set data.joins.0.events.timeout=0
    same "  after which they have no false labels" "0 1 2 3 4 5, 0" "$(learnt), $(false_labels)"
    same "  and other rows have theirs" "0 4" "$(labelled | grep -o '[024]' | paste -sd' ')"
done

begin aside
both 0 1 2 3 4 5 6 7 8 9
go_on "a log"
request aside/run '{"kind": "rollback", "pass": 5, "last": 9}'
go_on "  whose last hours are not learnt"
for h in 10 11 12; do
    both $h
    go_on "  goes on in hour $h"
    same "  with no word of a wrong time" 0 "$(grep -cE 'clock of the log|far from that of the other rows' "$err")"
done

begin away
both 0 1 2
go_on "an event log"
both 3 4 5
mv away/likes elsewhere
go_on "  whose folder is away" --set data.joins.0.events.timeout=0
same "  delays rows" "0 1" "$(learnt)"
mv elsewhere away/likes
faulty 'write joins/incomplete ENOSPC -1 0;' "  and so does a full disk"
same "  with a warning" "0 1, 1" "$(learnt), $(grep -c 'rows wait until the events of away/likes can be copied' "$err")"
faulty "clock * -$((20 * year * 3600000)) -1 0;" "a host whose clock is behind the log goes on"
same "  and loses no label" "$(list 0 4)" "$(labelled)"

begin stall
both 0 1
log_of rows 2 3
go_on "an event log that stalls"
same "  holds rows up" 0 "$(learnt)"
go_on "  also in the next process"
same "  whose wait began in the first" 1 "$(records stall/run wait | wc -l)"
sleep 1.1
go_on "a process that starts after the timeout" --set data.joins.0.events.timeout=1s
same "  learns all of them" "0 1 2 3" "$(learnt)"
same "  without false labels" "0 1, 0" "$(labelled), $(false_labels)"

begin changed
both 0 1
log_of rows 2
go_on "an event log that stalls" --set data.joins.0.events.timeout=0
log_of rows 3
go_on "  and a new configuration" --set data.joins.0.events.timeout=0 --set hot_start.mode=all --set 'tasks.third={label: "user % 3 == 0"}'
same "  waits for no further file to learn its columns" "4, 0" "$(records changed/run pass | wc -l), $(records changed/run wait | grep -c '"path": *""')"

begin growing
log_of rows 0
for h in 0 1 2 3; do
    [ $h = 0 ] || hour $h | sed 1d >>growing/rows/000.csv
    log_of likes $h
    go_on "a file that grows between the starts from cron, hour $h"
done
same "  is learnt hour by hour, with labels and counters" "0 1 2, 0 1 2, 0" "$(labelled), $(counted), $(false_labels)"
same "  and no rows are said to lack labels" 0 "$(records growing/run pass | grep -c '"unknown_rows": *[1-9]')"
expect_exit 0 "  and a replay" "$MTPS" train -c growing/run/config.yaml --replay growing/run --run-dir grown
rm -r growing/run/passes
expect_exit 0 "  from the file as it is now" "$MTPS" train -c growing/run/config.yaml --replay growing/run --run-dir regrown
same "  has the same bits" "$(digest grown)" "$(digest regrown)"

begin rotated
both 0
go_on "a log whose rows wait"
mv rotated/rows/000.csv rotated/rows/000.csv.1
hour 1 | put rotated/rows/000.csv
log_of likes 1
faulty "clock * $((2 * 3600000)) -1 0;" "  is rotated, and the job starts after their timeout"
same "  but the rows that have taken their name wait anew" "0, 0" "$(learnt), $(labelled)"

begin never
log_of rows 0 1
go_on "an event log that does not exist" --set tasks.like=null --set 'data.joins.0.events.timeout=0'
same "  holds up no other task" "0 1" "$(learnt)"

begin host
untimed=(--set data.time=null "${unjoined[@]}")
log_of rows 0 1 2
go_on "a log without data.time" "${untimed[@]}"
log_of rows 3 4 5 6
faulty "clock * $((year * 3600000)) -1 0;" "  on a host whose clock jumps by a year" "${untimed[@]}"
same "  keeps its ids" "$(list 0 6)" "$(kept)"

finished=("$MTPS" train -c job.yaml --set data.train=order/rows --set data.joins.0.files=order/likes)
story=finished
expect_exit 0 "finished logs" "${finished[@]}" --run-dir finished/run
same "  have the same labels" "3 4 6 8 9 10 11" "$(labelled)"
check "  with a few false ones only at the edges of the missing file" test "$(false_labels)" -le 20
check "  and the same warning" grep -q 'rows get no labels from the event log order/likes' "$err"
finish

#!/usr/bin/env bash
# What --follow does with each kind of file: every row is trained on once, and no file ends the job.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/follow/follow_lib.sh
. "$TOP/tests/e2e/follow/follow_lib.sh"

said() { grep -qE -e "$1" "$err"; }

# ---- a running job
in_background "${follow[@]}" --run-dir live
until_true is_idle live
deliver part-1.csv 1 300
eventually "a job that began on an empty folder trains on the first file" has_pass live 1
log_rows 9001 9100 >logs/part-2.csv.tmp
: >logs/empty.csv
log_rows 1 0 >header.csv && mv header.csv logs/
log_rows 9001 9100 | sed 1s/item/article/ >other.csv && mv other.csv logs/
eventually "a file that lacks a column is left out" said 'other.csv.*item.*left out'
log_rows 301 2000 | gzip >whole.gz
head -c 3000 whole.gz >cut.gz && mv cut.gz logs/part-3.csv.gz
eventually "so is a truncated one" said 'part-3.csv.gz.*left out'
mv whole.gz logs/part-3.csv.gz
eventually "  until it is whole" has_pass live 2
check "  and the pass is not named after an earlier file without rows" \
    grep -qE '^ +2 .* logs/part-3.csv.gz$' <("$MTPS" passes list live)
eventually "  nor is it in the log" said 'pass 2: 1700 rows of logs/part-3.csv.gz, step'
deliver part-0.csv 2001 2200
eventually "a late file is trained on" has_pass live 3
log_rows 2201 2300 | tail -n +2 >more.csv
cat logs/part-0.csv more.csv >longer.csv && mv longer.csv logs/part-0.csv
eventually "so are rows that are appended to a file" has_pass live 4
deliver part-1.csv 9001 9300
eventually "and a new file under an old name" has_pass live 5
mv logs/part-0.csv logs/rotated.csv
eventually "a renamed file is not read again" said 'rotated.csv was read under another name'
{ log_rows 2301 2400 | awk -F, -v OFS=, '{ print $2, $1, $3, $4, $5, $6, "new" }' && echo broken; } >swapped.csv
mv swapped.csv 'logs/a[1]*.csv'
eventually "columns may be moved and added" has_pass live 6
check "  and a bad row is skipped with a warning" said 'skipped 1 bad row'
eventually "the job is idle afterwards" is_idle live
stop TERM
same "a signal stops it" "$code" 75
trained_once "  with every row trained on once" live 1 2400 9001 9300
rm logs/part-3.csv.gz
touch logs/rotated.csv
before=$(digest live)
expect_exit 0 "a restart finds nothing to do" "${catch_up[@]}" --run-dir live
same "  and leaves the model as it is" "$(digest live)" "$before"

# ---- rotation, with a start of the job after each step
rm -r logs
append() { log_rows "$1" "$2" | tail -n +2 >>logs/app.log; }
rotated=("${catch_up[@]}" --run-dir rotated -q)
deliver app.log 1 200
"${rotated[@]}" >/dev/null
append 201 300 && mv logs/app.log parked && deliver app.log 301 500
expect_exit 0 "a new log whose predecessor is elsewhere for a while" "${rotated[@]}"
gzip <parked >logs/app.log.2.gz
append 501 600 && cp logs/app.log logs/app.log.1 && log_rows 601 700 >logs/app.log
expect_exit 0 "a log that is copied and truncated" "${rotated[@]}"
mv logs/app.log.2.gz logs/app.log.3.gz && gzip logs/app.log.1 && mv logs/app.log.1.gz logs/app.log.2.gz
log_rows 701 800 >logs/app.log.9c0FFee1
cp logs/app.log logs/backup.csv
expect_exit 0 "shifted, compressed and copied files" "${rotated[@]}"
check "  and a warning names the copy" said 'backup.csv is a duplicate of logs/app.log'
trained_once "  give each row once" rotated 1 700
expect_exit 0 "the list of passes" "$MTPS" passes list rotated
check "  shows the copy" grep -qE 'set aside .*backup.csv: it is a copy of logs/app.log$' "$out"

# ---- a backlog of two writers, whose names are not in the order of time
rm -r logs
deliver a-1.csv 1 100 && deliver a-2.csv 201 300 && deliver b-1.csv 101 200 && deliver b-2.csv 301 400
files_of() { records "$1" pass | while read -r line; do grep -oP '"path":"logs/\K[^"]*(?=","bytes)' <<<"$line" | paste -sd+; done | xargs; }
expect_exit 0 "a backlog with data.time" "${catch_up[@]}" --run-dir timed --set 'data.time=1700000000 + row'
same "  is taken in the order of its rows" "$(files_of timed)" "a-1.csv b-1.csv a-2.csv b-2.csv"
counted=("${catch_up[@]}" --set follow.pass_rows=150
    --set 'data.time=1700000000 + row % 100 + 1000 * (row > 200)' --set 'data.counters=[{name: seen, of: [user], time: row}]')
log_rows 101 200 | sed '2,$s/,i/,j/' >logs/c-1.csv
expect_exit 0 "with a counter, files of one period" "${counted[@]}" --run-dir counted
same "  are one delivery" "$(files_of counted)" "a-1.csv+b-1.csv b-1.csv+c-1.csv a-2.csv+b-2.csv b-2.csv"
"${counted[@]}" --run-dir stopped --set train.max_steps=1 -q >/dev/null
expect_exit 0 "  which a restart resumes" "${counted[@]}" --run-dir stopped
same "  to the same bits" "$(digest stopped)" "$(digest counted)"
mkdir logs/_delta_log
expect_error 64 'Delta Lake table cannot be followed' "a file of a table is refused" \
    "${catch_up[@]}" --run-dir table --set 'data.train.files=logs/a*'

# ---- an event log that is rotated, and a file of it that is repaired
rm -r logs
mkdir events
likes() { seq "$1" 3 "$2" | awk 'NR == 1 { print "row,at" } { print $1 "," 1700000005 + $1 }'; } # every third row
liked=("${catch_up[@]}" -q --set 'data.time=1700000000 + row' --set 'tasks.like={label: liked}'
    --set 'data.joins=[{files: events, key: row, events: {time: at, wait: 10 s, delay: 0 s, flag: liked}}]')
likes 3 150 >events/e.log && deliver 1.csv 1 100
"${liked[@]}" --run-dir liked >/dev/null
likes 153 180 | tail -n +2 >>events/e.log && gzip <events/e.log >events/e.log.1.gz && likes 183 270 >events/e.log
deliver 2.csv 101 200
"${liked[@]}" --run-dir liked >/dev/null
mv events/e.log.1.gz events/e.log.2.gz && mv events/e.log events/e.log.1
likes 273 360 | cut -d, -f1 >events/e.log
deliver 3.csv 201 300
in_background "${follow[@]}" "${liked[@]:${#catch_up[@]}}" --run-dir liked
until_true said 'e.log.*repaired or deleted'
until_true top_shows liked 'rows wait for'
log_rows 301 330 >4.csv && cp logs/3.csv . && tail -n +2 4.csv >>logs/3.csv
likes 273 360 >repaired && mv repaired events/e.log
eventually "rows wait for a broken file of events only until it is repaired" has_pass liked 4
stop TERM
same "  and rows that were appended meanwhile are a pass of their own" "$(files_of liked)" "1.csv 2.csv 3.csv 3.csv"
mv 3.csv 4.csv logs/
rm events/* && likes 3 360 >events/all.csv
"${liked[@]}" --run-dir plain >/dev/null
same "  and a rotated event log gives the model of a plain one" "$(digest liked)" "$(digest plain)"

# ---- a side table whose done file is copied first
rm -r logs
mkdir users
part() { seq "$1" 20 210 | awk -v level="$2" 'NR == 1 { print "user,level" } { print $1 "," level }' >"users/$1.csv"; }
leveled=("${catch_up[@]}" --run-dir leveled --set 'data.joins=[{files: users, key: user}]')
for i in $(seq 0 19); do part "$i" 1; done
touch users/_SUCCESS && deliver 1.csv 1 100
"${leveled[@]}" -q >/dev/null
rm users/* && touch users/_SUCCESS && sleep 0.02
for i in $(seq 0 18); do part "$i" 2; done
touch -d '1 hour ago' users/*.csv && deliver 2.csv 101 200
expect_exit 0 "a side table that lacks one of twenty parts" "${leveled[@]}"
check "  is refused" said 'users is not used: it has fewer files and rows than before'
part 19 2 && touch -d '1 hour ago' users/19.csv && deliver 3.csv 201 300
expect_exit 0 "once that part is there" "${leveled[@]}"
check "  it is used" said 'users has changed, and has 211 rows'

# ---- order, done files
rm -r logs
deliver 20260101/2355/part-10 1 100
deliver 20260101/2355/part-9 101 200
deliver 20260102/0000/part-0 201 300
deliver 20260102/0005/part-0 301 400
touch logs/20260101/2355/_SUCCESS logs/20260102/0005/_SUCCESS
expect_exit 0 "folders with done files" "${catch_up[@]}" --run-dir marked --set follow.complete=auto
same "  are a pass each, in the order of their numbers" "$(passes marked)" \
    "20260101/2355/part-9+20260101/2355/part-10 20260102/0005/part-0"
check "  and a warning names the folder without one" said '0000/part-0 waits for a done file'
touch logs/20260102/0000/ready
expect_exit 0 "a folder that is marked later" "${catch_up[@]}" --run-dir marked \
    --set follow.complete=done_file --set 'follow.done_files=[_SUCCESS, ready]'
trained_once "  is trained on then" marked 1 400
expect_exit 0 "a pattern" "${catch_up[@]}" --run-dir pattern --set 'data.train.files=logs/*2/0*5'
same "  selects files" "$(passes pattern)" 20260102/0005/part-0

# ---- files that are written in place
rm -r logs
deliver a.csv 1 100
exec 7>logs/b.csv
head -c 1000 <(log_rows 101 200) >&7
deliver c.csv 201 300
unchanged=("${catch_up[@]}" --run-dir slow --set follow.complete=unchanged --set 'follow.settle=20 ms')
if [[ $(stat -f -c %T .) =~ ext|xfs|btrfs|tmpfs|overlay ]]; then
    expect_exit 0 "a file that is open for writing" "${unchanged[@]}"
    same "  waits, and holds no other up" "$(passes slow)" "a.csv c.csv"
fi
log_rows 101 200 | tail -c +1001 >&7
exec 7>&-
expect_exit 0 "once it is closed" "${unchanged[@]}"
trained_once "  it is trained on whole" slow 1 300

# ---- the size of passes
rm -r logs
deliver a.csv 1 7000 400
log_rows 7001 10000 | gzip >logs/b.csv.gz
for i in 0 1 2; do deliver "c$i.csv" $((10001 + 100 * i)) $((10100 + 100 * i)); done
# Cells with line breaks, which look like rows, cross the border of a range.
log_rows 10301 10900 | awk -F, -v OFS=, 'NR > 1 { for (i = 0; i < 200; i++) $7 = $7 "1,2,i3,,4,1,\n"; $7 = "\"" $7 "\"" } 1' >logs/d.csv
sized=(--set follow.pass_rows=2500 --set follow.min_rows=200)
expect_exit 0 "large files are cut, and small ones joined" "${catch_up[@]}" --run-dir sized "${sized[@]}" --set cluster.threads=2
same "  into passes" "$(records sized pass | while read -r line; do json rows <<<"$line"; done | xargs)" "2500 2500 2000 2500 500 200 700"
trained_once "  with every row once" sized 1 10900
for steps in 1 30 60; do "${catch_up[@]}" --run-dir parts "${sized[@]}" --set train.max_steps=$steps -q >/dev/null; done
expect_exit 0 "a job that stops inside these files" "${catch_up[@]}" --run-dir parts "${sized[@]}"
same "  continues to the same bits" "$(digest parts)" "$(digest sized)"

in_background "${follow[@]}" --run-dir few --set 'data.train.files=logs/c*' --set follow.min_rows=200
eventually "top tells of rows that are too few for a pass" top_shows few 'idle.* 100 rows wait for more files'
deliver c3.csv 10901 11100
eventually "  until more come" has_pass few 2
eventually "  and then nothing waits" top_shows few 'idle, [^ ]+ s ago (progress|checkpoint) '
stop TERM

# ---- converted files
rm -r logs
for i in $(seq 60); do deliver "$i.csv" $((i * 10 - 9)) $((i * 10)); done
expect_exit 0 "the text of a command needs no descriptor for long" \
    bash -c 'ulimit -n 50 && exec "$@"' - "${catch_up[@]}" --run-dir converted --set 'data.train.command=cat {file}' \
    --set data.cache=cache
trained_once "  every row is trained on" converted 1 600
check "  and nothing is cached" test ! -e cache

# ---- steps that are not finite
rm -r logs
deliver a.csv 1 200
log_rows 201 2200 | awk -F, -v OFS=, 'NR > 1 { $6 = "1e30" } 1' >logs/b.csv
deliver c.csv 2201 2400
expect_exit 0 "a file on which every step overflows does not end the job" "${catch_up[@]}" --run-dir huge --json \
    --set tasks.click.loss=mse
same "  its steps are skipped" "$(json skipped <"$out")" 16

# ---- the first pass
rm -r logs
mkdir logs
log_rows 1 100 | awk -F, '$6 != 1' >logs/a.csv
deliver b.csv 101 200
expect_exit 0 "a first file with one class" "${catch_up[@]}" --run-dir classes --set 'data.train.where=row % 2'
same "  waits for the next" "$(passes classes)" a.csv+b.csv
expect_error 65 'all training labels are 0' "  but not beyond a full pass" "${catch_up[@]}" --run-dir full --set follow.pass_rows=20
check "  and the hint names the limit" said '^hint: .*follow.pass_rows .*raise it'
expect_exit 0 "  with a higher one, the same run goes on" "${catch_up[@]}" --run-dir full --set follow.pass_rows=1000
same "  and has all rows" "$(passes full)" a.csv+b.csv
echo 'These are the logs of the shop.' >logs/README
for key in tasks.click.label data.train.where; do
    expect_error 64 'nosuch' "a column in $key that no file has is a mistake" "${follow[@]}" --run-dir wrong --set $key=nosuch
done
log_rows 9001 9100 | sed 1s/item/article/ >logs/0.csv
expect_exit 0 "first files that do not fit are left out like later ones" "${catch_up[@]}" --run-dir misfits
same "  if another one fits" "$(passes misfits)" a.csv+b.csv
expect_error 64 'follow.enabled' "a comparison cannot follow a log" \
    "$MTPS" compare -c job.yaml --set follow.enabled=true --vary model.type=mmoe,omoe -o study
expect_error 78 'follows a log' "the run directory needs --follow" "$MTPS" train -c job.yaml --run-dir classes
rm logs/0.csv logs/README
early=("${catch_up[@]}" --run-dir early --set follow.pass_rows=20)
expect_exit 65 "a job whose first pass is full of one class" "${early[@]}"
mv logs/a.csv .
expect_exit 0 "  goes on once that file is moved away" "${early[@]}"
finish

#!/usr/bin/env bash
# A side table that changes while the job has no rows is published at once: by a running job and
# from cron, never if it is broken, and alike after a kill, a replay and a rollback.
. "${TOP:?}/tests/e2e/lib.sh"

put() { cat >next.tmp && mv next.tmp "$1"; }
# Videos whose number is a multiple of 3 are liked by 55% of the viewers, and the others by 15%.
deliver() { # PERIOD
    awk -v x="$((48271 * $1 + 11))" -v p="$1" '
        function draw() { x = x * 16807 % 2147483647; return x / 2147483647 }
        BEGIN { print "video,t,like"
            for (i = 0; i < 1500; i++) { v = int(draw() * 90)
                print v "," 1700000000 + p * 1500 + i "," (draw() < (v % 3 ? 0.15 : 0.55)) } }' | put "log/$1.csv"
}
# No row of the log has a video from 90 on. These are good ones, so a version scores them well only if
# its table has them.
table() { # VIDEOS [-1: the table calls the good videos bad]
    awk -v n="$1" -v s="${2:-1}" 'BEGIN { print "video,merit"
        for (v = 0; v < n; v++) print v "," (v % 3 && v < 90 ? -s : s) }' | put videos.csv
}
newest() { find out -maxdepth 1 -name '[0-9]*' -printf '%f\n' | sort -n | tail -n 1; }
scores() { "$MTPS" predict -q --bundle "$1" -i asked.csv -o - 2>/dev/null | tail -n +2 | cut -d, -f1; }
# The number of videos in a version's table: 90, and those after them that score like video 0.
videos() { scores "$1" | awk 'NR == 1 { good = $1 } NR > 1 { n += $1 == good } END { print 90 + n }'; }
serves() { [ "$(newest) $(videos out)" = "$1 $2" ]; } # VERSION VIDEOS
cron() { "$MTPS" train -c job.yaml --follow --run-dir job --publish out --set follow.stop_when_idle=0 "$@"; }

cat >job.yaml <<'YAML'
version: 2
data: {train: log, joins: [{files: videos.csv, key: video}]}
features: [{name: merit, kind: dense}]
tasks: {like: {label: like}}
model: {type: lr}
train: {batch_size: 50, optimizer: {sgd: {lr: 0.1}}}
cluster: {threads: 1}
follow: {complete: rename, settle: 0, poll: 50 ms}
guard: {passes: warn}
publish: {keep: 50}
checkpoint: {keep: 20}
YAML
mkdir log
{ echo video,t && echo 0, && seq 90 199 | sed 's/$/,/'; } >asked.csv
table 90
for p in 1 2 3; do deliver "$p"; done
expect_exit 0 "a job learns three passes" cron
check "and serves the first table" serves 3 90

# ---- from cron
table 91
expect_exit 0 "a start finds a new table and no rows" cron
check "it publishes the table" serves 4 91
same "with the same model" "$(scores out/3 | sed -n 1p)" "$(scores out/4 | sed -n 1p)"
table 91
expect_exit 0 "a start finds the same contents again" cron
check "it publishes nothing" serves 4 91
table 92 -1
expect_exit 0 "a start finds a table with wrong values" cron
check "it warns" grep -q 'version 4 keeps its side tables until the next pass: .*task like' "$err"
check "and publishes nothing" serves 4 91

# ---- a running job
table 150
in_background "$MTPS" train -c job.yaml --follow --run-dir job --publish out
eventually "a running job publishes the table that it finds" serves 5 150
refused() { # SENTENCE REASON
    eventually "$1" grep -q "side table videos.csv is not used: .*$2" "$err"
    check "  and is not published" serves 5 150
}
table 120
refused "a table that is cut off is refused, though it is longer than that of the last pass" '120 rows instead of 150'
{ cat videos.csv && seq 119 150 | sed 's/$/,1/'; } | put videos.csv
refused "a table with a key twice is refused" 'appears twice'
deliver 4
eventually "the next pass keeps the table that was published" serves 6 150
same "each refusal has one warning" 2 "$(grep -c 'is not used' "$err")"
table 151
eventually "the repaired table is published" serves 7 151

# ---- kills and replays
kill -KILL "$job"
wait "$job" 2>/dev/null || true
scores out/7 >before
rm -r out/7 # as after a kill between its record and its write
table 152
expect_exit 0 "the job is killed, and starts with yet another table" cron
same_bytes "the lost version is written with its own table" before <(scores out/7)
check "and the new table follows" serves 8 152
deliver 5
expect_exit 0 "a pass is joined with that table" cron
check "and is published with it" serves 9 152
expect_exit 0 "a replay" "$MTPS" train -c job.yaml --replay job --run-dir again --publish again.out
same "has the bits of the job" "$("$MTPS" ckpt digest job)" "$("$MTPS" ckpt digest again)"
for v in $(seq 9); do same_bytes "  and its version $v" <(scores "out/$v") <(scores "again.out/$v"); done

# ---- rollbacks
expect_exit 0 "that pass is rolled back" "$MTPS" passes rollback job 5
check "the version has the table of the passes that stay" serves 10 90
expect_exit 0 "a start after that" cron
check "does not bring back the table of the dropped pass" serves 10 90
table 153
expect_exit 0 "the table is written again" cron
check "and is published" serves 11 153

# ---- old copies
for n in $(seq 154 162); do
    table "$n"
    cron -q >/dev/null
done
check "nine more tables are published" serves 20 162
same "the job keeps the copies of the last eight" 8 "$(find job/early/joins -name videos.csv | wc -l)"
expect_exit 0 "a replay that lacks the older ones" "$MTPS" train -c job.yaml --replay job --run-dir late --publish late.out
check "says which versions it leaves out" grep -q 'version 4 is left out' "$err"
same_bytes "and writes the last" <(scores out/20) <(scores late.out/20)

# ---- a model that is held back
table 162 -1
deliver 6
expect_exit 0 "a pass is learnt with a table of wrong values" cron
check "its model is held back" grep -q 'goes on serving version 20' "$err"
table 163
expect_exit 0 "a start finds a sound table" cron
check "it does not publish that model" serves 20 162

# ---- rows that wait for events
rm -r job out log && mkdir log shares
sed -i 's/^data: .*/data: {train: log, time: t, joins: [{files: videos.csv, key: video}, {files: shares, key: video, events: {wait: 10 s, flag: shared}}]}/
    s/^tasks: .*/tasks: {like: {label: like}, share: {label: shared}}/' job.yaml
shares() { seq 0 5 1499 | awk -v p="$1" 'BEGIN { print "video,t" } { print $1 % 90 "," 1700000000 + p * 1500 + $1 }' | put "shares/$1.csv"; }
table 90
for p in 1 2 3 4; do shares "$p" && deliver "$p"; done
in_background "$MTPS" train -c job.yaml --follow --run-dir job --publish out
eventually "the fourth delivery waits" grep -q '"kind":"wait".*log/4.csv' -r job/journal
eventually "after three versions" serves 3 90
table 95
eventually "a table is published meanwhile" serves 4 95
shares 5
eventually "the version of that delivery keeps it" serves 5 95
kill "$job"
wait "$job" || true
finish

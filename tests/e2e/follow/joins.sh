#!/usr/bin/env bash
# Under --follow, counters, side tables, late labels and eviction give what awk gets from the finished logs, and the
# same bits after a kill, in a replay and on several ranks.
. "${TOP:?}/tests/e2e/lib.sh"

. "$TOP/tests/e2e/follow/follow_lib.sh"

t0=1700000000
# Period P has the 200 rows from P * 200 on, three seconds apart.
impressions() { # PERIOD [STEP FIRST]
    awk -v p="$1" -v step="${2:-1}" -v first="${3:-0}" -v t0=$t0 'BEGIN { print "row,user,t,click"
        for (i = p * 200 + first; i < p * 200 + 200; i += step) print i "," i * i % 23 "," t0 + 3 * i "," (i % 3 == 0) }'
}
# Every fourth row is liked up to 149 s later, and every twentieth twice. A heartbeat ends the period.
awk -v t0=$t0 'BEGIN { for (i = 0; i < 2400; i += 4) for (k = 0; k <= (i % 20 == 0); k++) print i "," t0 + 3 * i + i * 7 % 150 + k }' >all_likes
likes() { # PERIOD
    awk -F, -v from=$((t0 + $1 * 600)) 'BEGIN { print "row,at" } $2 >= from && $2 < from + 600; END { print "," from + 600 }' all_likes
}
users() { seq 0 "${2:-22}" | awk -v v="$1" 'BEGIN { print "user,level" } { print $1 "," v }'; } # LEVEL [LAST]
put() { mkdir -p "$(dirname "$1")" && cat >incoming && mv incoming "$1"; }
# A delivery is a folder of two files whose rows alternate in time.
periods() { # PERIOD...
    local p
    for p in "$@"; do
        likes "$p" | put "likes/$p.csv"
        impressions "$p" 2 0 | put "new/a.csv"
        impressions "$p" 2 1 | put "new/b.csv"
        touch new/_SUCCESS
        mv new "logs/$p"
    done
}

# The ids of the table `seen` say which counter and level each row had. The sign of its weight for a task is the label.
cat >job.yaml <<'YAML'
data:
  train: logs
  time: t
  joins:
    - {files: users.csv, key: user}
    - {files: likes, key: row, events: {time: at, wait: 100 s, flag: liked, timeout: 10 min}}
  counters: [{name: n, of: user, time: t}]
features:
  - {name: seen, expr: "row * 100000 + n * 10 + level", key: uint64}
  - {name: recent, column: row, key: uint64}
tables: {default: {init: zero}, recent: {evict: {unseen: 1000 s}}}
tasks: {click: {label: click}, like: {label: "liked > 0"}}
model: {type: lr}
train: {batch_size: 64, lanes: 2}
cluster: {threads: 1}
checkpoint: {keep: 2}
guard: {passes: "off", models: "off"}
follow: {settle: 10 ms, poll: 50 ms, pass_rows: 150, min_rows: 1, checkpoint_passes: 5}
YAML

# learnt RUN: "row counter level like" for each row. A like of ? was not trained.
learnt() {
    "$MTPS" ckpt dump --table seen "$1" | awk -F, 'NR > 1 { for (i = 0; i < $2; i++)
        print int($1 / 100000), int($1 % 100000 / 10), $1 % 10, ($5 > 0 ? 1 : $5 < 0 ? 0 : "?") }' | sort -n
}
# expected ROWS LEVEL LIKE: the same from the finished logs; the last two are awk expressions.
expected() {
    awk -F, -v rows="$1" -v t0=$t0 '$2 - (t0 + 3 * $1) <= 100 { liked[$1] = 1 }
        END { for (i = 0; i < rows; i++) print i, n[i * i % 23]++, '"$2, $3"' }' all_likes
}
total() { records "$1" pass | grep -oE "\"$2\":[0-9]+" | awk -F: '{ n += $2 } END { print n }'; } # RUN COUNT

# ---- a live job
users 1 >users.csv
periods 0 1 2
in_background "${follow[@]}" --run-dir live
until_true has_pass live 4
until_true is_idle live
same "rows wait until the event log has passed them" 4 "$(records live pass | wc -l)"
eventually "  and top says so" top_shows live 'rows wait for the event log likes'
users 2 | put users.csv
periods 3
until_true has_pass live 6
until_true is_idle live
broken() { # SENTENCE PATTERN PERIOD: the table is on standard input
    put users.csv
    periods "$3"
    until_true has_pass live $((2 * $3))
    until_true is_idle live
    eventually "$1" grep -q "side table users.csv is not used: .*$2" "$err"
}
broken "a side table that has lost rows is refused" '10 rows instead of 23' 4 < <(users 7 9)
broken "so is one that ends within a line" 'ends within a line' 5 < <(users 77 | head -c -2)
broken "and one with a key twice" 'users.csv:25: key user .3. appears twice' 6 < <(users 7 && echo 3,7)
broken "and one with unreadable values" 'not a number' 7 < <(users seven)
users 3 >users.csv
periods 8
until_true has_pass live 16
stop KILL
mv logs/0 logs/7 likes/7.csv .
periods 9 10
expect_exit 0 "the job resumes after a kill, without its old files" "${catch_up[@]}" --run-dir live
# A delivery takes the side table of the time when it begins to wait.
level='(i < 600 ? 1 : i < 1600 ? 2 : 3)'
same_bytes "  each row is learnt once, with the counter, side table and label that awk finds" \
    <(learnt live) <(expected 2000 "$level" 'liked[i] + 0')
same "  only the ids of the last 1000 s are left" "$(seq 1600 1999)" \
    "$("$MTPS" ckpt dump --table recent live | tail -n +2 | cut -d, -f1 | sort -n)"
same "  the events that were joined, and those that came twice, are counted" \
    "$(awk -F, -v t0=$t0 '$1 < 2000 && $2 - t0 - 3 * $1 <= 100 { n[seen[$1]++]++ } END { print n[0], n[1] }' all_likes)" \
    "$(total live joined) $(total live repeated)"
same "  and so are all others" "$(total live read)" \
    "$(($(total live joined) + $(total live repeated) + $(total live expired) + $(records live pass | tail -n 1 | json waiting)))"
check "  copies that no checkpoint needs are deleted" test -z "$(find live/joins -name 0.csv)"

mv 0 7 logs
mv 7.csv likes
request live '{"kind": "rollback", "pass": 3}'
expect_exit 0 "a rollback to before the oldest checkpoint" "${catch_up[@]}" --run-dir live
check "  is refused if a side table of that time is gone" grep -q 'joined again: users.csv: has changed' live/requests/r.answer

# ---- the same bits
rm -r logs/10
users 1 >users.csv
expect_exit 0 "a backlog in one go" "${catch_up[@]}" --run-dir whole --set checkpoint.keep=10
same_bytes "  has the same counters and labels" <(learnt whole) <(expected 2000 1 'liked[i] + 0')
expect_exit 0 "a job that stops within a delivery" "${catch_up[@]}" --run-dir halves --set train.max_steps=19
expect_exit 0 "  and resumes on three ranks" ranks 3 "${catch_up[@]}" --servers 1 --run-dir halves
same "  has the same bits" "$(digest whole)" "$(digest halves)"
rm -r whole/passes/* likes/[0-5].csv
users 5 >users.csv
expect_exit 0 "a replay that parses the rows again, with the run's copies" \
    "$MTPS" train -c job.yaml --replay whole --run-dir again
same "  has the same bits" "$(digest whole)" "$(digest again)"

# ---- a stalled event log
impressions 10 | put logs/10.csv
impressions 11 | put logs/11.csv
expect_exit 0 "the event log stalls" "${catch_up[@]}" --run-dir whole --set data.joins.1.events.timeout=0
same_bytes "  rows beyond it are learnt without its task" \
    <(learnt whole) <(expected 2400 '(i < 2000 ? 1 : 5)' '(3 * i + 100 < 6600 ? liked[i] + 0 : "?")')
check "  with a warning" grep -q 'rows get no labels from the event log likes' "$err"
same "  and are counted" 233 "$(total whole unknown_rows)"

# The rollback goes back to the beginning, so its passes are joined again from the original files.
for p in 0 1 2 3 4 5; do likes $p >likes/$p.csv; done
users 1 >users.csv
request halves '{"kind": "rollback", "pass": 3, "last": 4}'
expect_exit 0 "a rollback of the second delivery" "${catch_up[@]}" --run-dir halves --set data.joins.1.events.timeout=0
same_bytes "  leaves its rows out of the counters" <(learnt halves | cut -d' ' -f1,2) \
    <(seq 0 2399 | awk '$1 < 200 || $1 >= 400 { print $1, n[$1 * $1 % 23]++ }')

# ---- a side table of several files, and eviction by the journal's time
mkdir -p parts few
users 1 21 >parts/a.csv
users 1 | sed 2,23d >parts/b.csv
touch parts/_SUCCESS
plain=("${catch_up[@]}" --run-dir plain --set data.train=few --set data.time=null --set tasks.like=null
    --set 'data.joins=[{files: parts, key: user}]' --set tables.recent.evict.unseen=1ms)
for p in 0 1 2; do
    impressions $p | put few/$p.csv
    expect_exit 0 "a job without data.time, delivery $p" "${plain[@]}" --set follow.pass_rows=200
    rm -f parts/*
    users 2 21 >parts/a.csv
    [ $p = 0 ] || { users 2 | sed 2,23d >parts/b.csv && touch parts/_SUCCESS; }
done
same_bytes "  takes up a folder only with its done file" \
    <("$MTPS" ckpt dump --table seen plain | awk -F, 'NR > 1 { print int($1 / 100000), $1 % 10 }' | sort -n) \
    <(seq 0 599 | awk '{ print $1, ($1 < 400 ? 1 : 2) }')
same "  and keeps only the ids of its last pass" "$(seq 400 599)" \
    "$("$MTPS" ckpt dump --table recent plain | tail -n +2 | cut -d, -f1 | sort -n)"

expect_error 64 'comes from an event log' "a feature must not read an event" \
    "${catch_up[@]}" --run-dir leak --set 'features=[{name: liked}]' --set 'tables={}'
expect_error 64 'data.time' "a time that is no column" "${catch_up[@]}" --run-dir typo --set data.time=when
expect_error 64 "no column 'ts'" "and one that the events lack" \
    "${catch_up[@]}" --run-dir other --set data.joins.1.events.time=ts
finish

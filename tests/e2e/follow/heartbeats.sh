#!/usr/bin/env bash
# An event that merely lacks a part of its key is no heartbeat, and a wrong clock on it costs no labels.
# Without heartbeats, a stalled event log delays the rows by one timeout.
. "${TOP:?}/tests/e2e/lib.sh"

t0=1700000000
rows_of() { awk -v h="$1" -v t0=$t0 'BEGIN { print "user,item,t"; for (i = 0; i < 120; i++) print "u" i "," i % 7 "," t0 + 3600 * h + 30 * i }'; }
likes_of() { rows_of "$1" | awk -F, -v OFS=, 'NR > 1 { $3 += 5 } NR % 4 == 1'; }
cat >job.yaml <<'YAML'
version: 2
data: {train: log, time: t, joins: [{files: likes, key: [user, item], events: {wait: 10 s, flag: liked}}]}
features: [{names: [item]}]
tasks: {like: {label: liked}}
model: {type: lr}
cluster: {threads: 1}
guard: {passes: "off", models: "off"}
follow: {complete: rename, settle: 0, min_rows: 1, stop_when_idle: 0}
YAML
follow() { "$MTPS" train -c job.yaml --follow --run-dir run; }
rates() { grep '"kind": \?"pass"' run/metrics.jsonl | grep -oE '"label_mean": ?[0-9.]+' | sed 's/.*: \?//' | xargs printf '%.2f '; }

# The rows of hour 2 come before their likes, while the event log ends with something half a day ahead.
play() { # FILE LINE
    rm -rf log likes run
    mkdir log likes
    for hour in 0 1 2; do rows_of $hour >log/$hour.csv; done
    for hour in 0 1; do likes_of $hour >likes/$hour.csv; done
    [ -f "likes/$1" ] || echo user,item,t >"likes/$1"
    echo "$2,$((t0 + 14 * 3600))" >>"likes/$1"
    follow || return
    for hour in 2 3; do likes_of $hour >likes/$hour.csv; done
    follow
}
keeps_labels() { # SENTENCE FILE LINE
    expect_exit 0 "$1" play "$2" "$3"
    same "  leaves every row its like" "0.25 0.25 0.25 " "$(rates)"
}
keeps_labels "a like without a user" 1.csv ,3
keeps_labels "a like without an item, in a file of its own" 1b.csv u1,
keeps_labels "a row without a key after the events of a file" 1.csv ,
expect_exit 0 "a heartbeat in a file of its own" play 1b.csv ,
same "  is believed" "0.25 0.25 0.00 " "$(rates)"

# ---- several writers have a file of the same hour, and each ends a little earlier than the one before
rm -r log likes run
mkdir log likes
rows_of 0 >log/0.csv
{ rows_of 0 | awk 'NR % 4 == 1' && echo ",,$((t0 + 3600))"; } >likes/0.csv
for writer in 1 2 3; do rows_of 1 | awk -v w=$writer 'NR == 1 || NR % 3 == (w + 1) % 3 && NR < 125 - 4 * w' >log/1-$writer.csv; done
sed -i 's/wait: 10 s/wait: 1 s, timeout: 1 s/' job.yaml
expect_exit 0 "a start while the event log stalls" follow
sleep 2.1
expect_exit 0 "after the timeout of their common wait" follow
same "  the rows of all writers are learnt" "120 40 38 37" "$("$MTPS" passes list run | awk 'NR > 1 { print $4 }' | xargs)"
finish

#!/usr/bin/env bash
# A server keeps the item vectors that a new version has not changed, and gives the lists of a server that
# has computed all of them.
. "${TOP:?}/tests/e2e/lib.sh"
need_server
put() { cat >next.tmp && mv next.tmp "$1"; }
deliver() { # PERIOD
    awk -v p="$1" 'BEGIN { print "user,video"; for (i = 0; i < 600; i++) print i % 40 "," 4 * ((i * 7 + p) % 50) + i % 4 }' | put "log/$1.csv"
}
table() { # CHANGED: every 100th video has another genre, level or length; LAST: the last video
    seq 0 "$2" | awk -v changed="$1" 'BEGIN { print "video,genre,kind,length" }
        { c = changed && $1 % 100 == 0 ? $1 / 100 % 3 : -1
          print $1 "," ($1 + (c == 0)) % 4 "," ($1 + (c == 1)) % 3 "," $1 % 11 + (c == 2) }' | put videos.csv
}
cat >feed.yaml <<'YAML'
version: 2
name: feed
data: {train: log, user: user, joins: [{files: videos.csv, key: video}]}
features: [{names: [user, video, genre]}, {name: kind, kind: one_hot}, {name: length, kind: dense}]
tables: {default: {dim: 8, init: {normal: 0.1}}}
tasks: {next: {retrieve: {item: video, catalogue: table, item_side: {of: [video, genre, kind, length], layers: [8]}, negatives: 16}}}
train: {batch_size: 50, lanes: 1}
cluster: {threads: 1}
follow: {complete: rename, settle: 0, poll: 50 ms, stop_when_idle: 0}
guard: {passes: "off", models: "off"}
YAML
cron() { "$MTPS" train -c feed.yaml --follow --run-dir job --publish out; }
serve() { # NAME THREADS
    "$MTPS" serve --port 0 --json --threads "$2" --bundle feed=out >"$1.out" 2>"$1.err" </dev/null &
    children+=("$!")
    until_true grep -q '"url"' "$1.out"
}
serves() { curl -sf -m 60 "$(json url <"$1.out")/v2/models/feed/versions/$2/ready"; }
list() { # NAME: the scores of all changed videos and of some others
    curl -sf -m 60 "$(json url <"$1.out")/v1/models/feed:recommend" -d '{"user": 1, "top_k": 300, "filter": "video % 50 == 0"}'
}

mkdir log
table 0 8999
deliver 1
expect_exit 0 "a job with 9,000 items" cron
serve running 3
table 1 9009
expect_exit 0 "publishes another side table" cron
eventually "which the server loads" serves running 2
check "it computes only the 90 changed items and the 10 new ones" grep -q '8910 of the 9010 item vectors are unchanged' running.err
serve second 1
same "its list is that of a new server" "$(list second)" "$(list running)"

deliver 2
expect_exit 0 "a pass changes the network of the items" cron
eventually "the server loads that version" serves running 3
same "and keeps no vector" 1 "$(grep -c 'item vectors are unchanged' running.err)"
serve third 1
same "its list is again that of a new server" "$(list third)" "$(list running)"
finish

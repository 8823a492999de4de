#!/usr/bin/env bash
# The versions of a followed job recommend: a retrieval task that joins a running model, an item that
# has only just appeared in the side table, and histories that grow from pass to pass.
. "${TOP:?}/tests/e2e/lib.sh"

put() { cat >next.tmp && mv next.tmp "$1"; }
# User u watches only videos of the genre u % 4, and no row has a video from 80 on.
deliver() { # PERIOD
    awk -v x="$((48271 * $1 + 11))" '
        function draw() { x = x * 16807 % 2147483647; return x / 2147483647 }
        BEGIN { print "user,video,like"
            for (i = 0; i < 1200; i++) { u = int(draw() * 200); v = 4 * int(draw() * 20) + u % 4
                print u "," v "," (draw() < (v % 2 ? 0.15 : 0.55)) } }' | put "log/$1.csv"
}
table() { # FIRST LAST
    seq "$1" "$2" | awk 'BEGIN { print "video,genre" } { print $1 "," $1 % 4 }' | put videos.csv
}
cron() { "$MTPS" train -c "$@" --follow --run-dir job --publish out --set follow.stop_when_idle=0; }
list() { "$MTPS" recommend -q out -i users.csv --by next "$@" | tail -n +2 | cut -d, -f2 | sort -n | xargs; }
watched() { cat "$@" | awk -F, '$1 == 1 { print $2 }' | sort -nu; }

cat >ranking.yaml <<'YAML'
version: 2
name: feed
data: {train: log, user: user, joins: [{files: videos.csv, key: video}]}
features: [{names: [user, video, genre]}]
tables: {default: {dim: 8, init: {normal: 0.1}, optimizer: {adam: {lr: 0.05}}}}
tasks: {like: {label: like}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 50, lanes: 1}
cluster: {threads: 1}
follow: {complete: rename, settle: 0, poll: 50 ms}
guard: {passes: "off", models: "off"}
publish: {with_counters: true}
YAML
cat >feed.yaml <<'YAML'
version: 2
include: ranking.yaml
hot_start: {mode: all}
tasks: {next: {retrieve: {item: video, keep_seen: false, catalogue: table, item_side: {of: genre}, negatives: 16, bias: false}}}
YAML
mkdir log
printf 'user\n1\n' >users.csv
table 0 79
deliver 1
expect_exit 0 "a job that only ranks" cron ranking.yaml
expect_error 64 'has no retrieval task' "cannot recommend" "$MTPS" recommend out -i users.csv

deliver 2
deliver 3
expect_exit 0 "it gets a retrieval task" cron feed.yaml
same "and finds the user's genre" "$(seq 1 4 79 | xargs)" "$(list --keep-seen)"

table 4 83
expect_exit 0 "a start finds another table and no rows" cron feed.yaml
same "the next version has its new video, and not the one that has left" "$(seq 5 4 83 | xargs)" "$(list --keep-seen)"

deliver 4
expect_exit 0 "another pass" cron feed.yaml
same "the videos of all passes with the task count as seen" \
    "$(seq 5 4 83 | grep -vxFf <(watched log/[234].csv) | xargs)" "$(list --filter 'genre == 1' --top-k 50)"

deliver 5
expect_exit 0 "the job allows repeats from now on" cron feed.yaml \
    --set tasks.next.retrieve.keep_seen=true --set 'tasks.next.retrieve.candidates=[seen_items]'
same "its lists have the seen videos" "$(seq 5 4 83 | xargs)" "$(list)"
same "unless a request drops them" "$(seq 5 4 83 | grep -vxFf <(watched log/[2-5].csv) | xargs)" \
    "$(list --filter 'genre == 1' --drop-seen)"

mkdir timed shares
awk 'NR == 1 { print $0 ",time" } NR > 1 { print $0 "," 1700000000 + NR }' log/1.csv >timed/1.csv
awk -F, -v OFS=, 'NR == 1 || $3 == 1 { print $1, $2, $4 }' timed/1.csv >shares/1.csv
expect_exit 0 "a model with late labels" "$MTPS" train -c feed.yaml --run-dir late --set hot_start=null \
    --set data.train=timed --set data.time=time --set tasks.like.label=shared \
    --set 'data.joins=[{files: videos.csv, key: video}, {files: shares, key: user, events: {match: [video], wait: 5, flag: shared}}]'
expect_exit 0 "recommends to a file of users without times" "$MTPS" recommend late -i users.csv
finish

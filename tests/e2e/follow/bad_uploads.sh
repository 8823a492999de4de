#!/usr/bin/env bash
# An upload that cannot be used holds up no later one, neither in an idle job nor in a pass.
. "${TOP:?}/tests/e2e/lib.sh"
put() { cat >next.tmp && mv next.tmp "$1"; }
deliver() { seq 400 | awk -v p="$1" 'BEGIN { print "video,like" } { v = ($1 + p) % 100; print v "," v % 2 }' | put "log/$1.csv"; }
upload() { printf '%s\n' video,kind,vector "${@:2}" | put "videos/$1.csv"; }
score() { printf 'video\n%s\n' "$1" >asked.csv && "$MTPS" predict -q --bundle out -i asked.csv -o - 2>/dev/null | sed -n 2p; }
scores_like() {
    local one other
    one=$(score "$1") && other=$(score "$2") && [ "$one" = "$other" ]
}
is_odd() { scores_like "$1" 1; }
cat >job.yaml <<'YAML'
version: 2
data: {train: log, joins: [{files: videos, key: video}]}
features: [{name: kind}, {name: content, column: video}]
tables: {content: {vectors: vector, dim: 2}}
tasks: {like: {label: like}}
model: {type: blocks, blocks: [{name: deep, mlp: {layers: [8], out: 1}, for: tasks, of: ["*"]}], output: deep}
train: {batch_size: 50, lanes: 1}
cluster: {threads: 1}
follow: {complete: rename, settle: 0, poll: 50 ms}
guard: {passes: "off", models: "off"}
YAML
mkdir log videos
seq 0 99 | awk 'BEGIN { print "video,kind,vector" } { print $1 "," ($1 % 2 ? "odd,0 1" : "even,1 0") }' >videos/all.csv
deliver 1
MTPS_VERBOSE=1 "$MTPS" train job.yaml --follow --run-dir job --publish out 2>job.err >/dev/null </dev/null &
job=$! && children+=("$job")
until_true test -d out/1
different "an unknown video has a score of its own" "$(score 1)" "$(score 9999)"
upload z '201,odd,0 1' '203,odd,0 1'
eventually "an upload is published" is_odd 203

next=301
is_passed() { # SENTENCE WARNING
    upload "n$next" "$next,odd,0 1"
    eventually "so is one after a file $1" is_odd "$next"
    check "  which is reported" grep -q "a new file .* is not used: .*$2" job.err
    next=$((next + 2))
}
upload b '201,even,1 0'
is_passed "with a known id" 'appears twice.*videos/b.csv:2.*replace: true'
printf 'video,kind,vector\n401,odd,0 1' | put videos/cut.csv
is_passed "that ends within a line" 'videos/cut.csv: .*within a line'
head -c 40 <(gzip <videos/all.csv) | put videos/damaged.csv.gz
is_passed "that is damaged" videos/damaged.csv.gz

deliver 2
until_true grep -q 'version=.* step=16 ' job.err
for video in 201 203 305; do check "a pass keeps video $video as it came first" is_odd $video; done
same "  and lacks the one that may be cut off" "$(score 9999)" "$(score 401)"
rm videos/damaged.csv.gz
upload cut '401,odd,0 1'
eventually "a repaired file is taken" is_odd 401
upload z '203,odd,0 1'
eventually "so is the second row of an id, once the first is gone" scores_like 201 0
kill "$job" && wait "$job" || true
expect_exit 0 "a replay" "$MTPS" train job.yaml --replay job --run-dir again
same "  has the same bits" "$(digest job)" "$(digest again)"

# ---- an upload replaces a row
rm -r out job job.err videos/[b-z]*
sed -i 's/key: video}/key: video, replace: true}/; s/models: "off"/models: warn/' job.yaml
seq 100 299 | awk '{ print $1 ",even,1 0" }' >>videos/all.csv
MTPS_VERBOSE=1 "$MTPS" train job.yaml --follow --run-dir job --publish out 2>job.err >/dev/null </dev/null &
job=$! && children+=("$job")
until_true grep -q 'version=.* step=16 ' job.err
upload u1 '200,odd,0 1' '202,odd,0 1' '501,odd,0 1'
eventually "with replace, an upload gives a known id its columns and its vector" is_odd 200
eventually "  the log counts the rows of that version, which was compared first" grep -q 'step=16 changed_rows=3 ' job.err
upload u2 '200,even,1 0'
eventually "a later one does so again" scores_like 200 0
check "  and leaves the others" is_odd 202
rm videos/u2.csv
eventually "without it, the earlier row is back" is_odd 200
upload u3 '204,odd,0 1' '204,odd,0 1'
is_passed "that has an id twice" 'videos/u3.csv:3.*appears twice'
upload u4 {100..299}',odd,0 1'
is_passed "from another encoder" '198 of 200 known ids have other vectors'
rm videos/u[34].csv
deliver 3
until_true grep -q 'version=.* step=24 ' job.err
kill "$job" && wait "$job" || true
check "a pass keeps the replaced row" is_odd 200
expect_exit 0 "a replay" "$MTPS" train job.yaml --replay job --run-dir replaced
same "  has the same bits" "$(digest job)" "$(digest replaced)"
rm -r out
expect_exit 0 "an export" "$MTPS" export job -o out --with-joins
check "  has that row too" is_odd 200
finish

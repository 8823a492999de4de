#!/usr/bin/env bash
# A job publishes only the new and changed rows of large side tables, and a server reads only the items
# that they concern. The reference is always an export, which reads the tables whole.
. "${TOP:?}/tests/e2e/lib.sh"
need_server
put() { cat >next.tmp && mv next.tmp "$1"; }
deliver() { # PERIOD
    awk -v p="$1" 'BEGIN { print "user,video,t,like"; for (i = 0; i < 300; i++)
        print i % 40 "," 4 * ((i * 7 + p) % 50) + i % 4 "," 1700000000 + 300 * p + i "," (i % 3 == 0) }' | put "log/$1.csv"
}
videos() { seq "$2" "$3" | awk 'BEGIN { print "video,author,length" } { print $1 "," $1 % 500 "," $1 % 11 }' | put "videos/$1.csv"; }
authors() { seq "$2" "$3" | awk 'BEGIN { print "author,city" } { print $1 "," $1 % 7 }' | put "authors/$1.csv"; }
cat >feed.yaml <<'YAML'
version: 2
name: feed
data:
  train: log
  user: user
  time: t
  joins: [{files: videos, key: video}, {files: authors, key: author}, {files: users.csv, key: user, as_of: since}]
  counters: [{name: shown, of: video}]
features: [{names: [user, video, author, city]}, {names: [length, level], kind: dense}]
tables: {default: {dim: 8, init: {normal: 0.1}}}
tasks:
  like: {label: like}
  next:
    retrieve: {item: video, catalogue: table, negatives: 16, candidates: [shown],
               user_side: {of: [user]}, item_side: {of: [video, city, length], layers: [8]}}
model: {type: blocks, blocks: [{name: deep, mlp: {layers: [256, 256], out: 1}, for: tasks, of: ["*"]}], output: deep}
train: {batch_size: 100, lanes: 1}
cluster: {threads: 1}
follow: {complete: rename, settle: 0, poll: 50 ms}
guard: {passes: "off", models: "off"}
publish: {keep: 50, with_counters: true}
YAML
follow=(env MTPS_VERBOSE=1 "$MTPS" train -c feed.yaml --follow --run-dir job --publish out)
cron() { "${follow[@]}" --set follow.stop_when_idle=0 "$@" 2>>job.err; }
serve() { # NAME FOLDER
    rm -f "$1.out"
    "$MTPS" serve --port 0 --json --threads 1 --bundle "feed=$2" >"$1.out" 2>"$1.err" </dev/null &
    children+=("$!")
    until_true grep -qs '"url"' "$1.out"
}
serves() { curl -sf -m 60 "$url/v2/models/feed/versions/$1/ready"; }
answers() { # URL
    local query
    for query in '"user": 1, "top_k": 20' '"user": 2, "top_k": 99, "filter": "video >= 15000"' \
        '"user": 3, "top_k": 99, "filter": "author == 499 or video < 9"' '"user": 99999, "top_k": 99, "filter": "video > 14990"'; do
        curl -sf -m 60 "$1/v1/models/feed:recommend" -d "{$query}" || echo "$1 fails"
    done | sed -E 's/"(model_)?version": ?"?[0-9]+"?//g'
}
like_export() { # VERSION
    eventually "  the server loads version $1" serves "$1"
    rm -rf whole && "$MTPS" export -q job -o whole --with-joins --with-counters >/dev/null
    serve other whole
    same "  its lists are those of an export" "$(answers "$(json url <other.out)")" "$(answers "$url")"
    url=$computing until_true serves "$1"
    same "  also if it keeps no item vectors" "$(answers "$url")" "$(answers "$computing")"
    kill "${children[-1]}"
}
parts() { head -c 4000 "out/$1/model.mtps" | grep -ao '_parts".*' | grep -aoE '[0-9a-f]{32}' | sort; }
added_bytes() { # VERSION
    { echo "out/$1"/* && parts "$1" | grep -vxF "$(parts $(($1 - 1)))" | sed 's,.*,out/parts/&.mtps,'; } | xargs stat -c %s | awk '{ n += $1 } END { print n }'
}
is_small() { # VERSION [BYTES]
    until_true grep -q "version=$1 " job.err
    check "  version $1 is small" test "$(added_bytes "$1")" -lt "${2:-40000}"
    same "  and the log has its bytes" "$(added_bytes "$1")" "$(sed -nE "s/.*version=$1 .*bytes=([0-9]+).*/\1/p" job.err)"
}

mkdir log videos authors
videos m 0 14999
authors a 0 498
seq 0 9999 | awk 'BEGIN { print "user,since,level" } { print $1 ",1600000000," $1 % 5 }' >users.csv
deliver 1
expect_exit 0 "a job with 15,000 videos" cron
serve running out
url=$(json url <running.out)
MTPS_ITEM_VECTORS=computed serve computing out
computing=$(json url <computing.out)

# ---- files are added
videos z 15000 15002
"${follow[@]}" 2>>job.err >/dev/null </dev/null &
job=$! && children+=("$job")
is_small 2
for v in 3 4 5 6 7; do
    videos "a$v" $((15000 + v)) $((15000 + v))
    is_small "$v"
done
like_export 7
check "the server lists the last upload" grep -q '15007' <(answers "$url")
check "small layers are merged" test "$(parts 7 | wc -l)" -le $(($(parts 1 | wc -l) + 3))
same "the first file is copied once" 1 "$(find job -name m.csv | wc -l)"
authors b 499 499
like_export 8
check "that version extends the one before" grep -qa '"extends"' out/8/model.mtps
check "  and only the new author's videos are computed" grep -q '14978 of the 15008 item vectors' running.err
videos twice 77 77
eventually "an upload of a known id is refused with both places" grep -q 'twice.csv:2: .*appears twice.*videos/m.csv:79' job.err
rm videos/twice.csv

# ---- files are written again
sed 's/^5,5,5$/5,6,9/' videos/m.csv | put videos/m.csv
is_small 9
{ cat users.csv && echo 1,1600000001,40; } | put users.csv
is_small 10
like_export 10

# ---- passes
deliver 2
is_small 11 400000 # the dense parameters, but not the catalogue
kill "$job" && wait "$job" || true
like_export 11
rm videos/a7.csv
MALLOC_PERTURB_=85 expect_exit 0 "a video is deleted, and the model is compared" cron --set guard.models=warn
like_export 12
check "  and is no longer listed" test -z "$(answers "$url" | grep '"15007"')"

expect_exit 0 "a replay" "$MTPS" train -c feed.yaml --replay job --run-dir again --publish again.out
same "has the bits of the job" "$(digest job)" "$(digest again)"
serve replayed again.out
same "and its lists" "$(answers "$url")" "$(answers "$(json url <replayed.out)")"
finish

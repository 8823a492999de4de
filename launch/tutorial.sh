#!/usr/bin/env bash
# docs/start/feed.md as one script: from a CSV of events to a feed over HTTP, and then to a feed that
# keeps learning. It takes a minute or two on two cores.
#
#   launch/tutorial.sh [DIR]     everything goes into DIR (default: tutorial)
#
# MTPS names the program (default: build/release/bin/mtps, which is built when it is not
# there). A second run replaces the logs, runs and bundles of the first.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "${BASH_SOURCE[0]}")/.."
top=$PWD

dir=${1:-tutorial}
mtps=${MTPS:-$top/build/release/bin/mtps}
if [ ! -x "$mtps" ]; then
    launch/install.sh
    launch/build.sh build/release -DCMAKE_BUILD_TYPE=Release -DMTPS_TESTS=OFF
fi
mtps=$(realpath "$mtps")
mkdir -p "$dir"
cd "$dir"
for own in feed.yaml live.yaml days logs bundles/{feed,live} runs/{feed,live,narrow}; do
    if [ -e .tutorial ]; then
        rm -rf "$own"
    elif [ -e "$own" ]; then
        echo "$PWD/$own exists, but this script did not make it; name another folder" >&2
        exit 1
    fi
done
mkdir days logs
touch .tutorial
data=$top/datasets/kuairand-pure
trap 'jobs -p | xargs -r kill 2>/dev/null' EXIT

step() { printf '\n== %s\n' "$1"; }
show() { printf '$ mtps %s\n' "$*"; }
run() {
    show "$@"
    "$mtps" "$@"
}

# await PID LOG command...: waits until the command succeeds, as long as that process runs.
await() {
    until "${@:3}"; do
        kill -0 "$1" || { cat "$2" && exit 1; }
        sleep 0.2
    done
}

has_set_aside() { [[ $("$mtps" passes list runs/live --json) == *'"outcome":"set aside"'* ]]; }

# serve FOLDER: starts a server on a free port, and sets `server` and `port`.
serve() {
    show serve --bundle "feed=$1" --port 0
    : >serve.json
    "$mtps" serve --json --bundle "feed=$1" --port 0 >serve.json 2>serve.log &
    server=$!
    await "$server" serve.log test -s serve.json
    port=$(grep -oE ':[0-9]+"' serve.json | head -n 1 | tr -d ':"')
}

stop() { # PID
    kill "$1"
    wait "$1" || true
}

# http METHOD PATH [BODY]: the body of the server's response. curl may not be installed.
http() {
    local body=${3:-}
    exec 4<>"/dev/tcp/127.0.0.1/$port"
    printf '%s %s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s' \
        "$1" "$2" ${#body} "$body" >&4
    tail -n 1 <&4
}

serves() { # VERSION
    [[ $(http GET /v1/models/feed) == *"\"version\":\"$1\""* ]]
}

# feed [MEMBERS]: shows a request as a command of curl, and the server's response.
feed() {
    local body='{"user": 15, "context": {"time": 1651800000}, "top_k": 3'"${1:-}}"
    printf '$ curl -H '\''Content-Type: application/json'\'' 127.0.0.1:%s/v1/models/feed:recommend -d '\''%s'\''\n' "$port" "$body"
    printf '%s\n' "$(http POST /v1/models/feed:recommend "$body")"
}

step "1/7 draft a configuration"
run init --data "$data/events.csv.zst" -o feed.yaml

step "2/7 train"
run train -q feed.yaml

step "3/7 serve the feed"
run export runs/feed -o bundles/feed
serve bundles/feed
feed

step "4/7 steer the feed"
feed ', "params": {"w_like": 0, "w_long_view": 1}'
feed ', "events": [{"user_id": 15, "video_id": 2630, "kind": "like", "time": 1651799940}]'
stop "$server"

step "5/7 follow a folder, and publish a version after each file"
zstd -dc "$data/events.csv.zst" | awk '
    NR == 1 { header = $0; next }
    NR % 7500 == 2 { file = sprintf("days/%02d.csv", ++n); print header >file }
    { print >file }'
mv days/0[1-6].csv logs
cat >live.yaml <<YAML
name: live
include: feed.yaml
data:
  train: {files: logs}
  joins: [{files: "$data/video_features_basic*", key: video_id}]
YAML
follow=(train live.yaml --follow --publish bundles/live)
show "${follow[@]}"
"$mtps" "${follow[@]}" 2>train.log &
job=$!
await "$job" train.log test -d bundles/live/6
run passes list runs/live
serve bundles/live
feed ', "filter": "video_duration < 60000", "max_per": {"author_id": 1}'

step "6/7 let a file arrive, and then a broken one"
mv days/07.csv logs
await "$job" train.log serves 7
feed
awk -F, -v OFS=, 'NR > 1 { $3 = "click" } 1' days/08.csv >logs/08-broken.csv
await "$job" train.log has_set_aside
run passes list runs/live --findings
stop "$job"
stop "$server"

step "7/7 replay the same stream with another model"
run train -q live.yaml --replay runs/live --run-dir runs/narrow --set tables.default.dim=32
run report runs/live runs/narrow -o replay.html

cat <<NEXT

Results in $PWD: the draft feed.yaml, the report replay.html, and the models in bundles.
docs/start/feed.md explains each step; docs/reference/init.md explains how to draft a feed for your own log.
NEXT

#!/usr/bin/env bash
# docs/tutorial.md as one script: from a folder of logs to a served model that learns, then new
# tasks, a replay, a comparison and a user's feed. It takes a few minutes on two cores.
#
#   launch/tutorial.sh [DIR]     everything goes into DIR (default: tutorial)
#
# MTPS names the program (default: build/release/bin/mtps, which is built when it is not
# there). A second run replaces the logs, runs and bundle of the first.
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
mkdir -p "$dir"
dir=$(cd "$dir" && pwd)
if [ -e "$dir/.tutorial" ]; then rm -rf "${dir:?}"/{days,logs,bundle,runs/video,runs/ple}; fi
mkdir "$dir/days" "$dir/logs"
touch "$dir/.tutorial"
trap 'jobs -p | xargs -r kill 2>/dev/null' EXIT

step() { printf '\n== %s\n' "$1"; }
exec 3>&1
# Shows a command as it would be typed in DIR, also where its output is filtered.
show() { printf '$ mtps %s\n' "${*//$dir\//}" >&3; }
run() {
    show "$@"
    "$mtps" "$@"
}

# await PID command...: waits until the command succeeds, as long as that process runs.
await() {
    until "${@:2}"; do
        kill -0 "$1" || { cat "$dir/train.log" && exit 1; }
        sleep 0.2
    done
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
    [[ $(http GET /v1/models/video) == *"\"version\":\"$1\""* ]]
}

# post VERB BODY: shows the request as a command of curl, and the server's response.
post() {
    printf '$ curl -H '\''Content-Type: application/json'\'' 127.0.0.1:%s/v1/models/video:%s -d '\''%s'\''\n' "$port" "$1" "$2"
    printf '%s\n' "$(http POST "/v1/models/video:$1" "$2")"
}

# score VERSION [MEMBERS]: scores one request, once the server has that version.
score() {
    await "$server" serves "$1"
    post predict '{"instances": [{"user_id": 0, "video_id": 0, "tab": 1, "time_ms": 1651800000000}]'"${2:-}}"
}

step "1/8 make a folder of logs, and look at the data"
zstd -dc datasets/kuairand-pure/log_standard*.zst | awk -F, -v days="$dir/days/" '
    NR == 1 { header = $0; next } { file = days $3 ".csv" } !seen[file]++ { print header >file } { print >file }'
mv "$dir"/days/2022042?.csv "$dir/logs"
cat >"$dir/job.yaml" <<YAML
version: 2
name: video
run_dir: $dir/runs/video
include: $top/configs/kuairand-w2.yaml
data:
  train: {files: $dir/logs, where: null}
  eval: null
  counters:
    - {name: video_rate, of: video_id, mean: is_click, time: time_ms, delay: 1 min}
    - {name: long_viewed, of: user_id, last: 20, value: video_id, where: long_view, time: time_ms, delay: 1 min}
features:
  - {name: video_rate, kind: dense, default: mean, transform: [standardize]}
  - {name: long_viewed, table: video_id, pool: mean}
  - {name: hour, expr: "hour(time_ms / 1000, 8)"}
publish: {with_counters: true}
tasks:
  like: null    # this task is added in step 5
YAML
run data stats -c "$dir/job.yaml" 2>/dev/null | grep -E 'rows selected|^task'

step "2/8 train on the folder, and publish a version after each file"
follow=(train -c "$dir/job.yaml" --follow --publish "$dir/bundle")
show "${follow[@]}"
"$mtps" "${follow[@]}" 2>"$dir/train.log" &
job=$!
await "$job" test -d "$dir/bundle/5"
run passes list "$dir/runs/video"

step "3/8 serve"
show serve --bundle video=bundle --port 0
: >"$dir/serve.json"
"$mtps" serve -q --json --bundle "video=$dir/bundle" --port 0 >"$dir/serve.json" &
server=$!
await "$server" test -s "$dir/serve.json"
port=$(grep -oE ':[0-9]+"' "$dir/serve.json" | head -n 1 | tr -d ':"')
score 5
score 5 ', "events": [{"user_id": 0, "video_id": 2630, "long_view": 1, "time_ms": 1651799880000}]'

step "4/8 let a day arrive, and then a broken one"
mv "$dir/days/20220430.csv" "$dir/logs"
await "$job" test -d "$dir/bundle/6"
score 6
awk -F, -v OFS=, 'NR > 1 { $6 = 0 } 1' "$dir/days/20220501.csv" >"$dir/logs/20220501-broken.csv"
await "$job" grep 'set aside' "$dir/train.log"

step "5/8 stop the job, add a task for likes and one that retrieves, and continue"
kill "$job"
wait "$job" || true
cat >"$dir/with-like.yaml" <<YAML
version: 2
name: video
include: job.yaml
tasks:
  like: {label: is_like}
  next:
    label: is_click
    weight: 0.1
    retrieve:
      item: video_id
      user_side: {of: [long_viewed, tab], layers: [32]}
      item_side: {layers: [32]}
      temperature: 0.2
ranking:
  scores: {feed: "click * (1 + 8 * like)"}
hot_start: {mode: all}
YAML
mv "$dir"/days/*.csv "$dir/logs"
run train -q -c "$dir/with-like.yaml" --follow --publish "$dir/bundle" --set follow.stop_when_idle=0
score "$(find "$dir/bundle" -mindepth 1 -maxdepth 1 -name '[0-9]*' -printf '%f\n' | sort -n | tail -n 1)"

step "6/8 replay the same stream with another model"
run train -q -c "$dir/with-like.yaml" --replay "$dir/runs/video" --run-dir "$dir/runs/ple" --set model.type=ple
run report "$dir/runs/video" "$dir/runs/ple" -o "$dir/replay.html"

step "7/8 compare model types with equal parameter counts, each with three seeds"
run compare -q -c "$dir/job.yaml" --set 'data.valid={where: "date == 20220505"}' --set "data.train.files=$dir/logs/????????.csv" \
    --vary model.type=share_bottom,mmoe,ple --seeds 3 --equal-params --on valid --out "$dir/architectures"

step "8/8 ask for a user's feed"
post recommend '{"user": 15, "context": {"tab": 1, "time_ms": 1651800000000}, "top_k": 3, "filter": "video_duration < 60000", "max_per": {"author_id": 1}}'
kill "$server"
wait "$server"

cat <<NEXT

Results: $dir/replay.html, $dir/architectures/compare.html, and the versions in $dir/bundle.
docs/tutorial.md explains each step; docs/follow.md explains how to run such a job on your own log.
NEXT

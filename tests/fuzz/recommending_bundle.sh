#!/usr/bin/env bash
# Writes the small bundle tests/fuzz/corpus/bundle/recommending: recommending_bundle.sh MTPS
#
# Its side table has the videos 0 to 19, and video v has the length v. Row i of its log has the user
# i % 3 and the video i % 12, whose author is i % 4. Even rows have a click.
set -euo pipefail
mtps=$(realpath "$1")
corpus=$(realpath "$(dirname "${BASH_SOURCE[0]}")/corpus/bundle")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

awk 'BEGIN { print "t,user,video,author,click" >"log.csv"; print "video,length" >"videos.csv"
    for (i = 0; i < 24; i++) print 1700000000 + 10 * i "," i % 3 "," i % 12 "," i % 4 "," 1 - i % 2 >"log.csv"
    for (v = 0; v < 20; v++) print v "," v >"videos.csv" }'
cat >recommending.yaml <<'YAML'
version: 2
data:
  train: log.csv
  time: t
  user: user
  joins: [{files: videos.csv, key: video}]
  counters: [{name: watched, of: user, last: 8, value: video}]
features: [{names: [video, user, author]}]
tables: {default: {dim: 2, init: {normal: 0.3}}}
tasks:
  click: {label: click}
  next: {retrieve: {item: video, catalogue: table, columns: [author], seen: watched, negatives: 4}}
model: {type: dnn, bottom: {layers: [4]}}
ranking: {scores: {feed: "click + a * length"}, params: {a: 10}}
train: {batch_size: 8, lanes: 1}
YAML
"$mtps" train -q -c recommending.yaml --run-dir run
"$mtps" export run -o bundle --version 1 --with-counters
cp bundle/1/model.mtps "$corpus/recommending"

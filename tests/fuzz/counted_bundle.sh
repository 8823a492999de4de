#!/usr/bin/env bash
# Writes the small bundle tests/fuzz/corpus/bundle/counted: counted_bundle.sh MTPS
#
# It has counters of users and of videos, a late label and a dated side table. Row i of its log has
# the user i % 3, the video i % 4 and the time 1700000000 + 10 i. Odd rows have a click, and every
# fifth gets a like. Video v has the author v % 2, but video 0 has the author 1 after 1700001000.
set -euo pipefail
mtps=$(realpath "$1")
corpus=$(realpath "$(dirname "${BASH_SOURCE[0]}")/corpus/bundle")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

awk 'BEGIN { print "row,t,user,video,click" >"log.csv"; print "row,t" >"likes.csv"
    for (i = 0; i < 24; i++) {
        print i "," 1700000000 + 10 * i "," i % 3 "," i % 4 "," i % 2 >"log.csv"
        if (i % 5 == 0) print i "," 1700000000 + 10 * i >"likes.csv"
    } }'
printf '%s\n' video,since,author 0,0,0 1,0,1 2,0,0 3,0,1 0,1700001000,1 >videos.csv
cat >counted.yaml <<'YAML'
version: 2
data:
  train: log.csv
  time: t
  joins:
    - {files: videos.csv, key: video, as_of: since}
    - {files: likes.csv, key: row, events: {wait: 60 s, flag: liked}}
  counters:
    - {name: shown, of: user}
    - {name: clicked, of: user, last: 3, value: video, where: click}
    - {name: likes, of: [user, author], sum: liked, window: 1 h}
    - {name: rate, of: video, mean: click}
features:
  - {names: [video, user, author]}
  - {name: clicked, split: " ", table: video}
  - {names: [shown, likes, rate], kind: dense}
tables: {default: {dim: 2, init: {normal: 0.3}}}
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [4]}}
train: {batch_size: 8, lanes: 1}
YAML
"$mtps" train -q -c counted.yaml --run-dir run
"$mtps" export run -o bundle --version 1 --with-joins --with-counters
cp bundle/1/model.mtps "$corpus/counted"

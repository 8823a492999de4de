#!/usr/bin/env bash
# The commands of docs/tutorial.md, with only addresses changed, give the same digests and scores as on
# local files. The logs, the side tables and the versions are all in the store. With the argument `whole`,
# it takes all users instead of every eighth.
# shellcheck disable=SC2016 # the texts are those of the page
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/lib/store.sh
. "$TOP/tests/lib/store.sh"
need_server
need zstd
store_start
if [ "${1:-}" = whole ]; then ln -s "$TOP/configs" "$TOP/datasets" .; else small_kuairand; fi
store_put datasets/kuairand-pure "$STORE/kuairand-pure"
export XDG_CACHE_HOME=$work/caches

block() { awk -v head="\`\`\`yaml file=$1" '/^```/ { inside = $0 == head; next } inside' "$TOP/docs/tutorial.md"; }
# page_command PATTERN: the page's command of mtps that matches, on one line, for the place $at.
page_command() {
    sed -e ':a' -e '/\\$/ { N; s/\\\n//; ba }' "$TOP/docs/tutorial.md" | grep -E "^mtps $1" |
        sed -E "s,tutorial/(logs|bundle),$at/\1,g; s/ 2>.*//; s,^mtps,exec \"\$MTPS\","
}
arrive() { # FILE...
    local file
    for file in "$@"; do
        if [ "$at" = tutorial ]; then mv "$file" tutorial/logs; else store_put "$file" "$at/logs/${file##*/}" && rm "$file"; fi
    done
}
has_version() { curl -sf "$url/v2/models/video/versions/$1/ready"; }
score() { # VERSION
    until_true has_version "$1"
    curl -s "$url/v1/models/video:predict" -d '{"instances": [{"user_id": 0, "video_id": 0, "tab": 1, "time_ms": 1651800000000}]}'
    echo
}
step() { expect_exit 0 "$at: mtps $1" bash -c "$(page_command "$1") ${2:-}"; }

# follow_page PLACE DATASET: the steps of the page in the current folder. Writes what they give to `results`.
follow_page() {
    local at=$1 trainer server url
    ln -s ../configs ../datasets .
    mkdir -p tutorial/days tutorial/logs
    zstd -dc datasets/kuairand-pure/log_standard*.zst |
        awk -F, 'NR == 1 { header = $0; next } { file = "tutorial/days/" $3 ".csv" } !seen[file]++ { print header >file } { print >file }'
    block tutorial/job.yaml | sed "s,tutorial/logs,$at/logs," >tutorial/job.yaml
    echo "vars: {dir: \"$2\"}" >>tutorial/job.yaml
    block tutorial/with-like.yaml >tutorial/with-like.yaml
    [ "$at" = tutorial ] || rm datasets
    arrive tutorial/days/2022042?.csv
    step "data stats"
    grep -E 'rows selected|^task' "$out" >results

    bash -c "$(page_command 'train -c tutorial/job.yaml') $small" >/dev/null 2>train.log &
    trainer=$!
    children+=("$trainer")
    until_true grep 'version=5 ' train.log
    bash -c "$(page_command serve) --port 0 --json" >serve.json 2>serve.log &
    server=$!
    children+=("$server")
    until_true grep '"url"' serve.json
    url=$(json url <serve.json)
    score 5 >>results
    arrive tutorial/days/20220430.csv
    score 6 >>results
    awk -F, -v OFS=, 'NR > 1 { $6 = 0 } 1' tutorial/days/20220501.csv >20220501-broken.csv
    arrive 20220501-broken.csv
    until_true grep 'set aside' train.log
    kill "$trainer"
    wait "$trainer" || true

    arrive tutorial/days/*.csv
    step "train -c tutorial/with-like.yaml --follow" "$small"
    score "$("$MTPS" passes list tutorial/runs/video | awk '$5 == "learnt" && $6 + 0 { v = $6 } END { print v }')" >>results
    step "train .*--replay" "$small"
    step compare "$fewer"
    grep '±' "$out" | grep -vE '[0-9] of [0-9]' >>results # those lines have times
    bash -c "$(sed -n '/^curl .*:recommend/,/^```/p' "$TOP/docs/tutorial.md" | sed "\$d; s,127.0.0.1:8080,$url,")" >>results
    echo >>results
    kill "$server"
    echo "digests $(digest tutorial/runs/video) $(digest tutorial/runs/ple)" >>results
}

# On few rows the guard would hold versions back, which the page does not wait for.
small="--set guard.models=off" fewer="--seeds 2 --set train.max_steps=2"
[ "${1:-}" != whole ] || small='' fewer=''
mkdir on-disk in-store
cd on-disk
follow_page tutorial datasets/kuairand-pure
cd ../in-store
follow_page "$STORE/tutorial" "$STORE/kuairand-pure"
cd ..
cat in-store/results
check "both runs have a digest" grep -qE '^digests [0-9a-f]{32} [0-9a-f]{32}$' in-store/results
same "three versions gave three scores" 3 "$(grep predictions in-store/results | sort -u | wc -l)"
check "the last version recommends" grep -q '^{"by":"feed".*"id"' in-store/results
same "statistics, scores, the feed, metrics and digests are those of local files" "$(cat on-disk/results)" "$(cat in-store/results)"
check "no log and no bundle was on its disk" test ! -e in-store/tutorial/bundle -a -z "$(ls in-store/tutorial/logs)"
finish

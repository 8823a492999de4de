#!/usr/bin/env bash
# The followed job of docs/start/feed.md, with only addresses changed, gives the same digests and feeds as on
# local files. The logs, the side table and the versions are all in the store. With the argument `whole`,
# it takes all users instead of the active ones.
# shellcheck disable=SC2016 # the texts are those of the page
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/lib/store.sh
. "$TOP/tests/lib/store.sh"
need_server
need zstd
store_start
store_put "$TOP/datasets/kuairand-pure" "$STORE/kuairand-pure"
export XDG_CACHE_HOME=$work/caches

block() { awk -v head="\`\`\`yaml file=$1" '/^```/ { inside = $0 == head; next } inside' "$TOP/docs/start/feed.md"; }
# page_command PATTERN: the page's command of mtps that matches, on one line, for the place $at.
page_command() {
    sed -e ':a' -e '/\\$/ { N; s/\\\n//; ba }' "$TOP/docs/start/feed.md" | grep -E "^mtps $1" |
        sed -E "s,bundles/live,$at/bundle,g; s/ 2>.*//; s,^mtps,exec \"\$MTPS\","
}
arrive() { # FILE...
    local file
    for file in "$@"; do
        if [ "$at" = tutorial ]; then mv "$file" tutorial/logs; else store_put "$file" "$at/logs/${file##*/}" && rm "$file"; fi
    done
}
has_version() { curl -sf "$url/v2/models/feed/versions/$1/ready"; }
feed() { # VERSION
    until_true has_version "$1"
    curl -s "$url/v1/models/feed:recommend" \
        -d '{"user": 15, "context": {"time": 1651800000}, "filter": "video_duration < 60000", "max_per": {"author_id": 1}}'
    echo
}

# follow_page PLACE DATASET: the steps of the page in the current folder. Writes the feeds and digests to `results`.
follow_page() {
    local at=$1 trainer server url
    mkdir -p tutorial/days tutorial/logs
    awk -v rows="$file_rows" 'NR == 1 { header = $0; next }
        NR % rows == 2 { file = sprintf("tutorial/days/%02d.csv", ++n); print header >file } { print >file }' ../events.csv
    cp ../feed.yaml .
    sed "s,tutorial/logs,$at/logs,; s,datasets/kuairand-pure,$2," ../live.yaml >live.yaml
    arrive tutorial/days/0[1-6].csv

    bash -c "$(page_command 'train live.yaml --follow') $small" >/dev/null 2>train.log &
    trainer=$!
    children+=("$trainer")
    until_true grep 'version=6 ' train.log
    bash -c "$(page_command 'serve .*live') --port 0 --json" >serve.json 2>serve.log &
    server=$!
    children+=("$server")
    until_true grep '"url"' serve.json
    url=$(json url <serve.json)
    feed 6 >results
    arrive tutorial/days/07.csv
    feed 7 >>results
    awk -F, -v OFS=, 'NR > 1 { $3 = "click" } 1' tutorial/days/08.csv >08-broken.csv
    arrive 08-broken.csv
    until_true grep 'set aside' train.log
    kill "$trainer" "$server"
    wait "$trainer" || true

    expect_exit 0 "$at: the replay" bash -c "$(page_command 'train .*--replay') $small"
    echo "digests $(digest runs/live) $(digest runs/narrow)" >>results
}

if [ "${1:-}" = whole ]; then
    zstd -dc "$TOP/datasets/kuairand-pure/events.csv.zst" >events.csv
    file_rows=7500 small=''
else
    active_events >events.csv
    # On few rows the guard would hold versions back, which the page does not wait for.
    file_rows=2000 small="--set guard.models=off"
fi
expect_exit 0 "the draft" "$MTPS" init --data events.csv --quick -o feed.yaml
block live.yaml >live.yaml
mkdir on-disk in-store
cd on-disk
follow_page tutorial "$TOP/datasets/kuairand-pure"
cd ../in-store
follow_page "$STORE/tutorial" "$STORE/kuairand-pure"
cd ..
cat in-store/results
check "both runs have a digest" grep -qE '^digests [0-9a-f]{32} [0-9a-f]{32}$' in-store/results
same "two versions gave two feeds" 2 "$(grep '^{"by":"feed".*"id"' in-store/results | sort -u | wc -l)"
same "the feeds and digests are those of local files" "$(cat on-disk/results)" "$(cat in-store/results)"
check "no log and no bundle was on its disk" test ! -e in-store/tutorial/bundle -a -z "$(ls in-store/tutorial/logs)"
finish

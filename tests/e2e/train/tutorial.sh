#!/usr/bin/env bash
# docs/start/feed.md by its script: every step does what it says.
. "${TOP:?}/tests/e2e/lib.sh"
need zstd
need_server
mkdir taken && touch taken/feed.yaml
expect_exit 1 "a folder with the reader's own draft is refused" "$TOP/launch/tutorial.sh" "$work/taken"
expect_exit 0 "the tutorial runs" "$TOP/launch/tutorial.sh" "$work/t"
cp "$out" log
same "in seven steps" 7 "$(grep -c '^== [1-7]/7' log)"
check "the feed beats both popular lists" beats_popular_lists log
grep '^{"by":"feed","retrieved_by":"model"' log >feeds || true
same "each of five requests gets another personal feed" 5 "$(sort -u feeds | wc -l)"
sed -n 4p feeds | grep -oE '"id":"[0-9]+"' | tr -dc '0-9\n' >videos || true
zstd -dc "$TOP"/datasets/kuairand-pure/video_features_basic* |
    awk -F, 'NR == FNR { listed[$1]; next } $1 in listed && $7 < 60000 { print $2 }' videos - >authors
same "the filtered feed has three short videos by three authors" 3 "$(sort -u authors | wc -l)"
check "the broken file is set aside" grep -q 'set aside.*task like' log
same "and no other" 1 "$(cat t/runs/live/journal/*.jsonl | grep -c '"aside":')"
check "a page compares the replay" test -s t/replay.html
check "what is documented is what is run" bash -c "grep -oE '^mtps (init|train|export|passes list|report|serve)' '$TOP/docs/start/feed.md' | sort -u | while read -r c; do grep -qF \"\$ \$c\" log || exit 1; done"
expect_exit 0 "it runs again" "$TOP/launch/tutorial.sh" "$work/t"
same "with the same feeds" "$(cat feeds)" "$(grep '^{"by"' "$out")"
finish

#!/usr/bin/env bash
# docs/tutorial.md by its script: every step does what it says, within a quarter of an hour.
. "${TOP:?}/tests/e2e/lib.sh"
need zstd
need_server
start=$(date +%s)
expect_exit 0 "the tutorial runs" "$TOP/launch/tutorial.sh" "$work/t"
cp "$out" log
check "in less than 15 minutes" test $(($(date +%s) - start)) -lt 900
same "in eight steps" 8 "$(grep -c '^== [1-8]/8' log)"
check "it shows what is in the data" grep -q '^task finish: label on' log
grep '^{"predictions"' log >scores
same "each of four requests has other scores" 4 "$(sort -u scores | wc -l)"
same "the last has the new task" 4 "$(grep -n '"like"' scores | cut -d: -f1)"
check "the broken day is set aside" grep -q 'set aside.*click' log
same "and no other" 1 "$(cat t/runs/video/journal/*.jsonl | grep -c '"aside":')"
check "a page compares the replay" test -s t/replay.html
same "three architectures with three seeds" 9 "$(find t/architectures/cells -name result.json | wc -l)"
check "have nearly as many parameters" awk '/^variant/ { on = 1; next } /^click/ { on = 0 }
    on { n++; d = $3 + 0; if (d > 5 || d < -5) bad = 1 } END { exit bad || n != 3 }' <(sed -n '/7\/8/,$p' log)
check "a page shows them" test -s t/architectures/compare.html
grep '^{"by":"feed","retrieved_by":"model"' log >feed || true
grep -oE '"id":"[0-9]+"' feed | tr -dc '0-9\n' >videos || true
zstd -dc "$TOP"/datasets/kuairand-pure/video_features_basic* |
    awk -F, 'NR == FNR { listed[$1]; next } $1 in listed && $7 < 60000 { print $2 }' videos - >authors
same "the feed is personal, and has three short videos by three authors" 3 "$(sort -u authors | wc -l)"
check "what is documented is what is run" bash -c "grep -oE '^mtps (data stats|train|compare|passes list|report|serve)' '$TOP/docs/tutorial.md' | sort -u | while read -r c; do grep -qF \"\$ \$c\" log || exit 1; done"
expect_exit 0 "it runs again" "$TOP/launch/tutorial.sh" "$work/t"
same "with the same scores" "$(cat scores)" "$(grep '^{"predictions"' "$out")"
same "and the same feed" "$(cat feed)" "$(grep '^{"by"' "$out")"
finish

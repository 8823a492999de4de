#!/usr/bin/env bash
# Which columns of a side table the draft of a feed takes for vectors.
. "${TOP:?}/tests/e2e/lib.sh"
awk 'BEGIN { srand(1); print "user_id,video_id,time"
    for (i = 0; i < 1500; i++) print int(90 * rand()) "," 6 * int(200 * rand()) "," 1700000000 + 60 * i }' >views.csv
awk 'function cell(form, low, high,   j, s) {
        for (j = 0; j < 16; j++) s = s (j ? " " : "") sprintf(form, low + (high - low) * rand())
        return s
    }
    BEGIN { srand(2); print "video_id,zeros,quantised,late,matrix,tags,abridged"
        for (i = 0; i < 1200; i++) {
            v = cell("%.3f", -1, 1)
            print i "," (i % 2 ? v : cell("%d", 0, 0)) "," cell("%d", -128, 127) "," (i < 1100 ? "" : v) ",[[" v "]]," \
                cell("%d", 1, 99) " -1 -1,[0." i " 0.2 0.3 ... 0.4 0.5 0.6]"
        } }' >videos.csv
expect_exit 0 "a draft" "$MTPS" init --quick --data views.csv --join videos.csv:video_id -o feed.yaml
same "  warns of vectors that NumPy has abridged" 1 "$(grep -c "'abridged' holds vectors with" "$err")"
same "  and finds the whole ones, but no padded list of ids" "zeros quantised late matrix" \
    "$(sed -nE 's/.*vectors: ([a-z]+),.*/\1/p' feed.yaml | xargs)"
expect_exit 0 "  which it trains with" "$MTPS" train feed.yaml --set train.max_steps=1 --set data.holdout=null
finish

#!/usr/bin/env bash
# Columns of a side table that look like an encoder's vectors, but do not suit a table of vectors.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

videos() { # ROWS WIDTH [AWK]: the statement may change x, the k-th number of video v
    awk -v N="$1" -v W="$2" 'BEGIN { srand(N + W); print "video_id,emb"; for (v = 0; v < N; v++) { printf "v%d,", v
        for (k = 0; k < W; k++) { x = rand(); '"${3:-}"'; printf "%s%s", k ? " " : "", x }
        print "" } }' >videos.csv
}
awk 'BEGIN { srand(1); print "user_id,video_id,click"; for (n = 0; n < 600; n++) { v = int(1200 * rand())
    print "u" n % 30 ",v" v "," (rand() < 0.05 + 0.9 * (v % 2)) } }' >shown.csv
init() { "$MTPS" init --quick --force -o draft.yaml --join videos.csv:video_id "$@"; }
# shellcheck disable=SC2120 # expect_exit passes the arguments
rank() { init --data shown.csv --label click "$@"; }
train() { "$MTPS" train draft.yaml --fresh --set cluster.threads=1 "$@"; }

videos 1200 64 'if (v == 7) break; if (k == 1) x *= 100; if (k == 2) x /= 100; if (k > 55) x = 0'
expect_exit 0 "vectors with an empty cell, and some large, small and dead elements" rank
check "  become a table" grep -q 'vectors: emb' draft.yaml
for fault in 'x = "nan"' break; do
    videos 1200 8 "if (v == 1100 && k == 5) $fault"
    expect_exit 0 "a late cell with $fault" rank
    check "  is named" grep -q 'warning: videos.csv:1102: ' "$err"
    expect_exit 0 "  and the draft trains" train --set train.max_steps=1
done
videos 1200 8 'if (k == 0) x *= 1e4; if (k == 1) x = v % 2'
expect_exit 0 "measurements of unequal scales" rank
expect_exit 0 "  train" train
check "  and the small one is learnt" awk '$1 == "click" && $2 == "auc" { auc = $3 } END { exit !(auc > 0.85) }' "$out"
videos 20 4097
expect_exit 0 "a vector that is too long for a table" rank
videos 300 16
sed -i "1s/emb/$(echo emb_{0..15})/; s/ /,/g" videos.csv
expect_exit 0 "a column for each element" rank
check "  gets advice" grep -q "warning: the 16 columns 'emb_0' to 'emb_15'" "$err"
videos 300 40 'x = sprintf("\\x%02X\\x%02X", 256 * x, k)'
expect_exit 0 "raw bytes, as the reader of Parquet writes them" rank
check "  get advice" grep -q "warning: 'emb' holds raw bytes" "$err"
warnings() { rank 2>&1 | grep -c "warning: 'emb' holds $1"; } # WORDS
videos 300 16
sed -i '2,$ { s/ /, /g; s/,\(.*\)/,"tensor([\1], requires_grad=True)"/ }' videos.csv
same "so do printed tensors" 1 "$(warnings 'numbers inside')"
videos 300 30 'x = sprintf("%c%c+%d", 65 + 26 * x, 97 + k % 26, v % 10)'
sed -i 's/ //g' videos.csv
same "  and base64" 1 "$(warnings 'long codes')"
videos 300 16 'x = sprintf("%s%08x", k ? "" : "\\x", 2e9 * x)'
sed -i 's/ //g' videos.csv
same "  and PostgreSQL's hex" 1 "$(warnings 'long codes')"
videos 300 16 'x = sprintf("0,%03d", 1000 * x)'
sed -i -E '2,$s/,([^,]*,.*)/,"\1"/' videos.csv
same "  and decimal commas" 1 "$(warnings 'fractions with a decimal comma')"
videos 300 16 'x = int(256 * x)'
same "  and unsigned bytes" 1 "$(warnings 'the same count')"
for x in 'int(5000 * x)' '"t" k ":" x'; do
    videos 300 16 "x = $x"
    same "a list of $x gets none" 0 "$(warnings '')"
done
videos 300 8
expect_exit 0 "--ids may name a column of vectors" rank --ids emb
same "  which is then no table" 0 "$(grep -c 'vectors: emb' draft.yaml)"

awk 'BEGIN { srand(2); print "user_id,video_id,time"; for (n = 0; n < 1000; n++) print "u" int(50 * rand()) ",v" n % 100 "," 1700000000 + 900 * n }' >views.csv
expect_exit 0 "a feed whose table has all videos" init --data views.csv
same "  gets no warning about them" 0 "$(grep -c 'ids alone' "$err")"
check "  but one about its 200 videos without a view" grep -q 'warning: most items of the side table' "$err"
videos 25 8
expect_exit 0 "a feed whose table lacks most videos" init --data views.csv
same "  has no archive" 0 "$(grep -c 'most items of the side table' "$err")"
check "  is warned" grep -q 'warning: 75 % .*ids alone' "$err"
expect_exit 0 "  trains" train --set train.max_steps=1
same "  and reaches them" 0 "$(grep -c 'not in the catalogue' "$err")"
expect_exit 0 "  with the table alone as its catalogue" train --set train.max_steps=1 --set tasks.next.retrieve.catalogue=table
check "  its evaluation blames the table" grep -q 'not in the catalogue.*side table.*catalogue: both' "$err"

# A new video comes every 20 views. Odd ones get most views, and only the first vectors tell them apart.
awk 'BEGIN { srand(3); print "user_id,video_id,time"; for (n = 0; n < 6000; n++)
    print "u" int(50 * rand()) ",v" 2 * int(n / 40 + 3 * rand()) + (rand() < 0.8) "," 1700000000 + 900 * n }' >views.csv
popularity() { init --data views.csv 2>"$err" && grep -c '^ *popularity: ' draft.yaml; }
videos 310 16 'if (k == 0) x = v % 2'
same "content that predicts the views gives a popularity" 1 "$(popularity)"
videos 310 16
same "  but random content does not" 0 "$(popularity)"
videos 310 16 'if (k == 0) x = (v + (v > 200)) % 2'
same "  nor does content that fails on the newest videos" 0 "$(popularity)"
cut -d, -f1,2 views.csv >pairs.csv && mv pairs.csv views.csv
videos 310 16 'if (k == 0) x = v % 2'
same "  and a log without times is tested too" 1 "$(popularity)"
finish

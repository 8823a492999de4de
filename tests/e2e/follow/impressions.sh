#!/usr/bin/env bash
# The unedited draft of a log of impressions follows small files, and :rank then needs only ids.
. "${TOP:?}/tests/e2e/lib.sh"
need_server

# Each minute has two lists of 12 items. An item is born every 10 minutes, and lives for three hours.
# Every third item is chosen eight times as often. A tenth of the users have told their region.
minutes() { # FIRST END
    awk -v first="$1" -v end="$2" 'function draw(n) { return (s = s * 48271 % 2147483647) % n }
    BEGIN {
        print "request_id,timestamp,user_id,region,item_id,click"
        for (s = 7919 * (list = 2 * first) + 1; list < 2 * end; list++) {
            user = draw(300); offset = draw(18)
            for (sum = i = 0; i < 12; i++) sum += appeal[i] = (item[i] = int(list / 20) + (offset + 5 * i) % 18) % 3 ? 1 : 8
            left = draw(sum)
            for (i = 0; i < 12; i++)
                print "r" list "," 1700006400 + 30 * list ",u" user "," (user % 10 ? "" : "g" user % 3) ",i" item[i] "," \
                    (left >= 0 && (left -= appeal[i]) < 0)
        }
    }'
}
deliver() { # NAME: stdin becomes the next file
    cat >next.tmp
    mv next.tmp "log/$1.csv"
}
follow=("$MTPS" train -c job.yaml --follow --publish versions --set data.train.files=log
    --set follow.stop_when_idle=0 --set cluster.threads=1)

mkdir log
minutes 0 900 | deliver 0
expect_exit 0 "a draft" "$MTPS" init --quick --data log/0.csv --label click -o job.yaml
for minute in $(seq 900 10 1090); do minutes "$minute" $((minute + 10)) | deliver "$minute"; done
expect_exit 0 "is followed" "${follow[@]}" --json
same "and learns all rows, also those after the drafted ones" $((1100 * 24)) "$(json rows <"$out")"

"$MTPS" serve --port 0 --json --threads 1 --bundle m=versions >serve.out 2>serve.err </dev/null &
children+=("$!")
until_true grep -q '"url"' serve.out
rank_for() { curl -sf -m 60 "$(json url <serve.out)/v1/models/m:rank" -d '{"item": "item_id", "candidates": ["i112"], "user": '"$1}"; }
expect_exit 0 "a request with all inputs" rank_for '{"user_id": "u0", "region": "g0"}'
same "  gets no warning" 0 "$(grep -c 'ranked without' serve.err)"
for user in u1 u2; do expect_exit 0 "a request that leaves one out" rank_for '{"user_id": "'$user'"}'; done
same "  gets one warning" 1 "$(grep -c 'only item_id were ranked without region;' serve.err)"
best=$(curl -sf -m 60 "$(json url <serve.out)/v1/models/m:rank" -d '{"top_k": 2, "item": "item_id",
    "user": {"user_id": "new", "timestamp": '$((1700006400 + 60 * 1100))'},
    "candidates": ["i112", "i113", "i114", "i115", "i116", "i117", "i118"]}' | grep -oE '"index":[0-9]+' | cut -d: -f2 | sort | xargs)
same "the best of the items that were born after the draft come first" "2 5" "$best"

# By chance, none of 60 users has a region once in 500 passes. That would never happen to 720 independent rows.
without_regions() { awk -F, -v OFS=, 'NR > 1 { $4 = "" } 1'; }
minutes 1100 1130 | without_regions | deliver 1100
expect_exit 0 "a few lists without a rare column" "${follow[@]}" --json
same "  are learnt" $((1130 * 24)) "$(json rows <"$out")"
minutes 1130 1700 | without_regions | deliver 1130
expect_exit 0 "many such lists" "${follow[@]}"
check "  are set aside" grep -q 'is set aside: feature region has a value in 0%' "$err"
finish

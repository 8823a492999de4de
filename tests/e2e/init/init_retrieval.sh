#!/usr/bin/env bash
# init drafts retrieval for a log without labels. The drafts train as they are, beat the most popular
# items, and can recommend.
. "${TOP:?}/tests/e2e/lib.sh"

# Each of 400 users plays 12 songs of one genre, of which there are 10 with 30 songs each.
awk 'BEGIN {
    print "user_id,song_id,timestamp,order,device"
    for (k = 0; k < 12; k++)
        for (u = 0; u < 400; u++)
            printf "u%d,s%d,%d,%d,d%d\n", u, u % 10 * 30 + (int(u / 10) + 7 * k) % 30, 1650000000 + 60 * (400 * k + u), k + 1, (u + int(k / 2)) % 3
}' >plays.csv
awk 'BEGIN {
    print "song_id,genre,explicit,created_at"
    for (s = 0; s < 310; s++) printf "s%d,g%d,%d,2021-01-%02d 10:00\n", s, int(s / 30) % 10, s % 2, 1 + s % 28
}' >songs.csv

drafts() { expect_exit 0 "$1" "$MTPS" init "${@:3}" -o "$2.yaml"; } # SENTENCE NAME ARGUMENT...
has() { check "  $1" grep -qE -e "$3" "$2.yaml"; }                   # SENTENCE NAME PATTERN
beats_popular() {                                                    # NAME
    expect_exit 0 "  the draft trains" "$MTPS" train -q -c "$1.yaml"
    # shellcheck disable=SC2016 # the program is awk's
    check "  and finds three times as many songs as the most popular" awk '$1 == "next" {
        for (i = 2; i < NF; i += 2) metric[$i] = $(i + 1)
    } END { exit !(metric["recall@20"] > 0.5 && metric["recall@20"] > 3 * metric["popular.recall@20"]) }' "$out"
}
recommends() { # NAME FILE: the best 3 for u7, who plays the songs 210 to 239
    expect_exit 0 "  the run recommends" "$MTPS" recommend "runs/$1" -i "$2" --top-k 3
    same "  songs of the user's genre" 3 "$(grep -cE '^u7,s2[123][0-9],' "$out")"
}

cut -d, -f1,2 plays.csv >pairs.csv
drafts "pairs of a user and an item" pairs --data pairs.csv
check "  a message names the columns" grep -q "'user_id' as the user and 'song_id' as the item" "$err"
has "the history has no times" pairs 'name: history.*others: '
beats_popular pairs
printf 'user_id\nu7\n' >users.csv
recommends pairs users.csv

cut -d, -f1,2,3,5 plays.csv >timed.csv
drafts "a time and a table of items" timed --data timed.csv --join songs.csv:song_id
has "the time is the log's, not the table's" timed '^  time: timestamp$'
has "the newest rows are held out" timed 'holdout: "newest\(timestamp, '
has "the table is the catalogue" timed 'catalogue: table'
has "its binary column is no label, but describes the item" timed 'item_side: \{of: \[song_id, genre, explicit\]'
has "a column of the event is left out" timed '^  #   device '
beats_popular timed
printf 'user_id,timestamp\nu7,1660000000\n' >users.csv
recommends timed users.csv
head -n 4401 timed.csv >early.csv
sed 2,4401d timed.csv >late.csv
drafts "evaluation files of their own" apart --data early.csv --eval late.csv
beats_popular apart
drafts "the table's time does not order a log without one" untimed --data pairs.csv --join songs.csv:song_id
has "so the history has no times" untimed 'name: history.*others: '

cut -d, -f1,2,4 plays.csv >ordered.csv
drafts "a position instead of a time" ordered --data ordered.csv
has "it orders the history" ordered '^  time: "order \+ 0"'
beats_popular ordered

sed 's/[us]//g; 1s/.*/Who listens,history/' pairs.csv >unnamed.csv
drafts "two columns with other names" unnamed --data unnamed.csv
has "the first is the user" unnamed '^  user: "?Who listens'
beats_popular unnamed

awk -F, -v OFS=, 'NR == 1 { print "a,b,c,rating"; next } { print $2, $5, $1, 1 + NR % 5 }' plays.csv >rated.csv
drafts "flags name the columns, also beside a label" named --data rated.csv --user c --item a
beats_popular named
drafts "without flags the label is learnt" rated --quick --data rated.csv
has "as a task" rated '^  rating: \{label: rating'

# Each user buys every third song, half a minute after playing it.
awk -F, 'NR == 1 { print "visitorId,song_id,when,action"; next } {
    minute = ($3 - 1650000000) / 60
    clock = sprintf("2026-03-%02d %02d:%02d", 1 + minute / 1440, minute / 60 % 24, minute % 60)
    print $1 "," $2 "," clock ":00,view"
    if (NR % 3 == 0) print $1 "," $2 "," clock ":30,buy"
}' plays.csv >events.csv
awk -F, 'NR == 1 { print $0 ",price"; next } { print $0 "," NR % 10 + 0.5 }' songs.csv >priced.csv
drafts "views and purchases, with times as texts" events --data events.csv --join priced.csv:song_id
check "  a message names the goal" grep -q "'action' is the kind of event, and the goal is 'buy'" "$err"
has "the newest rows are held out" events 'holdout: "newest\(when, '
expect_exit 0 "  the draft trains" "$MTPS" train -q -c events.yaml
printf 'visitorId,when\nu7,2026-04-01\n' >users.csv
expect_exit 0 "  a filter reads columns of the table that are no features" "$MTPS" recommend runs/events -i users.csv --top-k 3 \
    --filter 'price < 1 and created_at >= "2021-01-02"'
same "  and keeps the cheap songs" 3 "$(grep -cE '^u7,s[0-9]*8,' "$out")"
drafts "another goal" views --data events.csv --goal view
check "  is taken" grep -q "the goal is 'view'" "$err"

awk 'BEGIN {
    print "user_id,story_id,timestamp"
    for (i = 0; i < 6000; i++) printf "u%d,n%d,%d\n", i % 499, i / 30 + i % 7, 1650000000 + 30 * i
}' >news.csv
drafts "items that live for hours" news --data news.csv
check "  are a reason to follow the log" grep -q 'items are short-lived.*--follow' "$err"

awk 'BEGIN { srand(1); print "a,b,c"; for (i = 0; i < 3000; i++) printf "x%d,y%d,z%d\n", rand() * 90, rand() * 90, rand() * 90 }' >unclear.csv
expect_error 64 'no column is clearly the user' "three columns of ids are not guessed" "$MTPS" init --data unclear.csv
expect_error 64 'name it with --item' "nor are two after --user" "$MTPS" init --data unclear.csv --user c
expect_error 64 "no column 'song'" "a column that is not there" "$MTPS" init --data pairs.csv --item song
expect_error 64 "the log has no column 'genre'" "a column of a side table" "$MTPS" init --data pairs.csv --join songs.csv:song_id --item genre
expect_error 64 'two columns' "one column in both roles" "$MTPS" init --data pairs.csv --user song_id --item song_id
expect_error 64 'cannot be used with labels' "a label as well" "$MTPS" init --data rated.csv --session c --label rating
grep -E '^(user_id|u7),' pairs.csv >one.csv
expect_error 65 "'user_id' cannot identify the user" "a single user" "$MTPS" init --data one.csv

# first_held_out EVERY: where the held-out rows begin among 200,000, of which one in EVERY is a purchase.
first_held_out() {
    awk -v every="$1" 'BEGIN {
        srand(1)
        print "user,item,time,event"
        for (i = 0; i < 200000; i++)
            printf "u%d,i%d,%d,%s\n", rand() * 5000, rand() * 2000, 1650000000 + i, i % every ? "view" : "buy"
    }' >long.csv
    "$MTPS" init --data long.csv --quick -q -o "long$1.yaml" >/dev/null &&
        awk -F '[,)]' '/^  holdout: "newest/ { print 200000 * (1 - $2) }' "long$1.yaml"
}
near() { test "$1" -ge $(($2 - 500)) && test "$1" -le $(($2 + 500)); }
check "a long log holds out 10,000 rows" near "$(first_held_out 2)" 190000
check "  or the rows with 2,500 purchases" near "$(first_held_out 6)" 185000
check "  but at most a tenth" near "$(first_held_out 50)" 180000

awk -F, -v OFS=, '{ print $1, $2, $3, NR == 1 ? "event" : NR % 200 ? "view" : "buy" }' plays.csv >rare.csv
drafts "a rare goal" rare --data rare.csv --goal buy
check "  is said to get no task" grep -q "the goal 'buy' has only 24 rows" "$err"
awk -F, -v OFS=, 'NR > 1 { print substr($1, 2), substr($2, 2), "pv", $3 }' plays.csv >headless.csv
expect_error 64 'has the columns col1, col2' "a log without a header" "$MTPS" init --data headless.csv

finish

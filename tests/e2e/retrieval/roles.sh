#!/usr/bin/env bash
# A column that contradicts its role in retrieval is refused if the configuration shows it, and else is found on the rows.
. "${TOP:?}/tests/e2e/lib.sh"

# Items live for some days, and users mostly stay with one topic.
#   of the item: topic, tags, and a price that changes every third day     of the user: country, and city, which the item decides too
#   of neither: slot, day, and the topic of the user's previous row
awk 'BEGIN { srand(3); print "n,user,item,t,click,topic,tags,price,country,city,slot,day,before"
    for (n = 0; n < 6000; n++) {
        u = int(rand() * 200); day = int(n / 500)
        topic = u in last && rand() < 0.6 ? last[u] : int(rand() * 4)
        i = (day + int(rand() * 6)) * 12 + topic * 3 + u % 3
        printf "%d,u%d,i%d,%d,%d,k%d,a%d b%d,%.2f,c%d,town%d,%d,%d,k%s\n", n, u, i, 1700000000 + 170 * n, rand() < 0.5, topic, i % 7, i % 5,
            5 + i * 17 % 90 + int((day + i) / 3) / 4, u % 7 == 0, u % 3, rand() * 6, day, last[u]
        last[u] = topic } }' >by_time.csv
sorted() { head -n 1 by_time.csv && tail -n +2 by_time.csv | LC_ALL=C sort -s -t, "-k$1,$1"; }
sorted 2 >by_user.csv
sorted 3 >by_item.csv
mkdir passes
awk 'NR == 1 { head = $0; next } (NR - 2) % 300 == 0 { file = sprintf("passes/%04d.csv", NR); print head >file } { print >file }' by_time.csv
awk -F, 'NR == 1 { print "item,maker" } NR > 1 && !seen[$3]++ { print $3 ",m" substr($3, 2) % 9 }' by_time.csv >items.csv
awk -F, 'NR == 1 { print "item,at,stars" } NR > 1 && !seen[$3]++ { print $3 ",1600000000,3" }' by_time.csv >stars.csv
awk -F, 'NR == 1 { print "n,topic_again" } NR > 1 { print $1 "," $6 }' by_time.csv >by_row.csv
cat >base.yaml <<'YAML'
version: 2
data:
  train: by_time.csv
  user: user
  time: t
  joins: [{files: items.csv, key: item}, {files: stars.csv, key: item, as_of: at}, {files: by_row.csv, key: n}]
  counters:
    - {name: times_seen, of: [user, item]}
    - {name: of_maker, of: "concat(user, maker)"}
    - {name: of_topic, of: [user, topic]}
    - {name: makers, of: user, last: 3, value: maker}
tables: {default: {dim: 4}}
tasks: {click: {label: click}, next: {retrieve: {item: item, negatives: 8, user_side: {layers: [4]}, item_side: {layers: [4]}}}}
model: {type: dnn, bottom: {layers: [4]}}
train: {batch_size: 1000, epochs: 1}
cluster: {threads: 1}
guard: {passes: "off", models: "off"}
follow: {complete: rename, settle: 0, min_rows: 1, pass_rows: 300}
YAML
write() { # FEATURES USER-SIDE ITEM-SIDE COLUMNS
    echo "{include: base.yaml, features: [{names: [user, item]}, $1], tasks: {next: {retrieve:
        {user_side: {of: [user, $2]}, item_side: {of: [item, $3]}, columns: [$4]}}}}" >job.yaml
}
launcher=()
train_anew() { # OPTION...: writes the messages to the file `log`, and prints them only after a failure
    rm -rf run
    "${launcher[@]}" "$MTPS" train -c job.yaml --run-dir run "$@" >log 2>&1 || echo "exit code $?: $(tail -n 5 log)"
}

# ---- what the configuration shows
refuses() { # SENTENCE FEATURES COLUMN
    write "$2" x "" price
    expect_error 64 "feature 'x' depends on the column '$3'" "the user's side cannot read $1" "$MTPS" train -c job.yaml --run-dir refused
}
refuses "a column of the item's table" "{name: x, column: maker}" maker
refuses "a column of its dated table" "{name: x, column: stars}" item
refuses "the item by another name" "{name: x, column: item}" item
refuses "an expression of it" '{name: x, expr: "concat(slot, item)"}' item
refuses "a cross with it" "{name: x, cross: [user, item]}" item
refuses "a counter of it" "{name: x, column: times_seen}" item
refuses "a counter of a column of its table" "{name: x, column: of_maker}" item
refuses "one of retrieve.columns" "{name: x, column: price}" price
expect_error 64 "depends on the column 'price'" "config check says so too" "$MTPS" config check job.yaml

write "{name: x, column: slot}" x "" topic
warned() { # OPTION...: the warnings of the configuration, which config check and train must share
    "$MTPS" config check job.yaml "$@" 2>&1 | grep '^warning: ' >checked || true
    train_anew --set train.max_steps=1 "$@"
    sed -n '/^warning: /p' log | cmp -s - checked || echo differs
    sed -n 's/.*reads the list counter \([a-z]*\) as a number.*/number:\1/p
            s/.*the list [a-z]* has values of \([a-z]*\),.*/value:\1/p
            s/.*the list [a-z]* is grouped by \([a-z]*\),.*/of:\1/p' checked | xargs echo warned
}
same "a score that adds a list gets a warning" "warned number:makers" "$(warned --set 'ranking.scores.feed=next + makers')"
same "one that asks for a list, or adds a count, does not" warned \
    "$(warned --set 'ranking.scores.feed=next + is_missing(makers) + n_items(makers, " ") + times_seen')"
seen_list() { warned --set tasks.next.retrieve.seen=had --set "data.counters=[{name: had, last: 3, $1}]"; }
same "seen items that are no items get a warning" "warned value:maker" "$(seen_list "of: user, value: maker")"
same "and so do those of an item" "warned of:item" "$(seen_list "of: item, value: item")"
same "but not those of a user in a slot" warned "$(seen_list "of: [user, slot], value: item")"

awk 'BEGIN { print "item,slot,boost"; for (i = 0; i < 216; i++) for (s = 0; s < 6; s++) print "i" i "," s "," (i + s) % 5 }' >boosts.csv
printf 'item,times_seen,maker\ni1,0,m1\n' >by_count.csv
write "{name: x, column: maker}" "" x ""
expect_error 64 "join key 'times_seen' is a counter" "a counter is no key of a side table" \
    "$MTPS" config check job.yaml --set 'data.joins=[{files: by_count.csv, key: [item, times_seen]}]'

# ---- a side table that belongs neither to the user nor to the item
write "{name: x, column: maker}" "" x ""
printf 'user,slot\nu1,2\n' >asking.csv
lacks() { ! grep -q -e "$1" "$err"; }
expect_exit 0 "a score reads a table of items and slots" "$MTPS" train -c job.yaml --run-dir boosted --set data.counters=[] \
    --set 'data.joins=[{files: items.csv, key: item}, {files: boosts.csv, key: [item, slot]}]' --set 'ranking.scores.feed=next + boost'
expect_exit 0 "an export without it" "$MTPS" export boosted -o bare --without-joins
check "  names its column" grep -q "each request must send .*boost" "$err"
check "  but not of the item's table" lacks maker
expect_exit 64 "its lists are refused" "$MTPS" recommend bare -i asking.csv
check "  for want of it" grep -q "no column 'boost'.*left out" "$err"
expect_exit 0 "an export with it" "$MTPS" export boosted -o whole --with-counters --with-joins
check "  does not warn" lacks "side table"

# ---- what the rows show
found() { # OPTION...: the columns that get a warning, each with its kind
    train_anew "$@"
    sed -n 's/.*reads the column \([a-z_]*\), which depends on the item.*/leak:\1/p
            s/.*the column \([a-z_]*\) does not belong to the item.*/foreign:\1/p
            s/.*the column \([a-z_]*\), which moves with time.*/drifts:\1/p
            s/.*the column \([a-z_]*\) belongs to the item.*/missed:\1/p' log | LC_ALL=C sort | xargs echo found
}
follow=(--follow --set follow.stop_when_idle=0 --set data.train=passes)
all='{names: [topic, country, city, slot, day, before]}, {name: makers}, {name: tags, split: " "}, {name: price, kind: dense}'
write "$all" "country, city, slot, day, before, makers" "topic, price" tags
for order in time user item; do
    same "sound roles get no warning in a log by $order" found "$(found --set data.train=by_$order.csv)"
done
same "nor in a followed one" found "$(found "${follow[@]}")"

write "$all" topic country slot
wrong="found foreign:country foreign:slot leak:topic missed:price missed:tags"
same "wrong roles are found" "$wrong" "$(found)"
grep -o 'retrieve.*pairs of rows.*' log >alone
same "in one pass" "$wrong" "$(found --set data.one_pass=true)"
same "once each in a followed log" "$wrong" "$(found "${follow[@]}")"
for order in user item; do
    same "and in a log by $order" "${wrong/ missed:price/}" "$(found --set data.train=by_$order.csv | sed 's/ missed:price//')"
done
launcher=(ranks 3)
same "on several ranks" "$wrong" "$(found --set train.lanes=2)"
same_bytes "  with the same counts" alone <(grep -o 'retrieve.*pairs of rows.*' log)
launcher=()

write '{name: x, expr: "concat(slot, topic)"}' x "" ""
same "a column is found inside an expression" "found leak:topic" "$(found)"
write "{name: x, column: of_topic}" x "" ""
same "in the group of a counter" "found leak:topic" "$(found)"
write "{name: x, column: topic_again}" x "" ""
same "in a table that is keyed by the row" "found leak:topic_again" "$(found)"
write "{name: slot}" slot "" ""
same "and in a named score" "found missed:price" "$(found --set 'ranking.scores.feed=click * price')"

# ---- columns of the item that move with time
awk -F, 'NR == 1 { print $0 ",age,stock,stage"; next } !($3 in born) { born[$3] = $4 }
    { age = int(($4 - born[$3]) / 3600); print $0 "," age "," 500 - sold[$3]++ "," (age < 100 ? "fresh" : "old") }' by_time.csv >moving.csv
{ head -n 1 moving.csv && tail -n +2 moving.csv | tac; } >backwards.csv
moving='{names: [age, stock], kind: dense}, {name: stage}'
write "$moving" "" "age, stock, stage" ""
for log in moving backwards; do
    same "the item's side cannot read them ($log)" "found drifts:age drifts:stage drifts:stock" "$(found --set data.train=$log.csv)"
done
write "$moving" "" "" "age, stock, stage"
same "but ranking can" found "$(found --set data.train=moving.csv)"
finish

#!/usr/bin/env bash
# init finds the user, the item, the time and the list in logs of impressions of many forms.
. "${TOP:?}/tests/e2e/lib.sh"
need python3

log() { python3 -B "$TOP/tests/e2e/init/roles.py" "$@" >log.txt; }
init() { "$MTPS" init --data log.txt --quick --force -o draft.yaml "$@"; }
drafts() { # SENTENCE "USER ITEM TIME" GROUP [OPTION...]
    expect_exit 0 "$1" init "${@:4}"
    cp "$err" said.txt
    same "  its roles" "$2" "$(grep 'are impressions' said.txt | grep -o "'[a-z_]*'" | xargs)"
    same "  its list" "$3" "$(sed -n 's/^  group: //p' draft.yaml | tr -d "'\"\\\\")"
}
train() {
    rm -rf run
    "$MTPS" train -c draft.yaml --run-dir run --json --set cluster.threads=1 --set train.epochs=1
}
dropped() { check "  $1 is no feature" grep -q "^  #   $1 " draft.yaml; }
whole_lists() {
    expect_exit 0 "  it trains" train
    check "  the evaluation rows are whole lists" python3 -c '
import json, pathlib
lines = [json.loads(line) for path in pathlib.Path("run").rglob("metrics.jsonl") for line in open(path)]
rows = [task["rows"] for line in lines if line["kind"] in ("eval", "valid") for task in line["tasks"].values()]
assert rows and all(n and n % 5 == 0 for n in rows), rows'
}
usual="user_id item_id time"

log rows session_id page=article_id request_id user_id item_id time position read_time click
drafts "a list beside a session and the page's item" "$usual" request_id
dropped request_id
dropped read_time
check "  the position is a bias" grep -q 'name: position.*training_only: true' draft.yaml
whole_lists
drafts "--group overrides it" "$usual" session_id --group session_id --user user_id
expect_error 64 "no column 'nothing'" "an unknown --group" init --group nothing
expect_error 64 "is a label" "a label as --group" init --group click

log rows session_id=a request_id=b user_id=c item_id=d time=e click
drafts "names that say nothing" "c d e" b
drafts "roles beside --label" "a d e" b --label click --user a --item d --time e
log rows user_id item_id time click
drafts "no id of the list" "$usual" "concat(user_id, /, time)"
whole_lists
log rows request_id=query_id item_id=url price click
drafts "a search log without users and times" url query_id
whole_lists
log shuffled request_id user_id item_id time click
drafts "shuffled rows" "$usual" request_id
check "  are said to be scattered" grep -q scattered said.txt
log rows request_id user_id item_id seen_at=time click
drafts "lists that overlap in time" "$usual" request_id
check "  the split knows the list" grep -q 'newest(time, 0.1, .*request_id' draft.yaml
whole_lists
log rows user_id item_id seen_at=time click
drafts "single impressions have no list" "$usual" user_id
drafts "--group may name the user" "$usual" user_id --group user_id
check "  who stays a feature" grep -q 'names: .*user_id' draft.yaml
check "  and whose newest rows are tested" grep -q 'newest(time, 0.1)' draft.yaml

timed() { # STATEMENT: an awk statement that changes the time t of a row with the label `click`
    log rows request_id user_id item_id click
    awk -F, 'NR == 1 { print $0 ",timestamp"; next }
        { list = int((NR - 2) / 5); t = 1700000007 + 601 * list; click = $4 + 0; '"$1"'; print $0 "," t }' \
        < <(tr -d '\r' <log.txt) >timed.txt
    mv timed.txt log.txt
}
timed 't += 9 * click'
drafts "clicked rows have the time of the click" "user_id item_id timestamp" request_id
expect_exit 0 "  it trains" train
check "  no counter reveals the label" grep -qE '"list_auc": *0\.[0-8]' <(grep -oE '"list_auc": *[0-9.]+' "$out" | sed -n 1p)
same "  the user's activity is not counted" 0 "$(grep -cE 'user_(pause|shown|rate)' draft.yaml)"
timed 'if (list % 20 == 0) t += 9 * click'
sed -i 's/^[^,]*,//' log.txt
drafts "  also without the list's id" "user_id item_id timestamp" "concat(user_id, /, timestamp)"
same "  nor is it counted then" 0 "$(grep -cE 'user_(pause|shown|rate)' draft.yaml)"
timed 't = 2000003 * list'
drafts "a time that counts from the log's start" "user_id item_id" request_id
check "  splits the rows" grep -q 'newest(timestamp' draft.yaml
check "  is said to allow no counters" grep -q 'unknown unit' said.txt
drafts "  also with --time" "user_id item_id" request_id --label click --time timestamp
same "  no row is skipped" 0 "$(grep -c 'skips' said.txt)"
timed 'if (list % 5 == 2) t = ""'
drafts "many lists lack the time" "user_id item_id" request_id
check "  --time is advised" grep -q 'missing in 20%.*--time' said.txt

log rows item_id click=clicked request_id user_id time
expect_exit 0 "one row for each item" init
expect_exit 0 "  it trains" train
logloss() { grep -rh --include=metrics.jsonl '"eval"' run | grep -o '"logloss": *[0-9.]*' | sed -n 1p; }
wanted=$(logloss)
for form in json brackets '|' ' '; do
    log "$form" request_id user_id time item_id=shown clicked bought read_time
    drafts "one row for each list: '$form'" "$usual" request_id --label clicked
    dropped bought
    expect_exit 0 "  it trains" train
    same "  as on one row for each item" "$wanted" "$(logloss)"
done
cut -d, -f1-4 log.txt | sed -n '1p;$p' >unlabelled.csv
expect_exit 0 "a list without labels is scored" "$MTPS" predict run -i unlabelled.csv
same_count "  item by item" 5 "$(grep -c '^[0-9]' "$out")"
drafts "without --label" "$usual" request_id
same_count "  each list of chosen items is a task" 2 "$(grep -c '{label: ' draft.yaml)"
awk 'BEGIN { print "sku,genre"; for (i = 0; i < 60; i++) print 100 + i ",g" i % 7 }' >items.csv
drafts "a side table names the item" "user_id sku time" request_id --join items.csv:sku
whole_lists

log ' ' user_id time price item_id=shown clicked
drafts "lists in cells, without an id" "$usual" "concat(user_id, /, time)"
sed -i -E '401s/,[0-9]+\.[0-9]+,/,cheap,/' log.txt
expect_error 65 "log.txt:401: " "a bad cell is named by the line of its list" train

log ' ' user_id time marked=impressions
expect_error 64 "end in their labels" "labels within the items" init
log json user_id time item_id=shown click
expect_error 64 "0 or 1 for each item" "a list of 0 and 1" init --label click
finish

#!/usr/bin/env bash
# init tells leaks, positions and the parameters of a search by their values, and names what it refuses.
. "${TOP:?}/tests/e2e/lib.sh"
need python3

log() { python3 -B "$TOP/tests/e2e/init/searches.py" "$@" >log.txt; }
init() { MTPS_VERBOSE=0 "$MTPS" init --data log.txt --quick --force -o draft.yaml "$@"; }
drafts() { expect_exit 0 "$1" init "${@:2}"; }
has() { grep -qE -- "$1" draft.yaml; }
lacks() { ! has "$1"; }
is_calm() { same "  without a warning" 0 "$(grep -c '^warning' "$err")"; }
trains() {
    rm -rf run
    expect_exit 0 "  it trains" "$MTPS" train draft.yaml --run-dir run --set cluster.threads=1 --set train.epochs=1
}

# ---- leaks
log 1200 25 300 search_id hotel_id stars=x town click share upgrade
drafts "a rare label, a hotel that is always clicked, and an offer of few hotels" --label click,share 'up=max(upgrade, 0)'
is_calm
same_count "  commas part labels only outside brackets" 3 "$(grep -c '{label: ' draft.yaml)"
check "  ple would have two levels" has 'levels: 2'
same "  the last line is the next command" "next: mtps train -c draft.yaml" "$(tail -n 1 "$err")"
log 300 10 100 search_id hotel_id click=x photos booking revenue
for label in booking revenue; do
    drafts "a click without a name before the $label" --label $label
    check "  is a leak" has '#   x +label leak'
    check "  and so is what else follows it" has '#   photos +label leak'
done
drafts "--ids" --label booking --ids x
check "  keeps it" has 'names: .*\<x\>'
log 300 10 100 search_id hotel_id click=click_bool booking=wasBooked
drafts "outcomes with other words in their names"
same_count "  are labels" 2 "$(grep -c '{label: ' draft.yaml)"
log 900 10 100 search_id hotel_id paid=x click
drafts "an item's price that is empty without a click"
check "  is a leak" has '#   x +label leak'
log 300 10 100 day=date stars=f booking_no=x booking_no=z profile=open_profile clicked_before click booking
drafts "two leaks that decide each other"
same_count "  are both dropped" 2 "$(grep -c '#   [xz] *label leak' draft.yaml)"
check "  another action is a label" grep -q "the labels are .*open_profile" "$err"
same "  but an earlier one gets none" 0 "$(grep -c clicked_before "$err")"
check "  numbered days split the rows" has '(holdout|where): .*date'
trains
log 300 10 100 search_id user_id hotel_id position stars=f days=g profile=x seconds=z click
drafts "outcomes without names"
same_count "  are listed in one line" 1 "$(grep -c 'unsure.*: x, z; .*--label' "$err")"
drafts "an amount as the label" --label z --ids click
check "  reveals them too" grep -q 'unsure.*: x; ' "$err"
log 300 10 100 profile=x seconds=z click
drafts "the same columns in a plain table"
same "  raise no doubt" 0 "$(grep -c unsure "$err")"
log 300 10 100 user_id hotel_id seconds=stay click
drafts "an amount with the name of an action"
check "  gets a warning" grep -q '^warning.*: stay; ' "$err"

# ---- roles
log 100 10 100 search_id=GroupId stars=f click
drafts "groups without times"
check "  are lists" has '^  group: GroupId'
sed -i 1s/GroupId/x/ log.txt
drafts "runs without a name"
check "  get a hint" grep -q "'x' stand together.*--group" "$err"
for shape in "200 25 1000000" "60 120 20"; do
    # shellcheck disable=SC2086
    log $shape user_id time hotel_id position click
    drafts "lists, their length, and users: $shape"
    check "  keep their time" has '^  time: time'
    check "  and are found" has '^  group: .*user_id.*time'
done
log 2000 1 100 user_id time hotel_id position click
drafts "a position without lists"
check "  is a bias" has 'name: position.*training_only'
for column in days budget town user_id; do
    log 600 8 100 search_id=a time=b $column=c hotel_id=d position=e click
    drafts "$column without a name"
    if [ $column = user_id ]; then check "  is the user" has '^  user: c'; else check "  is no user" lacks '^  user:'; fi
    check "  --user is named" grep -q -- --user "$err"
    check "  an unsorted position is a bias" has 'name: e.*training_only'
done
awk -F, 'NR > 1 && $1 < 300 { print $6, "qid:" int($1 / 10), "1:" $5, "2:" NR % 7 }' log.txt >sparse.txt
mv sparse.txt log.txt
drafts "thirty queries in libsvm"
check "  some are for the test" has 'hash\(concat\(qid'
trains

# ---- rules and trials
log 3000 1 300 user_id time offer_id click
drafts "short-lived items without lists"
check "  have counters" has 'name: item_rate, of'
check "  and the user stays a feature" has 'names: .*user_id'
awk 'BEGIN { print "time,x,click"; for (n = 0; n < 600; n++) printf "2026-03-%02d %02d:00,%d,%d\n", 1 + n / 100, n % 24, n % 5, n % 7 < 2 }' >log.txt
drafts "six days"
check "  have an hour" has 'name: hour'
check "  but no weekday" lacks weekday

# ---- forms
awk 'BEGIN { print "x;rating"; for (n = 0; n < 300; n++) print n % 7 ";" n % 5 ",5" }' >log.txt
drafts "a label with a decimal comma"
check "  is read" has 'values from 0.5 to 4.5'
trains
expect_error 64 'decimal point' "a decimal comma in an expression" init --label 'rating > 3,5'
for text in '[{"x": 1, "click": 0}, {"x": 2, "click": 1}]' '{"rows": [{"click": 0}]}' '[[1, 0], [2, 1]]' $'[1, 0]\n[2, 1]'; do
    echo "$text" >log.txt
    expect_error 65 'JSON array' "a JSON array" init --label click
done
printf '{"x": %d, "y": [%d, 1]}\n' 1 0 2 1 >log.txt
expect_error 64 'JSON arrays' "a label that is an array" init --label y
python3 -c 'for n in range(50): print("{\"click\": %d, \"x\": " % (n % 2) + "{\"a\": " * 20 + "1" + "}" * 21)' >log.txt
expect_error 65 'levels deep' "JSON that is too deep" init --label click
finish

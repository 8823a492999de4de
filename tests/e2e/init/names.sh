#!/usr/bin/env bash
# Names that a drafted feed must understand: periods, refusals, and columns in backquotes.
. "${TOP:?}/tests/e2e/lib.sh"

awk -v OFS=, 'BEGIN { print "Customer ID,item-id,month,event,skipped,seen_items"
    for (n = 0; n < 3000; n++) {
        x = (75 * x + 74) % 65537; user = x % 61; item = (7 * user + x % 17) % 200
        print "u" user, "i" item, 202401 + int(n / 250), (n % 7 ? "play" : "Didn\047t like"), (n % 9 == 0), "s" item % 5
    } }' >all.csv
printf '%s\n' 'Customer ID' u5 stranger >users.csv
small=(--set cluster.threads=1 --set tables.default.dim=8 --set train.epochs=1)

expect_exit 0 "a log with refusals: init" "$MTPS" init --data all.csv --user 'Customer ID' -o all.yaml
check "  a skipped row is not positive" grep -q 'label:.*skipped' all.yaml
check "  and only plays are" grep -q 'label:.*event == "play"' all.yaml
expect_exit 0 "  it trains beside a column called seen_items" "$MTPS" train all.yaml --run-dir all "${small[@]}"

cut -d, -f1-3 all.csv >log.csv
expect_exit 0 "a log of months: init" "$MTPS" init --data log.csv -o plain.yaml
check "  the month is the time" grep -q "'month' orders the events" "$err"
sed -E '/- \{name: .* of: /s/"?(Customer ID|item-id)"?/"\x60\1\x60"/g' plain.yaml >quoted.yaml
check "  a copy has backquotes" grep -q 'of: ".Customer ID."' quoted.yaml

sed '1s/month/week_no/; s/,20240*/,/' log.csv >weeks.csv
expect_exit 0 "users who come every week: init" "$MTPS" init --data weeks.csv -o weeks.yaml
check "  the last weeks are held out" grep -q 'holdout:.*newest(week_no' weeks.yaml
check "  and the feed has demand" grep -q w_demand weeks.yaml

list_of() { grep "^$1," "$out" | cut -d, -f2-; }
for run in plain quoted; do
    expect_exit 0 "$run: it trains" "$MTPS" train $run.yaml --run-dir $run "${small[@]}"
    expect_exit 0 "  and recommends" "$MTPS" recommend $run -i users.csv
    different "  a user has a personal list" "$(list_of u5)" "$(list_of stranger)"
    expect_exit 0 "  the user is erased" "$MTPS" forget $run --id 'Customer ID=u5'
    expect_exit 0 "  it recommends again" "$MTPS" recommend $run -i users.csv
    same "  the list is that of a stranger" "$(list_of u5)" "$(list_of stranger)"
done
finish

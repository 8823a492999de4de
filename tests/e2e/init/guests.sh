#!/usr/bin/env bash
# The rows of guests and of placeholder items change nothing in a drafted feed.
. "${TOP:?}/tests/e2e/lib.sh"
need python3

python3 -B "$TOP/tests/e2e/init/feeds.py" shop |
    awk '{ print $0 "," (NR == 1 ? "quantity" : NR % 9 ? 1 + NR % 3 : -1) }' >clean.csv
awk -F, -v OFS=, '{ print } NR == 1 { next }
    NR % 4 == 0 { print "guest", $2, $3, $4, $5 }
    NR % 8 == 1 { print (NR % 3 ? "0.0" : "0"), $2, $3, $4, $5 }
    NR % 2 == 0 { print "a\\b ${x} or 1", "i7", $3, $4, $5 }
    NR % 8 == 3 { print $1, "(not set)", $3, $4, $5 }' clean.csv >dirty.csv
printf '%s\n' user_id u1 u2 guest 0 stranger >users.csv

for log in clean dirty; do
    expect_exit 0 "$log: init" "$MTPS" init --data $log.csv --quick -o $log.yaml
    cp "$err" $log.said
    expect_exit 0 "  it trains" "$MTPS" train $log.yaml --run-dir $log --set cluster.threads=1 \
        --set tables.default.dim=8 --set train.epochs=1
    expect_exit 0 "  and recommends" "$MTPS" recommend $log -i users.csv --top-k 1000 -o $log.lists
done
same_count "init names each false id" 4 "$(grep -c 'which the draft leaves out' dirty.said)"
check "  and none in the clean log" test "$(grep -c '^warning' clean.said)" = 0
list_of() { grep "^$1," dirty.lists | cut -d, -f2-; }
check "a stranger gets a list" test -n "$(list_of stranger)"
for guest in guest 0; do
    same "  which the id $guest gets too" "$(list_of $guest)" "$(list_of stranger)"
done
check "all lists are those of the clean log" cmp clean.lists dirty.lists

expect_exit 0 "an unfit --user is taken" "$MTPS" init --data clean.csv --quick --user event
check "  with a warning" grep -q "'event' is a poor choice for the user" "$err"
finish

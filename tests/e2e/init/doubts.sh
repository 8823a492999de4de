#!/usr/bin/env bash
# A draft splits lists at unusual marks. It warns of very long lists, and of dates whose placeholder may reveal the label.
. "${TOP:?}/tests/e2e/lib.sh"

# The columns that a warning of this form names, in the order of the file.
named() { sed -nE "s/^warning: column '([a-z_]+)' $1/\\1$2/p" "$err" | paste -sd ' '; }

awk 'function r(n) { return int(n * rand()) }
    function list(mark, n, prefix, text) { while (n--) text = text prefix (1000 + r(80)) (n ? mark : ""); return text }
    BEGIN { srand(1); print "seen,long,padded,genres,steps,kept,key,day,version,mail,path,band,arrows,chinese,back,shelf,y"
        for (i = 0; i < 300; i++)
            print list("^", 1 + r(4)) "," list("^", 20 + r(9), "v") "," list("~", 6) "," list("::", 1 + r(3), "Sci Fi") "," \
                list("_", 1 + r(9)) "," list("^", 1 + r(4)) "," list("^", 3) "," 1950 + r(9) "-01-1" r(9) "," \
                list("-", 2 + r(2)) ",u" r(99) "@a.org,/" list("/", 1 + r(6), "to-") "," \
                (i % 6 ? i % 6 * 10 "~" i % 6 * 10 + 9 : "60+") "," list(" > ", 3 + r(7)) "," list("、", 1 + r(4)) "," \
                list("\\", 3 + r(7)) "," list(" > ", 2 + r(3), "Home and Garden ") "," r(2) }' >lists.csv
expect_exit 0 "lists with unusual marks" "$MTPS" init --quick --data lists.csv --label y --ids kept
same "are split, unlike keys, dates, versions, addresses, ranges and categories" \
    'seen^ long^ padded~ genres:: steps_ arrows >  chinese、 back\\' \
    "$(sed -nE 's/^  - \{name: ([a-z]+), split: "(.*)".*/\1\2/p' "$out" | paste -sd ' ')"

awk 'function list(n, text) { while (n--) text = text "v" int(80 * rand()) (n ? "|" : ""); return text }
    BEGIN { srand(1); print "short,long,huge,y"
        for (i = 0; i < 100; i++) print list(1 + i % 50) "," list(1 + i) "," list(10 + 10 * i) "," i % 2 }' >histories.csv
expect_exit 0 "lists of up to 50, 100 and 1,000 items" "$MTPS" init --quick --data histories.csv --label y -o histories.yaml
same "get a warning only if they slow training" huge "$(sed -n "s/^warning: the draft uses all items of the lists in '\([a-z]*\)'.*/\1/p" "$err")"
same "get a comment that offers a cut if they are long" 2 "$(tr -d '#\n' <histories.yaml | tr -s ' ' | grep -o 'max_len: 50, keep: last' | wc -l)"
same "and are not cut" "0 0 0" "$("$MTPS" config show histories.yaml | awk '$1 == "max_len:" { print $2 }' | xargs)"

# A third of the users have bought, and the others have the placeholder. Those of `sorted` come last.
awk 'BEGIN { srand(1); print "user_id,item_id,first_order,buy" >"log.csv"; print "item_id,release_date" >"items.csv"
    print "user_id,epoch,early,late,zeros,word,in_range,first_buy_time,sorted,signup_date,birth_date,shop,kept" >"users.csv"
    for (u = 0; u < 300; u++) {
        day[u] = sprintf("2026-%02d-%02d", 1 + u % 11, 1 + u % 28); row = "u" u
        n = split("1970-01-01,1900-01-01,9999-12-31,0000-00-00,never,2000-01-01", never, ",")
        for (k = 1; k <= n; k++) row = row "," (u % 3 ? never[k] : day[u])
        print row "," (u % 3 ? 0 : 1767225600 + 999 * u) "," (u < 100 ? day[u] : never[1]) "," day[u] "," \
            1950 + u % 55 substr(day[u], 5) "," (u % 3 ? 0 : 1767225600 + 999 * u) "," (u % 3 ? never[1] : day[u]) >"users.csv"
    }
    for (i = 0; i < 40; i++) print "i" i "," (i % 3 ? day[i] : never[1]) >"items.csv"
    for (i = 0; i < 1500; i++) { u = int(i / 5)
        print "u" u ",i" int(40 * rand()) "," (u % 3 ? never[1] : day[u]) "," (rand() < .2) >"log.csv" } }'
expect_exit 0 "dates with placeholders" "$MTPS" init --quick --data log.csv --join users.csv:user_id items.csv:item_id \
    --label buy --user user_id --item item_id --ids kept
same "may leak, unlike whole dates, other numbers, and the date of an item's release" \
    "first_order epoch early late zeros word in_range first_buy_time sorted" "$(named 'may leak.*' '')"
finish

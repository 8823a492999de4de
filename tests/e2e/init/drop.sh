#!/usr/bin/env bash
# init --drop gives the draft of a log without those columns.
. "${TOP:?}/tests/e2e/lib.sh"

mkdir whole cut
awk 'BEGIN { srand(1); print "time,user_id,item_id,click,seen,Depth,panel,length"
    for (i = 0; i < 2000; i++) { item = int(40 * rand()); click = rand() < 0.1 + item % 4 / 6
        printf "%d,u%d,i%d,%d,%.2f,%d,p%d,%d\n", 1700000000 + 600 * i, 60 * rand(), item, click,
            10 * click + 30 * rand(), 3 * click + 20 * rand(), click + 4 * rand(), 5 + item } }' >whole/log.csv
cut -d, -f1-4,8 whole/log.csv >cut/log.csv
awk 'BEGIN { print "item_id,author,stars"; for (i = 0; i < 40; i++) printf "i%d,a%d,%.1f\n", i, i % 7, i / 9 }' >whole/items.csv
cut -d, -f1,2 whole/items.csv >cut/items.csv
cd whole

draft() { "$MTPS" init --quick --data log.csv "$@"; }
keys() { draft -q "$@" | grep -v '^ *#'; }
features() { keys "$@" | sed -n '/^features:/,/^$/p'; }

ranking=(--label click --join items.csv:item_id)
different "a draft reads the columns" "$(keys "${ranking[@]}")" "$(cd ../cut && keys "${ranking[@]}")"
same "  and with --drop is that of files without them" \
    "$(keys --drop seen depth,panel "${ranking[@]}" --drop stars seen)" "$(cd ../cut && keys "${ranking[@]}")"
same "  as is a feed" "$(keys --user user_id --drop seen Depth panel)" "$(cd ../cut && keys --user user_id)"
expect_exit 0 "the key of a join can be dropped" draft "${ranking[@]}" --drop item_id seen -o my.yaml
same "  a comment lists each column" 2 "$(grep -cE '^  #   (item_id|seen) +left out with --drop$' my.yaml)"
check "  the side table stays" grep -qE '^  - .*author' my.yaml
expect_exit 0 "  and the draft trains" "$MTPS" train my.yaml --set train.epochs=1

finish_label=(--label 'finish=seen >= length')
check "a property of the item is a feature although a label reads it" grep -q length <(features "${finish_label[@]}")
same "  unless it is dropped" item_id "$(features "${finish_label[@]}" --drop length | grep -oE 'length|item_id' | sort -u)"

expect_error 64 "--drop: the data has no column 'sene'" "an unknown column" draft --drop sene
expect_error 64 "--time also names column 'time'" "a column with a named role" draft --time time --drop time
expect_error 64 "--ids also names column 'Depth'" "a column that is to be kept" draft --ids Depth --drop depth
expect_error 64 'no column of the data is left' "all columns" draft --drop "$(sed -n 1p log.csv)"
expect_error 64 'cannot be used with an imported model' "an import" draft --from-easyrec model.config --drop seen

finish

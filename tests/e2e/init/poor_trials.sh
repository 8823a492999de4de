#!/usr/bin/env bash
# init warns if no trial beats a constant prediction on the same rows.
. "${TOP:?}/tests/e2e/lib.sh"

draft() { # ITEM RATE: awk expressions for the item and the click rate of the row i
    awk 'BEGIN { srand(1); print "time,item_id,click"; for (i = 0; i < 1200; i++) { item = '"$1"'
        printf "%d,i%d,%d\n", 1700000000 + 60 * i, item, (rand() < ('"$2"')) } }' >log.csv
    "$MTPS" init --data log.csv --label click
}
warnings() { grep -c 'every trial is worse than a constant' "$err"; }

expect_exit 0 "a log whose newest rows contradict the older ones" draft 'int(8 * rand())' '(item + (i > 860)) % 2 ? 0.7 : 0.3'
same "  gets the warning" 1 "$(warnings)"

# Items with a high rate become frequent, so any prediction has a higher loss on the newest rows.
expect_exit 0 "a log whose click rate rises" draft 'int(4 * rand()) + 4 * (rand() < (i > 860 ? 0.7 : 0.15))' 'item > 3 ? 0.5 : 0.01'
check "  has relative losses above 1" awk '/relative loss 0/ { n = -99 } /relative loss 1/ { n++ } END { exit n < 1 }' "$err"
same "  but beats the constant on those rows" 0 "$(warnings)"

cp "$out" plain.yaml
expect_exit 0 "a program whose loader complains at each start" \
    env LD_PRELOAD="${LD_PRELOAD:-} absent.so" "$MTPS" init --data log.csv --label click
check "  has the same trials" cmp plain.yaml "$out"

finish

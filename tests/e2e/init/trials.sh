#!/usr/bin/env bash
# The trials of init keep nothing that gains nothing, and end a hopeless one early.
. "${TOP:?}/tests/e2e/lib.sh"

# The label has steps in the price, which its pieces give to a small network. The best possible AUC
# is 0.8, and the log is long enough for its trials to have stages.
awk 'BEGIN { srand(1); print "user_id,item_id,price,click"; for (n = 0; n < 50000; n++) { x = rand()
    printf "u%d,i%d,%.3f,%d\n", 50 * rand(), 40 * rand(), x, rand() < (x > 0.3 && x < 0.4 || x > 0.6 ? 0.8 : 0.2) } }' >plain.csv
mkdir trials
expect_exit 0 "trials on an easy log" env TMPDIR="$PWD/trials" "$MTPS" init --data plain.csv --label click -o plain.yaml
check "  reach that AUC" grep -qE '^trial 1, .*AUC 0\.(7[89]|8[01])' "$err"
check "  end a hopeless one early" grep -q 'without pieces of the numbers: stopped early' "$err"
check "  but not the ensemble, which may catch up" grep -q 'an ensemble: AUC' "$err"
check "  keep the small network" grep -q 'bottom: {layers: .32, 16.' plain.yaml
check "  leave no temporary files" rmdir trials
same "  and draft no ensemble" 0 "$(grep -c '^  members:' plain.yaml)"

finish

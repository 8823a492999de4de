#!/usr/bin/env bash
# A drafted feed follows eight years of ever new users and items, and its size levels off.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"

# Each file has 30 days. Users and items last for three of them, but the user "loyal" and the item "classic" stay.
mkdir files log
awk 'BEGIN {
    srand(1)
    for (month = 0; month < 96; month++) {
        file = sprintf("files/%02d.csv", month); print "user_id,item_id,timestamp" >file
        for (i = 0; i < 300; i++) {
            user = "u" (10000 + month * 50 + int(rand() * 150)); item = "i" (10000 + month * 40 + int(rand() * 120))
            if (i % 100 == 1) user = "loyal"
            if (i % 100 == 2) item = "classic"
            if (month == 0 && i < 2) { user = i ? "loyal" : "gone"; item = "classic" }
            if ((month == 0 && i == 101) || (month == 95 && i == 3)) item = "revived"
            if (month == 85 && i == 2) user = "resting"
            printf "%s,%s,%d\n", user, item, 1400000000 + (month * 300 + i) * 8640 >file
        }
        close(file)
    }
}'
cp files/0[0-3].csv log
expect_exit 0 "a feed is drafted from four months" "$MTPS" init --data log -o feed.yaml --quick
check "  and remembers a year" grep -q 'unseen: 365 d' feed.yaml
expect_exit 0 "one from all years" "$MTPS" init --data files -o long.yaml --quick
check "  remembers them all" grep -q 'unseen: 3[0-9][0-9][0-9] d' long.yaml

job=("$MTPS" train -c feed.yaml --follow --set follow.stop_when_idle=0 --set follow.complete=rename --set cluster.threads=1
    --set tables.default.dim=4 --set tasks.next.retrieve.negatives=16 --set train.lanes=2 --set guard.passes=off --set guard.models=off)
sizes() { # NAME: exports the run, and prints the bytes of the bundle and of each file of the checkpoint
    "$MTPS" export -q run -o "$1" >/dev/null
    stat -c %s "$1"/*/model.mtps "$(find run/checkpoints -name 'step-*' | sort | tail -n 1)"/*.h5
}
cp files/[0-4]?.csv log
expect_exit 0 "it follows 50 months" "${job[@]}" --run-dir run --publish served
sizes half >half.txt
cp -n files/*.csv log
expect_exit 0 "  and 46 more" "${job[@]}" --run-dir run --publish served
sizes whole >whole.txt
paste half.txt whole.txt | tee sizes.txt
check "  in which neither the bundle nor a file of the checkpoint grows" \
    awk '$2 > 1.15 * $1 { grows = 1 } END { exit grows || NR < 3 }' sizes.txt

printf 'user_id\ngone\nloyal\nresting\n' >users.csv
lists() { "$MTPS" recommend -q "$1" -i users.csv --top-k 2000; }
lists served >lists.csv
offers() { grep -c "^$1,$2," lists.csv || true; }
same "the seen items of a user who has left are forgotten" 1 "$(offers gone classic)"
same "  but not after ten months" 0 "$(offers resting classic)"
same "a user who stays has still seen an item that stays" 0 "$(offers loyal classic)"
same "  but not one that was gone for years" 1 "$(offers loyal revived)"
same "old items have left the catalogue" 0 "$(offers gone 'i1[0-2]...')"
same_bytes "the published versions have forgotten the same as the checkpoint" lists.csv <(lists whole)

expect_exit 0 "three ranks follow the log without a restart" ranks 3 "${job[@]}" --servers 1 --run-dir ranks
same "  and reach the same model" "$(digest run)" "$(digest ranks)"
same_bytes "  with the same lists" lists.csv <(lists ranks)
finish

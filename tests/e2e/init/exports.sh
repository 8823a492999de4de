#!/usr/bin/env bash
# A drafted feed has the same figures from a stream as from a file, and init understands raw exports.
. "${TOP:?}/tests/e2e/lib.sh"

awk -v OFS=, 'BEGIN { print "user_id,item_id,timestamp"
    for (n = 0; n < 3000; n++) {
        x = (75 * x + 74) % 65537; user = x % 151
        print "u" user, "i" (7 * user + x % 17) % 400, 1750000000 + 2000 * n
    } }' >log.csv
init() { "$MTPS" init --quick --force -o draft.yaml "$@"; }
train() {
    rm -rf run
    "$MTPS" train draft.yaml --run-dir run --set cluster.threads=1 --set tables.default.dim=8 --set train.epochs=1 "$@"
}
figures() { init -q "$@" <log.csv && train -q <log.csv | grep '^next '; }

wanted=$(figures --data log.csv)
check "a file has a served recall" grep -q served.recall <<<"$wanted"
same "standard input has the same figures" "$wanted" "$(figures --data -)"
same "and so has a command" "$wanted" "$(figures --command 'cat log.csv')"
sed '5~10s/$/000/' log.csv >units.csv
same "and a log with some times in milliseconds" "$wanted" "$(figures --data units.csv)"

awk -F, -v OFS=, 'NR > 1 { $3 = 1960 + int(NR / 50) "-03-01" } 1' log.csv >old.csv
expect_exit 0 "a log from 1960 on" init --data old.csv
check "  init says why it has no time" grep -q 'not from 1980 to 2039' "$err"

sed '1s/$/,action/; 2~3s/$/,enrolled/; 3~3s/$/,unenrolled/; 4~3s/$/,dropped/' log.csv >courses.csv
expect_exit 0 "a log of courses" init --data courses.csv
check "  leaving one is not positive" grep -q 'label:.*action == "enrolled"' draft.yaml
same "  and has no task" 0 "$(grep -cE 'label:.*(dropped|unenrolled)' draft.yaml)"

sed '1s/.*/username,spotify_track_uri,ts/' log.csv >plays.csv
expect_exit 0 "a log of plays" init --data plays.csv
check "  has its roles" grep -q "'username' as the user and 'spotify_track_uri' as the item" "$err"

awk -F, -v OFS=, 'NR > 1 { $2 = $1 "-" substr($2, 2) % 6 } { print $0, (NR == 1 ? "event" : NR % 25 ? "view" : "purchase") }' log.csv >shop.csv
expect_exit 0 "a shop whose users look at what they have bought" init --data shop.csv
expect_exit 0 "  it trains" train
check "  and says what the lists lose by hiding purchases" grep -qE ' 1?[0-9] % of the targets.*keep_seen: true' "$err"
finish

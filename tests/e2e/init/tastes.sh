#!/usr/bin/env bash
# A draft learns who likes what. With LONG=1, trials on a sample of the users do so too.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

# Users click 80% of the items of their own kind, and 20% of the others. So no rate of a user
# or an item tells anything, and the best possible AUC is 0.8. The users' ids need quotes.
log() {
    awk -v N="$1" 'BEGIN { srand(1); print "user_id;item_id;click"
        for (n = 0; n < N; n++) { u = int(N / 150 * rand()); i = int(1000 * rand())
            printf "u%d, x;i%d;%d\n", u, i, rand() < 0.2 + 0.6 * (u % 2 == i % 2) } }' >log.csv
}
init() { "$MTPS" init --force -o draft.yaml --data log.csv --label click --user user_id "$@"; }

log 210000
expect_exit 0 "a draft by rules" init --quick --rows 10000
expect_exit 0 "  trains" "$MTPS" train draft.yaml --run-dir run --set cluster.threads=1
check "  and finds the tastes" awk '$1 == "click" && $2 == "auc" { auc = $3 } END { exit !(auc > 0.77) }' "$out"

if [ -n "${LONG:-}" ]; then
    log 4000000
    expect_exit 0 "a draft by trials" init
    check "  takes a sample" grep -qE 'trial runs on [1-3][0-9]{6} rows' "$err"
    check "  that shows the tastes" grep -qE '^trial 1, .*AUC 0\.(7[7-9]|80)' "$err"
fi
finish

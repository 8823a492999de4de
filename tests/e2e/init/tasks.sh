#!/usr/bin/env bash
# What a draft does for a rare task beside a frequent one.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

# Users come and go, and one in ten of them likes items. Only a rate can tell that of a new user.
awk 'BEGIN { srand(1); print "time,user_id,item_id,click,like"
    for (u = 0; u < 1000; u++) keen[u] = rand() < 0.1
    for (n = 0; n < 25000; n++) { u = int(n / 40 + 20 * rand()); i = int(50 * rand())
        printf "%d,u%d,i%d,%d,%d\n", 1700000000 + 1200 * n, u, i, rand() < i / 50, rand() < 0.003 + 0.3 * keen[u] } }' >log.csv
init() { "$MTPS" init --force -o draft.yaml --label click like "$@"; }
weight=$(awk -F, 'NR > 1 { p += $5 / 25000 } END { print int(0.5 / sqrt(p * (1 - p))) }' log.csv)

expect_exit 0 "a draft by rules" init --data log.csv --quick
check "  favours the rare task" grep -q "like: {label: like, weight: $weight, own_dim: 1}" draft.yaml
check "  and leaves the frequent one its own room" grep -q 'click: {label: click, own_dim: 1}' draft.yaml
check "  has towers whose units cannot die" grep -q 'towers: .*activation: silu' draft.yaml
same "  has neither counters nor a fixed time" 0 "$(grep -cE '^  counters:|17[0-9]{8}' draft.yaml)"

expect_exit 0 "a draft by trials" init --data log.csv
check "  has the user's rate of the rare label" grep -q 'name: user_rate_like, of: user_id, mean: like, .*delay: 24 h' draft.yaml
expect_exit 0 "  and trains" "$MTPS" train draft.yaml --run-dir run --set cluster.threads=1
check "  to know new users" awk '$1 == "like" && $2 == "auc" { auc = $3 } END { exit !(auc > 0.8) }' "$out"

awk 'BEGIN { srand(1); print "query_id,item_id,price,click"
    for (n = 0; n < 2000; n++) printf "q%d,i%d,%.2f,%d\n", n / 20, 300 * rand(), rand(), rand() < 0.012 }' >few.csv
expect_exit 0 "lists with few positives" "$MTPS" init --data few.csv --label click --group query_id --quick -o few.yaml
check "  get few epochs" grep -qx '  epochs: 2' few.yaml
finish

#!/usr/bin/env bash
# A cache from when a placeholder label with the weight 0 made a bad row gives the same model as an empty cache.
#
# released_cache.tar.gz has that cache. This script writes it to FILE with the arguments `record FILE`, when MTPS is
# such a release. The data must not change, because it names the cache's files.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

awk 'BEGIN { print "item,click,like,known"
    for (i = 0; i < 100; i++) printf "%d,%d,%d,%d\n", i % 7, i % 3 == 0, i % 10 ? i % 4 == 0 : -1, i % 10 != 0 }' >log.csv
cat >job.yaml <<'YAML'
data: {train: log.csv, cache: cache, bad_rows: {max: 20}}
features: [item]
tasks: {click: {label: click, loss: bce}, like: {label: like, loss: bce, row_weight: known}}
model: share_bottom
YAML
if [ "${1:-}" = record ]; then
    "$MTPS" data prepare -c job.yaml && tar --owner=0 --group=0 -czf "$2" cache/*.segment
    exit
fi

tar -xzf "$TOP/tests/e2e/prepared/released_cache.tar.gz"
expect_exit 0 "a training finds the old cache" "$MTPS" train job.yaml --run-dir old --json
same "  and learns all rows" 100 "$(jq .data.training.rows_kept "$out")"
expect_exit 0 "another has an empty cache" "$MTPS" train job.yaml --run-dir new --set data.cache=empty
same "  and gives the same model" "$(digest new)" "$(digest old)"
finish

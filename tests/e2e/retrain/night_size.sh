#!/usr/bin/env bash
# The versions of a chain of nights share files, which must not pile up.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$TOP/tests/e2e/retrain/night_lib.sh"

deliver() { day "$1" 300 | sed "2,\$s/,[ui]/&$(($1 % 3))-/g" >"log/$1.csv"; } # a third of the ids
night() { "$MTPS" retrain -q job.yaml --test test.csv --publish served --hot --force --set publish.keep=2; }
bytes() { cat served/parts/*.mtps | wc -c; }

mkdir log
model >job.yaml
deliver 1 && deliver 2 && deliver 3
day 20 50 >test.csv && head -n 20 log/1.csv >probe.csv
expect_exit 0 "the first night" night
first=$(bytes) most=0
for d in {4..15}; do
    deliver "$d"
    expect_exit 0 "the night after day $d" night
    most=$(($(bytes) > most ? $(bytes) : most))
done
check "two versions never take four times the first" test $most -lt $((4 * first))
run "$MTPS" export runs/retrain/served -o whole --with-counters
same "  and the last has the scores of an export" "$(scores_of whole)" "$(scores_of served)"

cp served/13/model.mtps backup && truncate -s 100 served/13/model.mtps && deliver 16
expect_exit 65 "a night meets a damaged version" "$MTPS" retrain -q job.yaml --test test.csv --publish served --hot --set publish.keep=2
cp backup served/13/model.mtps
same "  which works again once it is restored" "$(scores_of whole)" "$(scores_of served)"
finish

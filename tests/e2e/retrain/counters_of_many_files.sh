#!/usr/bin/env bash
# With over 20,000 training files, the stored counters still stand in for deleted days.
# With the argument `nights`, hot retrainings first add days to the folder.
. "${TOP:?}/tests/e2e/lib.sh"

days() { # FOLDER FIRST LAST: a day has 200 files of one row, and a tenth of its rows show i0
    seq -f "$1/d%g" "$2" "$3" | xargs mkdir -p
    awk -v folder="$1" -v first="$2" -v last="$3" 'BEGIN { for (d = first; d <= last; d++) for (p = 100; p < 300; p++) {
        f = folder "/d" d "/part-" p ".csv"
        printf "item,ts,click\ni%d,%d,%d\n", p % 10, 1700000000 + d * 86400 + p * 200, p % 3 == 0 >f
        close(f) } }'
}
shown() { "$MTPS" predict -q "$run" -i next.csv --keep shown | tail -1 | cut -d, -f1; }

printf 'item,ts,click\ni0,1718000000,0\n' >next.csv
cat >job.yaml <<'YAML'
version: 2
data: {train: log, time: ts, eval_counters: continued, counters: [{name: shown, of: item}]}
features: [{name: shown, kind: dense, transform: [log1p]}]
tasks: {click: {label: click}}
model: lr
publish: {with_counters: true}
train: {batch_size: 500}
cluster: {threads: 1}
YAML
last=200 run=run
days log 100 $last
if [ "${1:-}" = nights ]; then
    for last in 201 202 203; do
        days log $last $last
        days test $((last + 1)) $((last + 1))
        expect_exit 0 "day $last is learnt" "$MTPS" retrain job.yaml --hot --runs nights --publish served \
            --test "test/d$((last + 1))" --set guard.tolerance=1
    done
    check "  without reading the old files" grep -q '20600 of the 20800 training files' "$err"
    run=$(dirname "$(find nights -name checkpoints | sort | tail -1)")
    same "each file is counted once" $((20 * (last - 99))) "$(shown)"
else
    expect_exit 0 "20,200 files are learnt" "$MTPS" train -q job.yaml --run-dir run
fi
rm -r log/d1[0-8]?
same "deleted days stay counted" $((20 * (last - 99))) "$(shown)"
finish

#!/usr/bin/env bash
# What 0.16.0 has learnt with a row_weight stays learnt, although its checksums cover the weights.
#
# stored/weighted.tar.zst has the runs that `record` makes below. This script writes that archive to FILE with the
# arguments `record FILE`, when MTPS is that release.
# shellcheck disable=SC2154 # out, err: lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

log() { # FIRST-DAY LAST-DAY [AWK-STATEMENTS]: 600 rows a day, in ten bursts; 400 have a weight above 0
    awk -v first="$1" -v last="$2" 'BEGIN { print "time,item,click,like,w"
        for (n = 600 * first; n < 600 * (last + 1); n++) {
            like = n * 37 % 101 < 40; w = n % 3
            '"${3:-}"'
            printf "%d,i%d,%d,%d,%s\n", 1767225600 + 8640 * int(n / 60), n * n % 211, n % 2, like, w } }'
}
cat >job.yaml <<'YAML'
data: {train: {files: log.csv}, time: time, cache: cache}
features: [item]
tasks: {click: click, like: {label: like, row_weight: w}}
model: {type: lr}
cluster: {threads: 1}
YAML
if [ "${1:-}" = record ]; then
    log 0 1 >log.csv
    "$MTPS" train job.yaml --run-dir runs/timed
    "$MTPS" train job.yaml --run-dir runs/untimed --set data.time=null
    "$MTPS" train job.yaml --run-dir runs/split --set data.valid.fraction=0.25
    tar -caf "$2" runs/*/checkpoints
    exit
fi
tar -xmf "$TOP/tests/e2e/released/stored/weighted.tar.zst"

start() { # SOURCE RUN [OPTION...]: prints how many likes it learns
    "$MTPS" train -q job.yaml --set "hot_start.from=runs/$1" --run-dir "runs/$2" "${@:3}" >"$out" 2>"$err" &&
        jq .task_rows.like.labels "runs/$2/result.json"
}
within() { [ "$3" -ge "$1" ] && [ "$3" -le "$2" ]; }

log 0 2 >log.csv
same "a run with unchanged weights learns the new day" 400 "$(start timed next)"
same "  also without times" 400 "$(start untimed untimed-next --set data.time=null)"
check "  and with a split" within 250 400 "$(start split split-next --set data.valid.fraction=0.25)"
log 0 3 'w *= 2' >log.csv
same "after that, the weights may change" 400 "$(start next doubled)"

log 0 2 'if (n == 1) like = !like' >log.csv
same "one corrected label repeats no day" 400 "$(start timed corrected)"
log 0 2 'if (n < 600) like = !like' >log.csv
same "many do" 800 "$(start timed repaired)"

log 2 2 >log.csv
same "a run on the new day alone" 400 "$(start timed alone)"
log 0 3 >log.csv
same "  keeps the older days learnt" 400 "$(start alone whole)"
finish

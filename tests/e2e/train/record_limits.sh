#!/usr/bin/env bash
# A hot start says so where a limit of its record may change what it learns.
# With the argument `files`, it also passes the limit of files without times.
. "${TOP:?}/tests/e2e/lib.sh"

log() { # [AWK]: the statement may change the value v of column i; the first 17 are features
    awk 'BEGIN { srand(1); for (i = 0; i < 81; i++) printf "c%d,", i; print "row"
        for (n = 0; n < 200; n++) { for (i = 0; i < 81; i++) { v = rand() < .5; '"${1:-}"'; printf "%d,", v } print n } }' >log.csv
}
cat >m.yaml <<YAML
version: 2
data: {train: log.csv}
features: [{names: [c0..16], kind: dense}]
tasks: {$(seq 17 80 | sed 's/.*/c&: {label: c&}/' | paste -sd,)}
model: lr
cluster: {threads: 1}
YAML
train() { expect_exit 0 "$1" "$MTPS" train m.yaml --fresh --run-dir "${@:2}"; } # SENTENCE RUN OPTION...
from() { echo "--set=hot_start={from: $1, mode: all, relearn: false}"; }
says() { same "  has $1 lines with '$2'" "$1" "$(grep -c "$2" "$err")"; }

log
train "17 features and 64 tasks" first
train "the same file" next "$(from first)"
says 0 'only the first'
train "the last task without weight" muted --set tasks.c80.weight=0
train "  and then with it" next "$(from muted)"
says 1 'so task c80 does not'
log 'if (i == 16) v = 1 - v'
train "a corrected 17th feature" next "$(from first)"
says 1 '200 skipped rows .* 16 of their 17 features'
log 'if (i > 16 && i < 80) v = 1 - v'
train "other labels for all but the last task" next "$(from first)"
says 1 'task c80 and those after it'
log 'if (i == 80) v = 1 - v'
train "other labels for the last task alone" next "$(from first)"
says 0 'only the first'

if [ "${1:-}" = files ]; then
    mkdir old new
    seq 20001 | awk '{ f = ($1 == 1 ? "old/" : "new/") $1 ".csv"; print "user,click\n" $1 ",0\n" $1 ",1" >f; close(f) }'
    printf 'version: 2\nfeatures: [user]\ntasks: [click]\nmodel: lr\ncluster: {threads: 1}\n' >m.yaml
    train "one file" first --set data.train=old
    train "20,000 others" second "$(from first)" --set data.train=new
    says 0 'remembers only'
    expect_error 65 'cannot be told from the new ones' "the first file again" \
        "$MTPS" train m.yaml --run-dir refused "$(from second)" --set data.train=old
    printf 'user,click\nnew,0\nnew,1\n' >newest.csv
    train "a new file" next "$(from second)" --set data.train=newest.csv
    same "  is learnt" 2 "$(json rows <next/result.json)"
    says 1 'remembers only its last 20000 files'
fi
finish

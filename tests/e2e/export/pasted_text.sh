#!/usr/bin/env bash
# Text from a log stays text: in a hint that is pasted into a shell, and in a file that a spreadsheet opens.
. "${TOP:?}/tests/e2e/lib.sh"

pasted_label() { # HEADER VALUE: the hint's --label gives a draft
    H=$1 V=$2 awk 'BEGIN { print "user,item," ENVIRON["H"]
        for (n = 0; n < 600; n++) printf "u%d,i%d,%s\n", n % 31, n % 20, n % 3 == 2 ? "stayed" : ENVIRON["V"] }' >log.csv
    rm -f job.yaml
    expect_exit 64 "init asks about the value $2" "$MTPS" init --quick --data log.csv --label "$1" -o job.yaml
    local option
    option=$(sed -n 's/^hint: .*\(--label .*\)$/\1/p' "$err")
    expect_exit 0 "its hint can be pasted" bash -c "\"\$0\" init --quick --data log.csv -o job.yaml $option" "$MTPS"
}
pasted_label "Final outcome" "didn't buy"
pasted_label outcome "x'\$(touch ran)'\\"
check "and runs nothing" test ! -e ran

printf '%s\n' 'user,click' '=1+1,1' '+SUM(A1),0' '-5,1' '@ann,0' >ids.csv
cat >m.yaml <<YAML
data: {train: ids.csv}
features: [{name: user}]
tasks: {click: click}
model: {type: dnn, bottom: {layers: [4]}}
train: {batch_size: 4, lanes: 1}
YAML
expect_exit 0 "a model of ids that look like formulas" "$MTPS" train m.yaml --run-dir run
ids() { "$MTPS" "$@" | tail -n +2 | cut -d, -f1 | LC_ALL=C sort | tr '\n' ' '; }
escaped="'+SUM(A1) '=1+1 -5 @ann "
same "predict escapes what could run" "$escaped" "$(ids predict -q run ids.csv --keep user)"
same "unless it is told not to" "+SUM(A1) -5 =1+1 @ann " "$(ids predict -q run ids.csv --keep user --no-escape-formulas)"
same "so does a dump of vectors" "$escaped" "$(ids ckpt dump run --table user --with-ids)"
"$MTPS" ckpt dump run --table user --with-ids -o vectors.csv
same "whose ids are read back" "$escaped" "$(ids ckpt dump run --table user --ids vectors.csv)"
finish

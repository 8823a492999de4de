#!/usr/bin/env bash
# The guard on a log with times, counters, row weights and sampled negatives. The job starts anew for each fault.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

# The columns are time, user, item, category, device, length, click.
"$MTPS" data synth stream -o s --hours 22 --rows 1500 --users 300 >/dev/null
mv s/log hours

# findings RUN: a line PASS:OUTCOME:RULE for each remarkable pass.
findings() {
    "$MTPS" passes list "$1" --findings --json >findings.json
    { grep -oE '\{"pass"[^}]*' findings.json || true; } | while read -r line; do
        echo "$(json pass <<<"$line"):$(json outcome <<<"$line"):$(json rule <<<"$line" || true)"
    done
}

cat >timed.yaml <<'YAML'
data: {train: timed, time: time, counters: [{name: shown, of: item, time: time}], negatives: {keep: 0.3}}
features: [{names: [user, item, device]}, {names: [length, shown], kind: dense, transform: [log1p, standardize]}]
tasks: {click: {label: click, row_weight: "device != 9"}}
model: {type: lr}
guard: {patience: 3}
cluster: {threads: 1}
follow: {complete: rename, stop_when_idle: 0}
YAML
mkdir timed
# part NAME AWK HOUR...: the rows of these hours that the program prints appear as timed/NAME.csv, and are judged.
part() {
    local name=$1 program=$2 hour files=()
    shift 2
    for hour; do files+=("$(printf hours/hour-%05d.csv "$hour")"); done
    awk -F, -v OFS=, "NR == 1 { print } FNR == 1 { next } $program" "${files[@]}" >next.tmp
    mv next.tmp "timed/$name.csv"
}
# verdicts SENTENCE EXPECTED: a job takes the new files, and adds these findings.
judged=0
verdicts() {
    expect_exit 0 "$1" "$MTPS" train -c timed.yaml --follow --run-dir job
    same "  by the right rule" "[$2]" "[$(findings job | awk -F: -v judged="$judged" '$1 > judged' | paste -sd,)]"
    "$MTPS" train -c timed.yaml --follow --run-dir unsampled --set data.negatives.keep=1 >unsampled.log 2>&1
    judged=$(find timed -type f | wc -l)
}
# shellcheck disable=SC2016
{
    for hour in 0 1 2 3 4 5 6 7; do part "0$hour" 1 "$hour"; done
    verdicts "a healthy log with sampled negatives has no findings" ""
    part 08 'NR % 7 == 0 { $5 = 1; $6 += 1; $7 = 1 - $7; print }' 1 2 3 4 5 6 7
    verdicts "a backfill from many passes, with other values and labels, is set aside" "9:set aside:seen_rows"
    part 09 '{ print } NR % 8 == 0 { $2 = 7; $3 = NR; $7 = 0; for (i = 0; i < 3; i++) { $1++; print } }' 8
    verdicts "so is a user who floods the log and never clicks" "10:set aside:id_flood"
    for hour in 9 10 11 12; do part "1$((hour - 9))" '{ $6 = 40 + 30 * $7 + NR % 5; print }' "$hour"; done
    part 14 1 13
    verdicts "and a leak, however long it lasts; its repair is learnt" \
        "11:set aside:label_leak,12:set aside:label_leak,13:set aside:label_leak,14:set aside:label_leak"
    for i in 0 1 2; do
        part "2$i" "NR % 3 == $i"' { $2 = "u" $2; print }' 14
        verdicts "the files of one hour do not confirm each other" "$((16 + i)):set aside:unknown_ids"
    done
    part 30 '{ if (!$7 && NR % 4) $5 = 9; print }' 15
    verdicts "rows without weight count as unlabelled" "19:set aside:missing_labels"
    for hour in 16 17; do part "3$((hour - 15))" 1 "$hour"; done
    part 33 'NR % 10 == 0' 18
    part 34 1 21
    verdicts "missing rows and hours are reported, and the rest is learnt" "22:learnt:missing_rows,23:learnt:time_gap"
}
same "a job that keeps all negatives has the same verdicts" "$(findings job)" "$(findings unsampled)"

expect_exit 0 "the last pass is rolled back" "$MTPS" passes rollback job 23
part 35 'NR % 20' 21
verdicts "its rows are then new" "24:learnt:time_gap"

# ---- a backfill among files that wait for follow.min_rows
# small_passes SENTENCE added|overwritten [ARGUMENT...]: hour 0 of three learnt ones is written again.
small_passes() {
    rm -rf timed small
    mkdir -p timed/{0..4}
    for hour in 0 1 2; do part "$hour/a" 1 "$hour"; done
    local train=("$MTPS" train -c timed.yaml --follow --run-dir small --set data.negatives.keep=1 --set data.counters=[]
        --set 'features=[{names: [user, item, device]}]' "${@:3}")
    "${train[@]}" 2>small.log
    part 3/a 'NR < 400' 3
    [ "$2" = added ] || rm timed/0/a.csv
    part 0/b 'NR % 8 == 0' 0
    part 4/a 1 4
    expect_exit 0 "$1" "${train[@]}" --set follow.min_rows=800
    same "  is set aside alone" "4:set aside:seen_rows" "$(findings small | grep -v :learnt:)"
    check "  and the new rows are learnt" grep -qE '^ +5 .* learnt .*timed/3/a.csv' <("$MTPS" passes list small)
}
small_passes "a backfill with old times" added --set 'data.time=time * 2'
small_passes "a backfill that overwrites a partition" overwritten --set data.time=null

# ---- every pass takes the rest of one file and the beginning of the next
rm -rf timed && mkdir timed
for hour in {0..5}; do part "0$hour" 1 "$hour"; done
# shellcheck disable=SC2016
for hour in {6..12}; do part "1$((hour - 6))" '{ $2 = "u" $2; print }' "$hour"; done
expect_exit 0 "the users get another spelling, while no pass ends with its file" "$MTPS" train -c timed.yaml --follow \
    --run-dir straddling --set data.negatives.keep=1 --set follow.min_rows=1400 --set follow.pass_rows=1400
check "  that is noticed" grep -q 'is set aside: .* ids of feature user are new' "$err"
same "  and accepted after some hours" "[]" "[$(findings straddling | grep ':set aside:' || true)]"

rm -rf timed && mkdir timed
for hour in {0..5}; do part "0$hour" 'NR <= 601' "$hour"; done
# shellcheck disable=SC2016
part 10 'FNR <= 596 { $2 = "u" $2; print }' 6 7
for hour in 8 9; do part "2$hour" 'NR <= 601' "$hour"; done
expect_exit 0 "one such file ends ten rows before its second pass does" "$MTPS" train -c timed.yaml \
    --follow --run-dir tail --set data.negatives.keep=1 --set follow.min_rows=600 --set follow.pass_rows=600 --set guard.patience=2
same "  which does not confirm the change" "7:set aside:unknown_ids,8:set aside:unknown_ids" \
    "$(findings tail | grep -E '^[78]:' | paste -sd,)"

# ---- a writer restarts, and delivers the end of its last file again
rm -rf timed && mkdir timed
redelivered() { "$MTPS" train -c timed.yaml --follow --set data.negatives.keep=1 --set publish.with_counters=true "$@"; }
part 0 1 0 && part 1 1 1 && gzip timed/1.csv
run redelivered --run-dir again
(head -n 1 timed/0.csv && tail -n 500 hours/hour-00001.csv && sed 1d hours/hour-00002.csv) >timed/2.csv
expect_exit 0 "a file repeats 500 rows" redelivered --run-dir again --publish served
tail -n 1 hours/hour-00003.csv | cat <(head -n 1 timed/0.csv) - >request.csv
item=$(tail -qn 500 hours/hour-00001.csv | cut -d, -f3 | sort | uniq -c | sort -n | awk 'END { print $2 }')
same "  and each row is counted once" "$(cut -d, -f3 hours/hour-0000[012].csv | grep -cx "$item")" \
    "$(awk -F, -v OFS=, -v item="$item" 'NR > 1 { $3 = item } 1' request.csv |
        "$MTPS" predict -q served -i - --keep shown -o - 2>/dev/null | awk -F, 'NR == 2 { print $1 + 0 }')"
rm again/passes/*
expect_exit 0 "  a replay from the files" redelivered --run-dir replayed --replay again
same "  gives the same model" "$("$MTPS" ckpt digest again)" "$("$MTPS" ckpt digest replayed)"
finish

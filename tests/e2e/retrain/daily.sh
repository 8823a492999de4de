#!/usr/bin/env bash
# launch/daily.sh: day after day, each evaluated before it is trained on; an interrupted day
# resumes to the bits of one that was not. With an argument: on the eleven days of KuaiRand.
. "${TOP:?}/tests/e2e/lib.sh"
if [ "${1:-}" = kuairand ]; then
    cd "$TOP" || exit
    file=$work/daily.yaml
    cat >"$file" <<YAML
include: $TOP/configs/kuairand-w2.yaml
name: daily
vars: {day: 20220425}
train: {lanes: 2}
data:
  train: {files: ["datasets/kuairand-pure/log_standard*.csv.zst"], where: "date == \${day}"}
  eval: null
  cache: $work/cache
YAML
    days=(20220425 20220426 20220427 20220428 20220429 20220430 20220501 20220502 20220503 20220504 20220505)
    killed=20220429
    where=$work
else
    rows 1 4000 >train.csv
    rows 4001 4200 >eval.csv
    config daily >plain.yaml
    sed -e 's/^name:/vars: {day: 1}\nname:/' -e 's/^  train: .*/  train: {files: [train.csv], where: "day == ${day}"}/' \
        -e '/^  eval:/d' plain.yaml >daily.yaml
    file=daily.yaml
    days=(1 2 3 4 5 6)
    killed=3
    where=.
fi
daily() { "$TOP/launch/daily.sh" -c "$file" --keep 20 "$@"; }

expect_exit 0 "all days" daily --runs "$where/whole" "${days[@]}"
table=$where/whole/daily.tsv
same "a line for each" "${#days[@]}" "$(($(wc -l <"$table") - 1))"
check "the first has nothing to be compared with" bash -c "sed -n 2p '$table' | grep -q '	-'"
check "all others have an AUC of every task" bash -c "tail -n +3 '$table' | awk -F '\t' '{ for (i = 5; i <= NF; i++) if (\$i !~ /^0\.[0-9]+$/) exit 1 } NF < 7 { exit 1 }'"
check "rows grow from day to day" bash -c "tail -n +2 '$table' | cut -f 2 | sort -nc"
expect_exit 0 "(the AUC before the third day by hand)" "$MTPS" eval -q -c "$file" --set "vars.day=${days[2]}" \
    --ckpt "$where/whole/day-${days[1]}" --on train --json
same "is what the table says" "$(sed -n 4p "$table" | cut -f 5)" "$(printf %.5f "$(json auc <"$out")")"

# ---- killed in the middle of a day
expect_exit 0 "up to the day before" daily --runs "$where/parts" "${days[@]:0:$(($(printf '%s\n' "${days[@]}" | grep -nxF "$killed" | cut -d: -f1) - 1))}"
# The third checkpoint of the day hangs, so the day cannot end before it is killed.
in_background env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS='fsync tmp-step-000000000003 600000 -1 0;' \
    "$TOP/launch/daily.sh" -c "$file" --keep 20 --runs "$where/parts" --set train.epochs=1 --set 'checkpoint.every=[1 steps]' \
    "${days[@]}"
eventually "the day begins" compgen -G "$where/parts/day-$killed/checkpoints/step-*"
read -ra trainings <"/proc/$job/task/$job/children" || true
kill -KILL "$job" "${trainings[@]}" 2>/dev/null || true
wait "$job" 2>/dev/null || true
ended() { # PID...: they hold no lock any more, even if nobody has collected them yet
    local pid
    for pid in "$@"; do if compgen -G "/proc/$pid/task/*/fd/*"; then return 1; fi; done
}
until_true ended "${trainings[@]}"
expect_exit 0 "the same command goes on" daily --runs "$where/parts" "${days[@]}"
for day in "$killed" "${days[-1]}"; do
    same "day $day has the bits of the uninterrupted one" "$(digest "$where/whole/day-$day")" "$(digest "$where/parts/day-$day")"
done
same "the tables are the same" "$(checksum <"$table")" "$(checksum <"$where/parts/daily.tsv")"

# ---- again, and with few days kept
before=$(checksum <"$table")
expect_exit 0 "once more does nothing" daily --runs "$where/whole" "${days[@]}"
same "the table stays" "$before" "$(checksum <"$table")"
expect_exit 0 "two days are kept" "$TOP/launch/daily.sh" -c "$file" --keep 2 --runs "$where/two" "${days[@]:0:4}"
same "two folders" 2 "$(find "$where/two" -maxdepth 1 -name 'day-*' -type d | wc -l)"
same "with the same last day" "$(digest "$where/whole/day-${days[3]}")" "$(digest "$where/two/day-${days[3]}")"
expect_exit 0 "the next day later" "$TOP/launch/daily.sh" -c "$file" --keep 2 --runs "$where/two" "${days[@]:0:5}"
same "goes on from there" "$(digest "$where/whole/day-${days[4]}")" "$(digest "$where/two/day-${days[4]}")"
expect_exit 0 "another day, named alone" "$TOP/launch/daily.sh" -c "$file" --keep 2 --runs "$where/two" "${days[5]}"
same "goes on from the last one, too" "$(digest "$where/whole/day-${days[5]}")" "$(digest "$where/two/day-${days[5]}")"
same "and two folders stay" 2 "$(find "$where/two" -maxdepth 1 -name 'day-*' -type d | wc -l)"
rm -r "$where/two/day-${days[5]}"
expect_error 66 'the last day in .* is missing' "a last day that is gone is told" "$TOP/launch/daily.sh" -c "$file" --runs "$where/two" 20991231
expect_exit 0 "on ranks" "$TOP/launch/daily.sh" -c "$file" --runs "$where/ranks" --launch "$TOP/launch/local.sh 3" "${days[@]:0:2}"
same "the same bits" "$(digest "$where/whole/day-${days[1]}")" "$(digest "$where/ranks/day-${days[1]}")"

if [ "${1:-}" != kuairand ]; then
    # ---- days out of order
    expect_exit 0 "(days 1, 3, 2 and 4 in this order)" daily --runs order 1 3 2 4
    expect_exit 0 "(days 1 and 3)" daily --runs late 1 3
    expect_exit 0 "a day that arrives late" daily --runs late 1 2 3 4
    same "is trained on the newest model" "$(digest order/day-4)" "$(digest late/day-4)"
    expect_exit 0 "a list with a gap, whose first day is removed" daily --runs late --keep 2 1 5
    expect_exit 0 "(that day alone)" daily --runs order 5
    same "continues from the newest model" "$(digest order/day-5)" "$(digest late/day-5)"
    printf '#!/bin/sh\n"$@" --until 1\n' >interrupt && chmod +x interrupt
    expect_exit 0 "(day 1)" daily --runs overtaken 1
    expect_exit 75 "a day that is interrupted" daily --runs overtaken --launch ./interrupt 2
    expect_exit 0 "and overtaken by another" daily --runs overtaken 3 2
    same "starts over from that one" "$(digest order/day-2)" "$(digest overtaken/day-2)"
    exec {held}>>order/daily.lock && flock "$held"
    expect_error 77 'another daily.sh' "a second command at the same time is refused" daily --runs order 6

    # ---- a model that changes between two days
    expect_exit 0 "(day 1)" daily --runs changed 1
    expect_exit 0 "a day with another task and table type" daily --runs changed \
        --set 'tasks.long={label: "play > 9"}' --set tables.default.dtype=bf16 2
    same "has the AUCs of the previous model" "$(sed -n 3p "$table" | cut -f 5-)"$'\t-' "$(sed -n 3p changed/daily.tsv | cut -f 5-)"
    same "and a column for the new task" "auc.long - -" "$(cut -f 8 changed/daily.tsv | xargs)"

    # ---- days that overlap
    expect_exit 0 "windows of two days" daily --runs windows --set 'data.train.where=day == ${day} or day == ${day} + 1' 1 2 4
    check "warn of the repeated day" grep -q "day 2 has no AUC.* $(grep -c '^2,' train.csv) of its rows" "$err"
    same "and have an AUC only for new rows" "- - 0" "$(tail -n +2 windows/daily.tsv | cut -f 5 | cut -c 1 | xargs)"

    # ---- exports of days that are equally long
    for day in 2 3 4; do
        expect_exit 0 "day $day is exported without a version number" "$MTPS" export "whole/day-$day" -o versions
    done
    expect_exit 0 "and the last day is the newest version" "$MTPS" verify-export whole/day-4 --bundle versions --set data.eval=eval.csv
fi

expect_error 64 'no days' "no days" "$TOP/launch/daily.sh" -c "$file"
expect_error 64 'keep 1' "one day is too few" "$TOP/launch/daily.sh" -c "$file" --keep 1 "${days[@]}"
expect_error 64 'is not a valid name for a day' "a path is no day" "$TOP/launch/daily.sh" -c "$file" ../x
finish

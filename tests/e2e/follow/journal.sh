#!/usr/bin/env bash
# The journal as a write-ahead log: recovery, replay, rollback, new lanes and a new task.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/follow/follow_lib.sh
. "$TOP/tests/e2e/follow/follow_lib.sh"

hour() { deliver "$1.csv" $(($1 * 300 - 299)) $(($1 * 300)); }
feature=(--set 'features=[{name: row, key: uint64}, {names: [user, item]}, {name: tags, split: " "},
    {name: price, kind: dense, default: mean, transform: [log1p, standardize]}, {name: item2, column: item}]')
answer() { cat "$1/requests/r.answer"; }

for i in 1 2 3 4 5 6; do hour $i; done
expect_exit 0 "six passes" "${catch_up[@]}" --run-dir whole --set follow.checkpoint_passes=2 --set checkpoint.keep=9
whole=$(digest whole)

# ---- recovery
in_background "${follow[@]}" --run-dir killed
until_true has_pass killed 6
until_true is_idle killed
stop KILL
expect_exit 0 "an export from a checkpoint that lacks passes" "$MTPS" export --ckpt killed -o behind
check "  says so" grep -q 'warning: .* is 5 passes behind its job' "$err"
expect_exit 0 "a hot start from it" "${catch_up[@]}" --run-dir hot --set 'hot_start={from: killed/checkpoints, mode: all}' --set train.max_steps=1
check "  too" grep -q 'is 5 passes behind its job' "$err"
expect_exit 0 "an export from a current one" "$MTPS" export --ckpt whole -o current
same "  does not" "$(grep -c behind "$err")" 0
cp -r killed failing
request failing '{"kind": "rollback", "pass": 6}'
expect_exit 0 "a rollback that waits for a killed job" "${catch_up[@]}" --run-dir failing
same "  is served before its pass is replayed" "$(grep -c 'pass 6 (replayed)' "$err")" 0
printf '{"n":99,"kind":"pa' >>killed/journal/000000000001.jsonl
mv logs gone
expect_exit 0 "a killed job recovers without its raw files, on other ranks" ranks 3 "${catch_up[@]}" --run-dir killed
check "  by replaying passes" grep -q 'pass 6 (replayed)' "$err"
same "  to the same bits" "$(digest killed)" "$whole"
mv gone logs
rm -r killed/checkpoints killed/passes/000000000003.segment
printf 'damage' | dd of=killed/passes/000000000004.segment bs=1 seek=200 conv=notrunc status=none
expect_exit 0 "lost checkpoints and damaged passes" "${catch_up[@]}" --run-dir killed
same "  are made again" "$(digest killed)" "$whole"
sed -i '3s/"rows":300/"rows":200/' killed/journal/000000000001.jsonl
expect_error 66 'journal record 3 is damaged' "a changed journal is refused" "${catch_up[@]}" --run-dir killed

stale=(--set train.staleness=2 --set train.fresh_steps=0 --set model.balance=dwa)
expect_exit 0 "with staleness" "${catch_up[@]}" --run-dir stale "${stale[@]}"
"${catch_up[@]}" --run-dir stale-ranks "${stale[@]}" --set train.max_steps=7 -q >/dev/null
expect_exit 0 "  a job resumes on other ranks" ranks 3 "${catch_up[@]}" --run-dir stale-ranks "${stale[@]}"
same "  to the same bits" "$(digest stale-ranks)" "$(digest stale)"

lanes() { records "$1" pass | while read -r line; do json lanes <<<"$line"; done | xargs; }
open_lanes=(--run-dir grown --set train.lanes=auto)
in_background "${follow[@]}" "${open_lanes[@]}"
until_true has_pass grown 6
stop KILL
for i in 7 8; do
    hour $i
    ranks 3 "${catch_up[@]}" "${open_lanes[@]}" -q >/dev/null
done
same "more workers get more lanes after a stop, but not after a kill" "$(lanes grown)" "1 1 1 1 1 1 1 2"
rm logs/[78].csv

# ---- a full disk
faulty() { env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS="$1" "${@:2}"; }
expect_error 74 'No space left' "a job that is meant to end fails if a pass cannot be written" \
    faulty 'write passes/ ENOSPC -1 0;' "${catch_up[@]}" --run-dir full
expect_exit 0 "another one waits" faulty 'write passes/ ENOSPC -1 1;' "${follow[@]}" --run-dir full --set train.max_steps=18
check "  with a warning" grep -q 'pass 1 waits: .*No space left' "$err"
same "  and loses no row" "$(digest full)" "$whole"

expect_error 74 'passes/.*Input/output error' "a pass is synced" faulty 'fsync .segment. EIO -1 0;' "${catch_up[@]}" --run-dir unsynced
same "  before the journal names it" "$(records unsynced pass | wc -l)" 0

# ---- a large pass, which one process writes past the page cache and keeps in memory
mkdir large
log_rows 1 60000 >large/1.csv
large=(--set data.train.files=large --set train.batch_size=4096 --set train.max_steps=15)
expect_exit 0 "a large pass is written at the second try" faulty 'write passes/ ENOSPC -1 2;' "${follow[@]}" "${large[@]}" --run-dir direct
check "  (it has more than a mebibyte)" test "$(stat -c %s direct/passes/000000000001.segment)" -gt 1048576
cp -r direct read-back
rm -r large/1.csv read-back/checkpoints
expect_exit 0 "its file is enough to recover" "${catch_up[@]}" "${large[@]}" --run-dir read-back
same "  the same bits" "$(digest read-back)" "$(digest direct)"

# ---- another job takes the run directory over
mkdir contested
cp logs/1.csv contested/
in_background "$MTPS" launch "${follow[@]:1}" --run-dir taken --set data.train.files=contested
until_true test -e taken/checkpoints/LATEST
rm taken/LOCK
echo 'host=elsewhere pid=1' >taken/LOCK
cp logs/2.csv delivery.tmp
mv delivery.tmp contested/2.csv
code=0
wait "$job" || code=$?
same "a launched job whose run directory is taken over ends" "$code" 77
check "  and its attempt gives that reason" grep -q 'another job has taken the run directory over' taken/attempts.jsonl

# ---- a file is renamed while its rows wait for a pass
mkdir few
cp logs/1.csv few/a.csv
few=(--run-dir renamed --set data.train.files=few --set follow.min_rows=600)
in_background "${follow[@]}" "${few[@]}"
until_true grep -qs '300 rows wait' renamed/status.json
mv few/a.csv few/b.csv
until_true grep -qrs 'another name' renamed/logs
stop TERM
cp logs/2.csv few/c.csv
expect_exit 0 "a job that stopped before the rows of a renamed file had a pass" "${catch_up[@]}" "${few[@]}"
trained_once "  reads them again" renamed 1 600

# ---- replay with another configuration
other=("${feature[@]}" --set train.batch_size=64)
expect_exit 0 "a replay with another configuration" "$MTPS" train -c job.yaml --replay whole --run-dir other "${other[@]}"
"${catch_up[@]}" --run-dir other-live "${other[@]}" -q >/dev/null
same "  gives the model of a job that followed the log" "$(digest other)" "$(digest other-live)"
cp logs/5.csv 5.csv
deliver 5.csv 9001 9300
expect_error 66 'pass 5 must be read again: logs/5.csv' "  but not from a changed file" \
    "$MTPS" train -c job.yaml --replay whole --run-dir changed "${other[@]}"
cp -r whole stuck
rm logs/5.csv stuck/passes/000000000005.segment
request stuck '{"kind": "rollback", "pass": 4, "last": 4}'
expect_exit 0 "a rollback that needs that file" "${catch_up[@]}" --run-dir stuck
check "  is refused" grep -q 'pass 5 would have to be read again' stuck/requests/r.answer
mv 5.csv logs

# ---- rollback
cp -r whole back
request back '{"kind": "rollback", "pass": 4, "last": 4}'
expect_exit 0 "a rollback of one pass" "${catch_up[@]}" --run-dir back
same "  is granted" "$(answer back)" '{}'
expect_exit 0 "a job that never saw its file" "${catch_up[@]}" --run-dir without --set 'data.train.files=logs/[12356].csv'
same "  has the same bits" "$(digest back)" "$(digest without)"
cp -r whole torn
cp back/journal/* torn/journal # as if the job had been killed right after the rollback's record
expect_exit 0 "a checkpoint that was rolled back" "$MTPS" ckpt digest torn
check "  is skipped" grep -q 'step-0*18 has learnt from passes that were rolled back' "$err"
same "  for the last one before the pass" "$(digest torn)" "$(digest "$(printf "%s\n" whole/checkpoints/step-00000000000? | tail -n 1)")"
expect_exit 0 "  unless it is named" "$MTPS" export --ckpt torn/checkpoints/step-000000000018 -o named
check "  which gives a warning" grep -q 'warning: .* rolled back' "$err"
request back '{"kind": "rollback", "pass": 5}'
"${catch_up[@]}" --run-dir back -q >/dev/null
trained_once "a rollback to before a pass drops the later ones too" back 1 900
request back '{"kind": "accept", "pass": 5}'
"${catch_up[@]}" --run-dir back -q >/dev/null
trained_once "a dropped pass can be accepted" back 1 900 1201 1500
request back '{"kind": "accept", "pass": 5}'
expect_exit 0 "  but only once" "${catch_up[@]}" --run-dir back
same "  as the answer says" "$(answer back | json error)" "pass 5 has been trained on already"

# ---- new lanes, and a new task
hour 7
expect_exit 0 "the job continues with other lanes" "${catch_up[@]}" --run-dir back --set train.lanes=2
like=(--set 'tasks.like={label: "click and user % 2"}' "${feature[@]}")
expect_error 78 'does not match the configuration' "a new task" "${catch_up[@]}" --run-dir back "${like[@]}"
check "  needs a hot start" grep -q 'hot_start.mode=all' "$err"
for change in train.precision=bf16 tables.default.evict.unseen=1d; do
    expect_error 78 'does not match' "so does $change, which a replay must know of" "${catch_up[@]}" --run-dir back --set $change
done
hour 8
in_background "${follow[@]}" --run-dir back
until_true has_pass back 8
stop KILL
hour 9
hour 10
like+=(--set hot_start.mode=all)
expect_exit 0 "with one, a killed job catches up and takes the task" ranks 3 "${catch_up[@]}" --run-dir back "${like[@]}"
check "  whose tower the checkpoint has" grep -q like <("$MTPS" ckpt show back)
trained_once "  keeping its tables and its position in the log" back 1 900 1201 1500 1801 3000
before=$(digest back)
expect_exit 0 "the same command again" "${catch_up[@]}" --run-dir back "${like[@]}"
same "  only resumes" "$(digest back)" "$before"
expect_exit 0 "a replay of all this" "$MTPS" train -c job.yaml --replay back --run-dir again "${like[@]}" --set train.lanes=auto
same "  gives the same bits" "$(digest again)" "$before"
request back '{"kind": "rollback", "pass": 8, "last": 9}'
expect_exit 0 "a rollback across the new task" "${catch_up[@]}" --run-dir back "${like[@]}"
trained_once "  drops these passes alone" back 1 900 1201 1500 1801 2100 2701 3000

# ---- a rollback to before a new configuration
served() { "$MTPS" predict -q --bundle "$1" -i logs/1.csv -o - | checksum; }
undone=("${catch_up[@]}" --run-dir undone --publish undone.versions)
"${undone[@]}" --set train.max_steps=18 -q >/dev/null
old_scores=$(served undone.versions)
"${undone[@]}" "${like[@]}" -q >/dev/null
request undone '{"kind": "rollback", "pass": 7}'
expect_exit 0 "a rollback of all passes of a new configuration" "${undone[@]}" "${like[@]}"
same "  serves the earlier model" "$(served undone.versions)" "$old_scores"
expect_exit 0 "  which continues with its own configuration" "${undone[@]}"
same "  and has its bits" "$(digest undone)" "$whole"
in_background "${follow[@]}" --run-dir undone "${like[@]}"
until_true is_idle undone
deliver next/99.csv 9901 9999
until_true has_pass undone 11
check "  until the next file repeats the change" grep -q '"pass":11,.*"config"' <(records undone pass)
stop TERM
rm -r logs/next
cp -r whole waiting
in_background "${follow[@]}" --run-dir waiting "${like[@]}" --set 'data.train.files=logs/[1-6].csv'
until_true is_idle waiting
request waiting '{"kind": "rollback", "pass": 6}'
eventually "a job that awaits the first pass of a new configuration serves requests" test -e waiting/requests/r.answer
stop TERM
# The answer says that the journal has the rollback. If the stop came first, a restart completes it.
"${catch_up[@]}" --run-dir waiting -q >/dev/null
trained_once "  with the earlier one" waiting 1 1500 1801 3000

# ---- a new column
cp -r whole column
hour 11
log_rows 3301 3600 | awk '{ print $0 "," (NR == 1 ? "share" : NR % 3 == 0) }' >logs/12.csv
echo 'no,such,columns' >logs/07.csv
share=(--run-dir column --set hot_start.mode=all)
expect_error 64 'shares' "a column that no file has is an error in the end" \
    "${catch_up[@]}" "${share[@]}" --set tasks.share.label=shares --set train.max_steps=25
expect_exit 0 "a task whose column begins in a later file" "${catch_up[@]}" "${share[@]}" --set tasks.share.label=share
same "  begins there" "$(records column pass | grep '"config"' | tail -n 1 | json path)" logs/12.csv
trained_once "  and the files before it are not lost" column 1 3600
rm logs/07.csv

# ---- what is kept
for i in $(seq 11 60); do hour "$i"; done
small=(--set follow.checkpoint_passes=4 --set follow.journal_size=4096 --set checkpoint.keep=2)
for steps in 30 60 90 120 150 180; do "${catch_up[@]}" --run-dir small "${small[@]}" --set train.max_steps=$steps -q >/dev/null; done
check "the journal loses its oldest file" test ! -e small/journal/000000000001.jsonl
check "passes that all checkpoints cover are deleted" test "$(find small/passes -name '*.segment' | wc -l)" -le 10
expect_exit 0 "a restart" "${catch_up[@]}" --run-dir small "${small[@]}"
trained_once "  still knows which files were read" small 1 18000
expect_exit 0 "a replay starts from the oldest checkpoint" "$MTPS" train -c job.yaml --replay small --run-dir small-again
same "  and gives the same bits" "$(digest small-again)" "$(digest small)"
request small '{"kind": "rollback", "pass": 2}'
expect_exit 0 "a rollback beyond the journal" "${catch_up[@]}" --run-dir small "${small[@]}"
check "  is refused" grep -q error small/requests/r.answer
finish

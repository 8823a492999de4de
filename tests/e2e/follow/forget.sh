#!/usr/bin/env bash
# mtps forget in a followed job: later versions and checkpoints have no byte of the user's keys, and a
# stop, a kill, a rollback and a replay neither bring them back nor change a bit.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/export/counted_log.sh
. "$TOP/tests/e2e/export/counted_log.sh"
counted_config m log >m.yaml
cat >>m.yaml <<YAML
follow: {complete: rename, checkpoint_passes: 2}
checkpoint: {keep: 20, increments: 8, increments_share: 10}
guard: {passes: warn, models: warn}
publish: {keep: 100, with_counters: true}
YAML
mkdir log
user="user-with-a-name"
deliver() { # FIRST LAST: files of 100 rows; the first five have rows of the user
    local n
    for n in $(seq "$1" "$2"); do
        counted_rows $((100 * n - 99)) $((100 * n)) |
            awk -F, -v OFS=, -v n="$n" -v user="$user" 'n <= 5 && NR % 20 == 0 { $2 = user } 1' >next.csv
        mv next.csv "log/$((100 + n)).csv"
    done
}
follow=("$MTPS" train -c m.yaml --follow)
catch_up() { "${follow[@]}" --run-dir "runs/$1" --publish "$1" --set follow.stop_when_idle=0s "${@:2}"; }
newest() { echo "$1/$(find "$1" -maxdepth 1 -name '[1-9]*' -printf '%f\n' | sort -n | tail -n 1)"; }
has_keys() { # RUN FIRST-STEP: the files of its newest version, and of its checkpoints from that step on
    local files checkpoint
    mapfile -t files < <(keys files "$(newest "$1")")
    for checkpoint in "runs/$1"/checkpoints/step-*; do
        if [ $((10#${checkpoint##*-})) -ge "$2" ]; then files+=("$checkpoint"/*); fi
    done
    keys search gone "${files[@]}"
}

# ---- a running job
in_background "${follow[@]}" --run-dir runs/live --publish live
running=$job
deliver 1 5
until_true test -d live/5
for name in stopped queued killed; do catch_up "$name" >/dev/null 2>&1; done
expect_exit 0 "a running job forgets a user" "$MTPS" forget runs/live --id "user=$user" --json
same "and publishes a version" "1 6" "$(json rows <"$out") $(json version <"$out")"
keys list stopped/5 >before
same "which replaces those with the user" live/6 "$(echo live/[0-9]*)"
keys list live/6 >after
grep -vxFf after before >gone
same "with nothing new or changed" 0 "$(grep -cvxFf before after)"
grep -h "^t\|$user" log/* | awk 'NR == 1 || !/^t/' >theirs.csv
same "but without the user's states" "$(groups theirs.csv | sed 's| counter/item_rate [0-9]*||')" "$(counted <gone)"
same "(which it has counted)" "$(grep -c '^counter' gone)" "$(json counter_states <"$out")"
same "and row" table/user "$(grep -o '^table/[^ ]*' gone)"
different "the search finds the keys in an earlier checkpoint" none "$(has_keys live 1)"
same "but not in the new one, nor in the files of the version" none "$(has_keys live 5)"
same "the journal has no id" 0 "$(cat runs/live/journal/* | grep -c "$user")"

# ---- a job that is stopped, at once or later, and one that is killed while it erases
expect_exit 0 "a stopped job forgets" "$MTPS" forget runs/stopped --id "user=$user"
same "and publishes the same" "$(cat after)" "$(keys list stopped/6)"
expect_exit 0 "a request may wait" "$MTPS" forget runs/queued --id "user=$user" --queue
"$MTPS" forget runs/killed --id "user=$user" --queue >/dev/null
touch hold
in_background env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS='fsync sparse hold -1 0;' \
    "${follow[@]}" --run-dir runs/killed --publish killed
until_true compgen -G 'runs/killed/checkpoints/.tmp-*/sparse*'
kill -KILL "$job"
wait "$job" 2>/dev/null || true
expect_exit 0 "an export before the erasure is complete" "$MTPS" export runs/killed -o early
check "warns" grep -q 'still has ids that were erased' "$err"

deliver 6 10
until_true test -d live/11
kill "$running"
wait "$running" || true
same "later versions and checkpoints have none of the keys" none "$(has_keys live 5)"
check "(some are incremental)" grep -q '"base"' runs/live/checkpoints/step-00000000000[6-9]/MANIFEST.json
want="$(digest runs/live) $(keys list live/11 | checksum)"
outcome() { echo "$(digest "runs/$1") $(keys list "$(newest "$1")" | checksum)"; }
for name in stopped queued killed; do
    expect_exit 0 "the $name job goes on" catch_up "$name"
    same "  to the same bits" "$want" "$(outcome "$name")"
done
expect_exit 0 "a replay on several ranks" ranks 3 "$MTPS" train -c m.yaml --replay runs/live --run-dir runs/replay --publish replay
same "  has them too" "$want" "$(outcome replay)"

# ---- a rollback to before the erasure
expect_exit 0 "a rollback of an earlier pass" "$MTPS" passes rollback runs/live 3 --last 3
same "does not bring the user back" none "$(has_keys live 4)"
expect_exit 0 "nor does one of all passes since" "$MTPS" passes rollback runs/stopped 4
same "  (their version)" none "$(has_keys stopped 3)"

# ---- a job that has done all its steps
expect_exit 0 "a job with train.max_steps" catch_up ended --set train.max_steps=5
expect_exit 0 "forgets too" "$MTPS" forget runs/ended --id "user=$user"
same "and publishes that" "$(cat after)" "$(keys list ended/6)"
finish

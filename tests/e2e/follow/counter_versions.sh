#!/usr/bin/env bash
# publish.with_counters: every version has the states of an export at its step, through merges, a
# kill, a full disk, a rollback and a new configuration, and stores only those that have changed.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/export/counted_log.sh
. "$TOP/tests/e2e/export/counted_log.sh"
counted_config m log >m.yaml
cat >>m.yaml <<YAML
follow: {complete: rename}
guard: {passes: "off", models: "off"}
publish: {keep: 100, with_counters: true}
YAML
mkdir log
deliver() { # FIRST LAST: files of 100 rows
    local n
    for n in $(seq "$1" "$2"); do
        counted_rows $((100 * n - 99)) $((100 * n)) >next.csv
        mv next.csv "log/$((100 + n)).csv"
    done
}
follow=("$MTPS" train -c m.yaml --follow)
until_idle=(--set follow.stop_when_idle=0s)
exported() { "$MTPS" export "$1" -o "$(mktemp -d)" --with-joins --with-counters --json | json path; }

in_background "${follow[@]}" --publish out
for n in $(seq 14); do
    deliver "$n" "$n"
    until_true test -d "out/$n"
done
kill -KILL "$job"
wait "$job" 2>/dev/null || true
same "a version has a state for each group so far" "$(groups log/*)" "$(states out/14 | counted)"
same "and stores only those of its pass" "$(groups log/114.csv)" "$(keys own out/14 | counted)"
same "it holds the log up to its last row" $((1700000000 + 60 * 1400)) "$(keys until out/14)"
check "its parts have been merged" test "$(keys files out/14 | wc -l)" -lt 12
check "groups that have outlived their gap are gone" test "$(states out/14 | grep -c lately)" -lt 311
deliver 15 18
expect_exit 0 "a killed job continues" "${follow[@]}" --publish out "${until_idle[@]}"
same "its last version has the states of an export" "$(states "$(exported runs/m)")" "$(states out/18)"
expect_exit 0 "which verify-export confirms" "$MTPS" verify-export runs/m --bundle out --set 'data.eval={files: [log/118.csv]}'
expect_error 64 "keeps only its latest counts" "its states cannot be those of an earlier time" \
    "$MTPS" export runs/m -o earlier --with-counters --counters-before 2023-11-15

expect_exit 0 "a job on several ranks" ranks 4 "${follow[@]}" --servers 2 --run-dir runs/ranks --publish ranks \
    "${until_idle[@]}" --set follow.checkpoint_passes=4 --set checkpoint.keep=9
for checkpoint in runs/ranks/checkpoints/step-*; do
    version=$((10#${checkpoint##*-}))
    want=$(states "$(exported "$checkpoint")")
    same "version $version has the states of an export at its step" "$want" "$(states "ranks/$version")"
    same "  in both jobs" "$want" "$(states "out/$version")"
done
expect_exit 0 "a job whose disk is full for a while" env LD_PRELOAD="$BUILD/tests/libmtps_faults.so" \
    FAULTS='fsync model.mtps ENOSPC -1 3;' "${follow[@]}" --run-dir runs/full --publish full "${until_idle[@]}"
check "(it loses versions)" grep -q 'could not be written.*No space' "$err"
same "then publishes all changes" "$(states out/18)" "$(states full/18)"
expect_exit 0 "a job with publish.project" "${follow[@]}" --run-dir runs/project --publish project "${until_idle[@]}" \
    --set publish.project=true --set publish.keep=2
same "has all states in each version's file" "$(states out/18)" "$(keys own project/18 | grep '^counter/')"

expect_exit 0 "a rollback" "$MTPS" passes rollback runs/m 16
same "publishes the states from before the dropped passes" "$(states out/15)" "$(states out/19)"
deliver 19 19
sed -i 's/{name: shown, of: user}/{name: shown, of: user, where: click}/' m.yaml
expect_exit 0 "a changed counter" "${follow[@]}" --publish out "${until_idle[@]}" --set hot_start.mode=all
same "starts anew" "$(groups log/119.csv | grep -o 'clicked [0-9]*' | cut -d' ' -f2)" "$(states out/20 | grep -c shown)"
same "and the others go on" "$(groups log/10* log/11[0-59].csv | grep -o 'in_shop [0-9]*')" \
    "in_shop $(states out/20 | grep -c in_shop)"
finish

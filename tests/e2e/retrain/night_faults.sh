#!/usr/bin/env bash
# `mtps retrain` is killed, or finds the disk full, at one call of the file system after another. Each time, the
# served version is yesterday's or today's, and the same command then ends as an undisturbed one does.
# Without the argument `all`, only some of the calls are tried.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$TOP/tests/e2e/retrain/night_lib.sh"

# A version that has counted the test rows cannot be compared on them again, so a second start must know of it.
night() { "$MTPS" retrain -q job.yaml --test test.csv --publish served --hot --count-test --keep 1; }
yesterday() { rm -rf runs served && cp -a saved/runs saved/served .; }
state() { echo "$(scores_of served) $(readlink runs/retrain/served) $(find served -name '[0-9]' -printf '%f\n' | sort | tail -n 1)"; }

mkdir log saved
model >job.yaml
day 1 600 >log/1.csv && day 2 600 >test.csv && day 9 50 >probe.csv
expect_exit 0 "the first night" night
cp -a runs served saved
old=$(scores_of served)
mv test.csv log/2.csv && day 3 300 >test.csv
expect_exit 0 "the second night" night
new=$(scores_of served) whole=$(state)
different "  serves another model" "$old" "$new"
yesterday
run "$MTPS" retrain -q job.yaml --test test.csv --publish served --hot --count-test --force
same "  which the comparison has not changed" "$whole" "$(state)"

n_old=0 n_new=0
recovers() { # FAULT CODES
    local served
    served=$(scores_of served) || served=broken
    if [ "$served" = "$old" ]; then n_old=$((n_old + 1)); else n_new=$((n_new + 1)); fi
    check "$1 leaves a whole version, and a fitting exit code" grep -qE "^($2) ($old|$new)$|^0 $new$" <<<"$code $served"
    run night
    same "  and the next start completes the night" "0 $whole" "$code $(state)"
}

sweep() { # CALL PATH ACTION CODES STRIDE: until the fault comes too late to matter
    local n
    for ((n = 1; ; n += $5)); do
        yesterday
        run with_faults "$1 $2 $3 -1 $n;" night 2>/dev/null
        [ "$code" != 0 ] || break
        recovers "$3 at $1 number $n of $2" "$4"
    done
    check "$3 at $1 of $2 has had an effect" test "$n" -gt 1
    same "  and a later one has none" "$whole" "$(state)"
}

if [ "${1-}" = all ]; then
    for call in fsync write unlink; do sweep $call '*' kill 137 1; done
    for call in fsync write; do sweep $call "$work/" full '73|74' 1; done
else
    sweep fsync /served kill 137 1
    sweep fsync /runs kill 137 7
    sweep write /train_bytes kill 137 1
    sweep write "$work/" full '73|74' 15
fi
check "faults came both before and after the new version" test $((n_old && n_new)) = 1
finish

#!/usr/bin/env bash
# A predict on several ranks that fails leaves its folder as it was.
. "${TOP:?}/tests/e2e/lib.sh"

small_data
rows 1 20000 >input.csv
expect_exit 0 "a model" "$MTPS" train -c small.yaml -q --set train.max_steps=2
mkdir scores
echo old >scores/new.csv
predict=("$MTPS" predict -q runs/small input.csv --keep user --set cluster.threads=1)
faulty() { # FAULTS COMMAND...: on two workers and a server, whose process ids go to pid.RANK
    # shellcheck disable=SC2016 # the inner shell expands it
    ranks 3 sh -c 'echo $$ >"pid.$("$TOP/tests/lib/rank.sh")" && exec "$@"' - \
        env "LD_PRELOAD=$BUILD/tests/libmtps_faults.so" "FAULTS=$1" "${@:2}"
}
is_as_it_was() { same "$1" "new.csv old" "$(ls -A scores) $(cat scores/new.csv)"; }
leader_writes() { [ -n "$(find "/proc/$(cat pid.0)/fd" -lname "$(realpath scores)/*")" ]; }

expect_error 74 'scores/new.csv: .*No space left' "a full disk is one error" \
    faulty 'fsync /scores/ ENOSPC 0 0;' "${predict[@]}" -o scores/new.csv
is_as_it_was "and leaves nothing"
expect_error 74 '/dev/full: .*No space left' "so is a write that fails while workers wait" \
    ranks 3 "${predict[@]}" -o /dev/full

python3 -c 'import os; os.open("scores", os.O_TMPFILE | os.O_RDWR)' 2>/dev/null ||
    skip "this file system has no files without a name, which end with their writer"
touch hold
for rank in 0 1; do
    rm pid.*
    in_background faulty 'fsync /scores/ hold 0 0;' "${predict[@]}" -o scores/new.csv
    until_true leader_writes
    kill -KILL "$(cat "pid.$rank")"
    code=0
    wait "$job" || code=$?
    different "the job fails when rank $rank is killed" 0 "$code"
    check "with one error, unless mpirun ends the job first" test "$(grep -c '^error: ' "$err")" -le 1
    is_as_it_was "and leaves nothing"
done
finish

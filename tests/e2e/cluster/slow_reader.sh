#!/usr/bin/env bash
# The output of `mtps train --workers` waits for a slow reader, such as a pager, as that of one process does.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
small_data

read_late() { # the pause is longer than the wait for an mpirun that hangs
    until_true test -f paged/result.json
    sleep 7
    cat
}
"$MTPS" train small.yaml --workers 1 --run-dir paged --json --set cluster.threads=1 --set train.batch_size=8 \
    --set train.epochs=100 --set train.max_steps=1500 --set 'log.every=1 step' 2>&1 >result.json | read_late >log
same "the job succeeds" "${PIPESTATUS[0]}" 0
check "its log is larger than the pipes on the way" test "$(wc -c <log)" -gt 200000
same "  and has every step" "$(grep -c ' step [0-9]*/1500 ' log)" 1500
check "its result is whole" python3 -m json.tool result.json
finish

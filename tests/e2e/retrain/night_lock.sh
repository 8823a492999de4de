#!/usr/bin/env bash
# A file server keeps the locks of a lost host for a while. `mtps retrain` waits for it to drop them.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/retrain/night_lib.sh"
need flock

night() { "$MTPS" retrain job.yaml --test test.csv --publish served; }

mkdir log
model >job.yaml
day 1 600 >log/1.csv && day 2 600 >test.csv
expect_exit 137 "a night is killed" with_faults 'fsync checkpoints kill -1 1;' night 2>/dev/null
exec 9<runs/retrain/lock
flock 9
night >waiting.out 2>waiting.err 9<&- &
waiting=$!
until_true grep -q 'runs/retrain/lock' waiting.err
check "the next night names the lock that it waits for" grep -q 'lock: its owner .* gives no sign of life' waiting.err
exec 9<&-
expect_exit 0 "  and goes on once that is dropped" wait "$waiting"
check "  to publish its version" test -e served/1/model.mtps
finish

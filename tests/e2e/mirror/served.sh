#!/usr/bin/env bash
# A model that was killed or rolled back is not served by way of an address. The store is a local folder behind rclone.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
PATH=$TOP/build/store-tools/bin:$PATH
need rclone
export RCLONE_CONFIG=/dev/null RCLONE_CONFIG_DISK_TYPE=alias RCLONE_CONFIG_DISK_REMOTE=$work/store
mkdir -p store/b log
at=rclone://disk/b

day() { # NUMBER
    awk -v d="$1" 'BEGIN { srand(d); print "ts,user,click"
        for (n = 0; n < 400; n++) { u = int(rand() * 20); printf "%d,u%d,%d\n", 1700006400 + d * 86400 + n, u, rand() < u / 22 } }'
}
day 1 >log/1.csv
cat >job.yaml <<'YAML'
data: {train: log, time: ts}
features: [user]
tasks: {click: click}
model: lr
train: {batch_size: 50, lanes: 1}
cluster: {threads: 1}
YAML

# ---- unfinished runs
long=("$MTPS" train job.yaml --run-dir run --set "checkpoint.mirror=$at/run" --set 'checkpoint.every=2000 steps'
    --set train.epochs=1000000)
in_background "${long[@]}"
until_true grep -rqs --include='*.json' MANIFEST store/b/run/index # an upload has another name until it is whole
kill -KILL "$job"
wait "$job" 2>/dev/null || true
refused() { expect_error 66 "$2: the run has not finished" "$1" "$MTPS" export "$2" -o served; } # SENTENCE RUN
refused "a killed run's mirror is not exported" "$at/run"
expect_exit 0 "  unless a checkpoint is named, as it advises" \
    "$MTPS" export "$(sed -n 's/.* or name \(.*\) to accept.*/\1/p' "$err")" -o named
cp -r run store/b/uploaded
refused "nor is an uploaded copy" "$at/uploaded"
run "$MTPS" ckpt merge "$at/run" -o fetched
refused "or a fetched one" fetched
expect_exit 0 "a user is erased from it" "$MTPS" forget run --id user=u5
refused "  which does not finish it" "$at/run"
step=$(find run/checkpoints -name 'step-*' -printf '%f\n' | sort | tail -n 1)
rm -r run
expect_exit 75 "it returns on an empty disk, and is paused" "${long[@]}" --until $((10#${step#step-} + 10))
expect_exit 0 "  and its mirror is exported" "$MTPS" export "$at/run" -o served
run "$MTPS" train job.yaml --run-dir short --set "checkpoint.mirror=$at/short"
expect_exit 0 "so is that of a finished run" "$MTPS" export "$at/short" -o finished
same "  without a warning" 0 "$(grep -c 'not finished' "$err")"

# ---- rollbacks
night() { "$MTPS" retrain job.yaml --test test.csv --publish "$at/nightly" --force --hot; }
next_day() { mv test.csv "log/$(($1 - 1)).csv" && day "$1" >test.csv; }
day 2 >test.csv && run night
next_day 3 && run night
rm -r store/b/nightly/generation-*/2
run "$MTPS" export short -o "$at/nightly" --version 9
next_day 4 && expect_exit 0 "a night after a rollback and an export" night
check "  starts from the run before the removed one" grep -q 'from: .*run-1' runs/retrain/current/config.yaml
rm -r store/b/nightly/9 store/b/nightly/generation-*/[0-9]*
next_day 5 && expect_exit 0 "a night after the removal of all versions" night
check "  starts from scratch" test ! -e runs/retrain/current/hot_start.json
finish

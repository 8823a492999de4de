#!/usr/bin/env bash
# A followed job with checkpoint.mirror, on an S3 server: what it has published, rolled back or erased
# outlives its disk and its raw files, and an outage holds versions back but loses nothing.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/follow/follow_lib.sh
. "$TOP/tests/e2e/follow/follow_lib.sh"
# shellcheck source=tests/lib/store.sh
. "$TOP/tests/lib/store.sh"
store_start

cat >job.yaml <<'YAML'
data:
  train: logs
  time: 1700000000 + row
  joins: [{files: users.csv, key: user}]
  counters: [{name: n, of: user}]
features:
  - {name: row, key: uint64}
  - {names: [user, level]}
  - {name: n, kind: dense, transform: [log1p]}
tables: {default: {dim: 2}}
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [4]}}
train: {batch_size: 64, lanes: 2}
cluster: {threads: 1}
guard: {passes: "off", models: "off"}
follow: {complete: rename, poll: 50 ms, settle: 0, checkpoint_passes: 3}
checkpoint: {keep: 3, increments: 2, increments_share: 10}
YAML
mirror=$STORE/job
mirrored=(--run-dir run --publish versions --set "checkpoint.mirror=$mirror")
levels() { seq 0 210 | awk -v v="$1" 'BEGIN { print "user,level" } { print $1 "," ($1 + v) % 5 }' >users.tmp && mv users.tmp users.csv; }
files() { for n in "$@"; do deliver "$n.csv" $((100 * n - 99)) $((100 * n)); done; }
reference() { "${catch_up[@]}" --run-dir whole -q >/dev/null; }
lose_machine() { stop KILL && rm -r run; }
generation() { store_ls "$mirror/generations" | tail -n 1; }

# ---- a published version needs neither the disk, nor its raw files, nor its side table
levels 0
files 1 2
reference
in_background "${follow[@]}" "${mirrored[@]}"
until_true test -d versions/2
levels 1
files 3
reference
until_true has_pass run 3
until_true grep -q 'version=.* step=6 ' "$err"
lose_machine
rm logs/*
levels 2
files 4
reference
expect_exit 0 "the job goes on from an empty disk" "${catch_up[@]}" "${mirrored[@]}"
same "  to the same bits" "$(digest run)" "$(digest whole)"
trained_once "  with every row once" run 1 400
same "  and takes the served version for its own" 0 "$(grep -c 'another job' "$err")"
owner=$(generation)
expect_exit 0 "a replay with the job's own file" "$MTPS" train -c run/config.yaml --replay run --run-dir again
same "  has the same bits" "$(digest again)" "$(digest whole)"
same "  and leaves the mirror alone" "$(generation)" "$owner"

# ---- requests are in the mirror when they are answered
in_background "${follow[@]}" "${mirrored[@]}"
files 5 6
reference
until_true has_pass run 6
for run in whole run; do "$MTPS" passes rollback "$run" 5 --last 5 -q >/dev/null; done
for run in whole run; do "$MTPS" forget "$run" --id user=5 -q >/dev/null; done
lose_machine
expect_exit 0 "an erasure has reached the mirror's checkpoint" "$MTPS" ckpt dump --table user "$mirror"
same "  which lacks one user" "$(wc -l <"$out")" 211
expect_exit 0 "the job goes on after a rollback and an erasure" "${catch_up[@]}" "${mirrored[@]}"
same "  to the same bits" "$(digest run)" "$(digest whole)"
trained_once "  without the dropped pass" run 1 400 501 600

# ---- an outage
export MTPS_STORE_PATIENCE=1
in_background "${follow[@]}" "${mirrored[@]}"
until_true grep -q 'resumed from' "$err"
until_true is_idle run
served=$(ls versions)
store_set down=1
files 7 8
eventually "training goes on during an outage" grep -q 'rows of logs/8.csv' "$err"
eventually "  which is a notice" grep -qE 'notices_total.*"mirror_behind".* 1$' run/metrics.prom
eventually "  and is counted" grep -qE '^mtps_store_failures_total.* [1-9]' run/metrics.prom
same "  but nothing is published" "$(ls versions)" "$served"
store_set down=0
eventually "afterwards the job publishes by itself" grep -q 'version=.* step=14 ' "$err"
store_set down=1
files 9
until_true has_pass run 9
stop TERM
same "a job that cannot complete its mirror says so" "$code" 74
expect_error 74 'checkpoint.mirror' "and none starts without it" "${catch_up[@]}" "${mirrored[@]}"
store_set down=0
unset MTPS_STORE_PATIENCE
reference
rm logs/*
expect_exit 0 "its disk is newer than the mirror" "${catch_up[@]}" "${mirrored[@]}"
same "  and completes it" "$(digest "$mirror")" "$(digest whole)"

# ---- a mirror that is deleted, wrong keys, a missing bucket
in_background "${follow[@]}" "${mirrored[@]}"
until_true grep -q 'resumed from' "$err"
store_rm "$mirror"
files 10
wait "$job" && code=0 || code=$?
same "a job whose mirror is deleted stops" "$code $(grep -c '^error: .*has been deleted' "$err")" "73 1"
expect_exit 0 "and its next start makes a new one" "${catch_up[@]}" "${mirrored[@]}"
same "  with the whole model" "$(digest "$mirror")" "$(digest run)"
expect_error 64 'checkpoint.mirror' "wrong keys get one line" env AWS_SECRET_ACCESS_KEY=wrong "${catch_up[@]}" "${mirrored[@]}"
expect_error 64 'bucket' "and so does a missing bucket" "${catch_up[@]}" --run-dir run --set checkpoint.mirror=s3://missing/job
store_get "$mirror" copy
same "no secret is stored" "none$(grep -rl "$AWS_SECRET_ACCESS_KEY" run copy)" none
finish

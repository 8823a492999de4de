#!/usr/bin/env bash
# A stored config.yaml, a requeue or a later --set does not change another run or drop an option in silence.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$TOP/tests/e2e/retrain/night_lib.sh"
train() { "$MTPS" train -q "$@"; }
warnings() { grep -c "$1" "$err"; }
model >job.yaml
mkdir log && day 1 500 >log/1.csv

# ---- stored files
expect_exit 75 "a run is stopped" train job.yaml --run-dir run --set train.epochs=3 --until 2
expect_exit 0 "  and replaced" train job.yaml --run-dir run --fresh
newer=$(digest run)
expect_error 78 'other settings' "its file may not train the newer run" train run.1/config.yaml
expect_error 78 'other settings' "  nor on two ranks" ranks 2 "$MTPS" train run.1/config.yaml
same "  which stays as it is" "$newer" "$(digest run)"
expect_exit 0 "the file resumes its own run" train run.1/config.yaml --run-dir run.1
expect_exit 0 "  and repeats it" train run.1/config.yaml --run-dir again
same "  with the same bits, and no warning" "$(digest run.1) 0" "$(digest again) $(warnings 'another folder')"
expect_exit 0 "a file in its place" train ./run/config.yaml
same "  gets no warning" 0 "$(warnings 'another folder')"
cp -r run copy
expect_exit 0 "the file of an equal copy" train copy/config.yaml
same "  gets one" 1 "$(warnings 'another folder')"
mv again moved
expect_exit 0 "the file of a moved run" train moved/config.yaml
same "  gets one too" 1 "$(warnings 'another folder')"

# ---- requeues
requeued() { SLURM_JOB_ID=$1 SLURM_RESTART_COUNT=1 train job.yaml --run-dir copy --fresh "${@:2}"; }
expect_exit 75 "a job is requeued before its --fresh" requeued 7 --until 2
same "  and moves the old run aside" "$newer" "$(digest copy.1)"
expect_exit 75 "someone resumes its run by hand" train job.yaml --run-dir copy --until 4
expect_exit 0 "its next requeue" requeued 7
check "  resumes" test ! -e copy.2
expect_exit 0 "another job" requeued 8
check "  starts anew" test -d copy.2
rm -f copy/.job
expect_exit 0 "a run without a record" requeued 9
check "  resumes, and gets none" test ! -e copy.3 -a ! -e copy/.job

# ---- options and cards
expect_exit 0 "a mapping after --follow and --publish" train job.yaml --run-dir run --follow --publish pub --set 'follow={poll: 1s}'
same "  warns of both" "1 1" "$(warnings 'cancels.*follow.enabled') $(warnings 'cancels.*follow.publish')"
expect_exit 0 "the other order" train job.yaml --run-dir run --set 'follow={poll: 1s}' --publish pub
same "  cancels nothing" 0 "$(warnings cancels)"
expect_exit 0 "an export" "$MTPS" export run -o exported
same "  names the run that the published card names" "$(grep '^| run |' exported/*/MODEL_CARD.md)" "$(grep '^| run |' pub/1/MODEL_CARD.md)"
finish

#!/usr/bin/env bash
# A mirror stays usable when checkpoints or their copies are damaged.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/follow/follow_lib.sh"
PATH=$TOP/build/store-tools/bin:$PATH
need rclone python3

flip() { printf damage | dd of="$1" bs=1 seek=100 conv=notrunc status=none; }
shorten() { truncate -s -100 "$1"; }
log_rows 1 3000 >large.csv
export RCLONE_CONFIG=/dev/null RCLONE_CONFIG_DISK_TYPE=alias RCLONE_CONFIG_DISK_REMOTE=$work/store
mkdir -p store/b
at=rclone://disk/b/job
plain=("$MTPS" train -c job.yaml --set data.train.files=large.csv --set checkpoint.keep=9 --run-dir copied)
mirrored=("${plain[@]}" --set checkpoint.increments=50 --set checkpoint.increments_share=10 --set "checkpoint.mirror=$at")
lists_step() { grep -c "step-0*$1/MANIFEST" store/b/job/index/* || true; }
expect_exit 75 "a run has three checkpoints" "${plain[@]}" --set 'checkpoint.every=1 steps' --until 3
flip copied/checkpoints/step-000000000001/dense.h5
expect_exit 75 "it gets a mirror" "${mirrored[@]}" --until 4
same "  which leaves out the damaged one" "0 1" "$(lists_step 1) $(lists_step 2)"
shorten copied/checkpoints/step-000000000002/dense.h5
object_of() {
    python3 -c 'import json, sys; print(*(f["object"] for f in json.load(sys.stdin)["files"] if f["path"].endswith(sys.argv[1])))' \
        "$1" <store/b/job/index/*
}
rm "store/b/job/$(object_of "03/sparse-00000-of-00001.h5")"
shorten "store/b/job/$(object_of 04/dense.h5)"
expect_exit 75 "the run goes on after copies of its bases were lost" "${mirrored[@]}" --until 5
same "  and the mirror has its newest model" "$(digest copied)" "$(digest "$at")"
same "  and keeps the copy of what was damaged later" 1 "$(lists_step 2)"
finish

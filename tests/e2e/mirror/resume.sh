#!/usr/bin/env bash
# A training with checkpoint.mirror goes on from an empty or stale disk to the same bits, refuses the
# mirror of another job, and can be read and hot-started from there. The store is a local folder behind
# rclone, so that objects can be inspected and damaged as files.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
PATH=$TOP/build/store-tools/bin:$PATH
need rclone python3
export RCLONE_CONFIG=/dev/null RCLONE_CONFIG_DISK_TYPE=alias RCLONE_CONFIG_DISK_REMOTE=$work/store
mkdir -p store/b
at=rclone://disk/b

small_data
train=("$MTPS" train -c small.yaml --set cluster.threads=1 --set 'checkpoint.every=4 steps'
    --set checkpoint.keep=3 --set checkpoint.increments=2 --set checkpoint.increments_share=10)
job=("${train[@]}" --set "checkpoint.mirror=$at/job")

listed() { # MIRROR FIELD [PREFIX]: that field of the files in its newest index
    python3 - "store/b/$1" "$2" "${3:-}" <<'PY'
import glob, json, sys
index = json.load(open(max(glob.glob(sys.argv[1] + "/index/*"))))
print(*sorted(f[sys.argv[2]] for f in index["files"] if f["path"].startswith(sys.argv[3])), sep="\n")
PY
}
objects() { (cd "store/b/$1" && find files -type f | sort); }
generations() { ls "store/b/$1/generations"; }

# ---- an empty disk, and a stale one
expect_exit 0 "a run without a mirror" "${train[@]}" --run-dir whole
expect_exit 75 "a run with one stops" "${job[@]}" --run-dir first --until 10
same "  and the mirror has its checkpoints" "$(listed job path)" "$(cd first && find checkpoints/step-* -type f | sort)"
check "  of which some are incremental" grep -q '"base"' first/checkpoints/*/MANIFEST.json
before=$(listed job object checkpoints/step-000000000004)
expect_exit 75 "three ranks go on from an empty disk" ranks 3 "${job[@]}" --run-dir second --until 12 --resume require
check "  at its last step" grep -q 'resumed from .* at step 10' "$err"
same "  and upload no file again" "$(listed job object checkpoints/step-000000000004)" "$before"
expect_exit 0 "the first disk is used again" "${job[@]}" --run-dir first
check "  but is older, and gives way" grep -q 'has continued on another host' "$err"
check "  to the newer checkpoint" grep -q 'resumed from .* at step 12' "$err"
same "the run has the same bits" "$(digest first)" "$(digest whole)"
same "old objects are gone" "$(objects job)" "$(listed job object)"
same "  and so are old indexes and generations" "$(find store/b/job/{index,generations} -type f | wc -l)" 2

# ---- refusals
owner=$(generations job)
expect_error 78 'mirror of a job with another configuration: seed' "another job is refused" \
    "${job[@]}" --run-dir other --set seed=8
cp train.csv moved.csv
expect_error 78 'another configuration: data.train.files' "  also for its files" "${job[@]}" --run-dir other --set data.train.files=moved.csv
expect_error 78 'another configuration: .*lr' "  or its rate" "${job[@]}" --run-dir other --set train.optimizer.adam.lr=0.5
cp -r store/b/job store/b/moved
expect_exit 0 "  but the run itself may change both" "${train[@]}" --set "checkpoint.mirror=$at/moved" --run-dir scratch/first \
    --resume require --set data.train.files=moved.csv --set train.optimizer.adam.lr=0.0001 --set train.epochs=2
expect_error 78 'belongs to another run, not to whole' "and so is another run of this one" "${job[@]}" --run-dir whole
expect_error 78 'without --follow' "and one that follows" "${job[@]}" --run-dir other --follow
expect_error 73 'resume never' "--resume never counts the mirror" "${job[@]}" --run-dir other --resume never
expect_error 78 'not restarted here' "a restart by mtps launch yields to a later start" "${job[@]}" --run-dir second --restarted
expect_error 64 'expected an address' "a path is no mirror" "${train[@]}" --set checkpoint.mirror=folder
expect_error 64 'read as data' "nor is an address within the data" "${job[@]}" --set "data.train.files=$at/"
expect_error 64 'read as data' "  or within a pattern that is followed" "${job[@]}" --set "data.train.files=$at/j*" --follow
expect_error 64 'read as data' "  where versions cannot go either" "${train[@]}" --set "data.train.files=$at" --follow --publish "$at/v"
expect_exit 0 "  but one beside the data is" "$MTPS" config show -c small.yaml --set "checkpoint.mirror=$at/job" --set "data.train.files=$at/jo"
expect_exit 0 "a dry run" "${job[@]}" --run-dir other --dry-run
expect_exit 0 "a comparison" "$MTPS" compare -c small.yaml --set "checkpoint.mirror=$at/job" --set train.max_steps=2 \
    --vary train.batch_size=128,256 --seeds 1 -o compared
same "none of these has taken the mirror over" "$(generations job)" "$owner"

# ---- reading
same "a mirror is read like a run directory" "$(digest "$at/job")" "$(digest whole)"
older=checkpoints/step-000000000028
check "  (the next is incremental)" grep -q '"base"' "first/$older/MANIFEST.json"
same "  also an incremental checkpoint in it" "$(digest "$at/job/$older")" "$(digest "whole/$older")"
cp -r whole store/b/uploaded
cp -r whole/checkpoints/step-000000000032 store/b/single
same "and so is an uploaded run" "$(digest "$at/uploaded/$older")" "$(digest "whole/$older")"
same "or checkpoint" "$(digest "$at/single")" "$(digest whole)"
same "it is evaluated" "$("$MTPS" eval -q --ckpt "$at/job")" "$("$MTPS" eval -q --ckpt whole)"
expect_exit 0 "and verified" "$MTPS" ckpt verify "$at/job"
expect_error 66 'contains no checkpoint' "an empty address is an error" "$MTPS" ckpt show "$at/none"
hot=("${train[@]}" --set hot_start.mode=all --set train.max_steps=3)
expect_exit 0 "a hot start from a folder" "${hot[@]}" --run-dir hot-local --set hot_start.from=whole
expect_exit 0 "and one from an address" ranks 2 "${hot[@]}" --run-dir hot --set "hot_start.from=$at/job"
same "  give the same bits" "$(digest hot)" "$(digest hot-local)"
same "nothing fetched stays" "none$(find hot "$TMPDIR" -name '*.fetched' -o -name 'mtps-checkpoint-*')" none

# ---- damage
cp -r store/b/job store/b/damaged
echo x >>"store/b/damaged/$(listed job object checkpoints/step-000000000032/dense)"
same "a reader skips a damaged checkpoint" "$(digest "$at/damaged")" "$(digest whole/checkpoints/step-000000000028)"
expect_exit 0 "and so does the job" "${train[@]}" --run-dir mended --set "checkpoint.mirror=$at/damaged"
check "  with a warning" grep -q 'dense.h5.*is damaged' "$err"
same "  which mends the mirror" "$(digest "$at/damaged")" "$(digest whole)"
rm -r store/b/damaged/files
expect_error 66 'none of 3 checkpoints is usable' "a mirror without its objects is no fresh start" \
    "${train[@]}" --run-dir lost --set "checkpoint.mirror=$at/damaged"
change_index() { # SED-SCRIPT: of the newest index, in a fresh copy of the mirror
    rm -r store/b/damaged && cp -r store/b/job store/b/damaged
    sed -i -E "$1" "$(find store/b/damaged/index -type f | sort | tail -1)"
}
on_damaged=("${train[@]}" --run-dir flipped --set "checkpoint.mirror=$at/damaged")
for flip in s/batch_size/batch_sizd/ 's/keep: 3/keep: 2/' 's/step-000000000032/step-000000000033/' 's/"files"/"filer"/'; do
    change_index "$flip"
    expect_error 66 "index is damaged.*checksum" "a changed byte in the index is damage ($flip)" "${on_damaged[@]}"
done
unsigned='s/"checksum": ?"[0-9a-f]+", ?//'
change_index "$unsigned; s/batch_size/batch_sizd/"
expect_error 66 "index is damaged.*batch_sizd" "  also in an older index, which has no checksum" "${on_damaged[@]}"
change_index "$unsigned"
expect_exit 0 "  and which is used if it is sound" "${on_damaged[@]}"

# ---- erasing, from the stale disk
before=$(objects job)
expect_exit 0 "a user is erased" "$MTPS" forget second --id user=u5
expect_exit 0 "(as in the run without a mirror)" "$MTPS" forget whole --id user=u5
same "the mirror has the erased model" "$(digest "$at/job")" "$(digest whole)"
same_count "  and only what the directory has" "$(objects job | (cd store/b/job && xargs cat) | wc -c)" \
    "$(cat second/checkpoints/step-*/* | wc -c)"
same "  with no earlier file of embedding rows" "none$(listed job object | grep -Fx "$before" | while read -r object; do
    grep -l mtps-sparse "store/b/job/$object"
done)" none

# ---- pretraining
pre=(--set 'pretrain={data: {files: [eval.csv]}, labels: {click: click}, features: [user]}' --set hot_start.mode=sparse --set train.max_steps=3)
expect_exit 0 "a job with a pretraining" "${train[@]}" "${pre[@]}" --run-dir pre --set "checkpoint.mirror=$at/pre"
same "  mirrors that too" "$(digest "$at/pre/pretrain")" "$(digest pre/pretrain)"
# ---- a run keeps the values of retrieval with which it began, whatever the defaults are
awk 'BEGIN { print "user,item"; for (i = 0; i < 5000; i++) print "u" i % 301 ",i" i * 7 % 293 }' >events.csv
cat >bare.yaml <<'YAML'
version: 2
data: {train: events.csv, user: user}
features: [{names: [user, item]}]
tasks: {next: {retrieve: {item: item}}}
cluster: {threads: 1}
YAML
bare=("$MTPS" train -c bare.yaml --set "checkpoint.mirror=$at/bare")
other=(--set 'tables.default={dim: 16, optimizer: adagrad}' --set tasks.next.retrieve.temperature=0.1)
expect_exit 0 "a retrieval run with other values" "$MTPS" train -c bare.yaml "${other[@]}" --run-dir bare.whole
expect_exit 75 "  and one with a mirror" "${bare[@]}" "${other[@]}" --run-dir disk1 --until 2
expect_exit 75 "  goes on from an empty disk without them" "${bare[@]}" --run-dir disk2 --until 3
expect_exit 0 "  and from another, with its dim written" "${bare[@]}" --run-dir disk3 --set tables.default.dim=16
same "  to the same bits" "$(digest disk3)" "$(digest bare.whole)"

finish

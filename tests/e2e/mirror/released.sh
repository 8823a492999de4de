#!/usr/bin/env bash
# The versions and the mirror that release 0.4.0 wrote to a store still open, and its followed job goes on
# from them on an empty disk. The store is the folder store/ of ckpt/released/4.tar.zst, behind rclone.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/released/released_lib.sh
. "$TOP/tests/e2e/released/released_lib.sh"
PATH=$TOP/build/store-tools/bin:$PATH
need rclone zstd
unpack 4
export RCLONE_CONFIG=/dev/null RCLONE_CONFIG_STORE_TYPE=alias RCLONE_CONFIG_STORE_REMOTE=$PWD/store
models=rclone://store/b/models mirror=rclone://store/b/mirror
rm -r runs/stream

scores "the published version gives the scores that it gave" scores/bundle-stream.csv --bundle $models --data test.csv
cp -r later/. .
expect_exit 0 "the job goes on from its mirror" "$MTPS" train -c stream.yaml --follow --publish $models \
    --set checkpoint.mirror=$mirror --set follow.stop_when_idle=0 --run-dir runs/stream
check "  at its last checkpoint" grep -qE 'resum.*step-0*63\b' "$err"
same "  with its verdicts, to pass 12" "7 learnt 1 set aside 4 learnt" "$(outcomes)"
expect_exit 0 "its newest version is fetched" "$MTPS" fetch $models -o fetched
check "  and follows those of the release" test -d fetched/12
finish

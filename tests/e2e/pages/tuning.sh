# docs/train/tuning.md, on few rows.
# shellcheck shell=bash
before() {
    few_rows
    own_data
    expect_exit 0 "a run to examine" "$MTPS" train -c my.yaml
    shorten compare --set train.max_steps=2 --seeds 3
}

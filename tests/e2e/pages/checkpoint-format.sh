# docs/spec/checkpoint-format.md looks at the checkpoint that quickstart.sh leaves.
# shellcheck shell=bash
before() {
    few_rows
    expect_exit 0 "a checkpoint to look at" "$MTPS" train -c configs/kuairand-mmoe.yaml --run-dir runs/kuairand-mmoe
}

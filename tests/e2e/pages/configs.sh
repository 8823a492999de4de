# docs/reference/configs.md shows the quick start's configuration in one file.
# shellcheck shell=bash
before() { few_rows; }

after() {
    expect_exit 0 "the quick start's configuration trains" "$MTPS" train -c configs/kuairand-mmoe.yaml --run-dir runs/quick
    same "both give the same model" "$(digest runs/quick)" "$(digest runs/shown)"
}

# docs/serve/runtimes.md begins where quickstart.sh ends.
# shellcheck shell=bash
before() {
    few_rows
    expect_exit 0 "a model to export" "$MTPS" train -c configs/kuairand-mmoe.yaml --run-dir runs/kuairand-mmoe
}

# docs/importance.md examines a finished run.
# shellcheck shell=bash
before() {
    own_data
    expect_exit 0 "a run to examine" "$MTPS" train -c my.yaml
}

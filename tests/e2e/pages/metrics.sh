# docs/reference/metrics.md evaluates a finished run.
# shellcheck shell=bash
before() {
    own_data
    expect_exit 0 "a run to evaluate" "$MTPS" train -c my.yaml
}

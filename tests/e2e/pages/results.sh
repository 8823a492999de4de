# docs/results.md: its charts show its tables.
# shellcheck shell=bash
after() {
    need python3
    expect_exit 0 "the pictures are up to date" python3 "$TOP/docs/images/draw.py" --check
}

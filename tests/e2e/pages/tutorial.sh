# docs/tutorial.md, on few rows. tests/e2e/train/tutorial.sh checks what its steps achieve.
# shellcheck shell=bash
before() {
    few_rows
    shorten compare --seeds 1 --set train.max_steps=2
}

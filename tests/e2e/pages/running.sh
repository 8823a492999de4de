# docs/train/running.md: one process and three ranks give the same model.
# shellcheck shell=bash
before() { few_rows; }

after() {
    same "both digests are equal" "$(digest runs/one)" "$(digest runs/three)"
}

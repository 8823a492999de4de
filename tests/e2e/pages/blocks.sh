# docs/train/blocks.md: a new gate leaves the scores as they are, and the edit of the preset takes effect.
# shellcheck shell=bash
before() { few_rows; }

after() {
    check "there are scores" test "$(wc -l <old.csv)" -gt 1000
    check "the new gate keeps them" cmp old.csv new.csv
    check "the edited preset has trained with a SENet" grep -q senet runs/edited/config.yaml
}

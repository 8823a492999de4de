# docs/train/models.md compares types on the reader's own data.
# shellcheck shell=bash
before() {
    own_data
    shorten compare --set train.max_steps=5
}

# docs/init.md drafts from the reader's own files. tests/e2e/init/init.sh runs the trial trainings.
# shellcheck shell=bash
before() {
    own_data
    shorten init --quick
    shorten train --set train.max_steps=50
}

# docs/tutorial.md, on few rows. tests/e2e/train/tutorial.sh checks what its steps achieve.
# shellcheck shell=bash
# shellcheck disable=SC2016 # the texts are those of the page
before() {
    few_rows
    shorten compare --seeds 1 --set train.max_steps=2
    shorten train --set guard.models=off # the page waits for a version of each pass
    shrink 'job=$!' 'job=$!; children+=("$job")'
    shrink 'zstd -dc' 'zstd -dcf' # few_rows leaves plain text
    shrink 'sleep 1' 'sleep 0.1; [ $SECONDS -lt $patience ] || break'
}

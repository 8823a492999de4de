# docs/cache.md deletes the cache of a run, which must still be able to resume.
# shellcheck shell=bash
before() {
    own_data
    expect_exit 75 "an interrupted run" "$MTPS" train -c my.yaml --until 5
}

after() {
    expect_exit 0 "the same run without an interruption" "$MTPS" train -c my.yaml --run-dir runs/whole
    same "deleting the cache has not changed the model" "$(digest runs/whole)" "$(digest runs/my)"
}

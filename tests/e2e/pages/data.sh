# docs/train/data.md reads a folder of compressed logs.
# shellcheck shell=bash
before() {
    mkdir logs
    rows 1 2000 | gzip >logs/first.csv.gz
    rows 2001 4000 | gzip >logs/second.csv.gz
    expect_exit 75 "an interrupted run" "$MTPS" train -c logs.yaml --run-dir runs/paused --until 1
}

after() {
    expect_exit 0 "it resumes" "$MTPS" train -c logs.yaml --run-dir runs/paused
    same "cleaning the cache has not changed its model" "$(digest runs/logs)" "$(digest runs/paused)"
}

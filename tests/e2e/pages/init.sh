# docs/reference/init.md drafts from the reader's own files. tests/e2e/init/init.sh runs the trial trainings.
# shellcheck shell=bash
before() {
    own_data
    awk 'BEGIN {
        print "user_id,item_id,kind,time"
        for (i = 0; i < 2000; i++) print i % 101 "," i % 67 "," (i % 7 ? "view" : "buy") "," 1650000000 + 600 * i
    }' >events.csv
    shorten init --quick
    shorten train --set train.max_steps=50
}

after() {
    check "the log of events gets a task for purchases" grep -q '^  buy:$' feed.yaml
    expect_exit 0 "the draft with labels trains too" mtps train rank.yaml
}

# docs/train/sequences.md: its three models train as they are printed, and so does its `pool: attention`.
# shellcheck shell=bash
before() {
    awk 'BEGIN {
        print "user,video,author,watched,watched_authors,click"
        for (i = 0; i < 300; i++)
            printf "u%d,v%d,a%d,v%d v%d,a%d a%d,%d\n", i % 11, i % 13, i % 3, i % 5, i % 7, i % 2, i % 3, i % 13 < 5
    }' >train.csv
}

after() {
    local pool
    pool=$(grep -o '{attention: {target: [a-z]*}}' "$TOP/docs/train/sequences.md")
    expect_exit 0 "the feature's own attention trains" "$MTPS" train -c base.yaml \
        --set "features.watched.pool=$pool" --set 'model={type: dnn, bottom: {layers: [8]}}'
}

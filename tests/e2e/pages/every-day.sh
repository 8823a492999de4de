# docs/serve/every-day.md reads a log of events, and three later days.
# shellcheck shell=bash
before() {
    mkdir log
    awk 'BEGIN {
        srand(1); split("log/saturday log/sunday newest tuesday wednesday", days)
        for (day = 1; day <= 5; day++) {
            file = days[day] ".csv"; print "user_id,item_id,timestamp" >file
            for (i = 0; i < 600; i++) {
                user = int(rand() * 400)
                printf "u%d,i%d,%d\n", user, user % 10 * 15 + int(rand() * 15), 1700006400 + day * 86400 + i * 140 >file
            }
        }
    }'
}

after() {
    same_count "each day has published a version" 3 "$(find bundles/feed -name model.mtps | wc -l)"

    mkdir incoming
    mv newest.csv incoming
    expect_exit 0 "online training goes on from the served run, as in docs/serve/follow.md" \
        "$MTPS" train -c feed.yaml --follow --publish bundles/followed --set follow.stop_when_idle=0 \
        --set data.train.files=incoming --set 'hot_start={from: runs/retrain/served, mode: all}'
}

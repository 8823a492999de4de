# docs/serve/late-labels.md reads five days and a test. A fifth of the views lead to a purchase, which may not have arrived.
# shellcheck shell=bash
before() {
    mkdir log
    awk 'BEGIN {
        srand(1); split("1 1 1 0.8 0.5 0.3", arrived)
        for (day = 1; day <= 6; day++) {
            file = day < 6 ? "log/" day ".csv" : "newest.csv"; print "time,user_id,item_id,click,buy,arrived" >file
            for (i = 0; i < 2000; i++) {
                item = int(rand() * 21)
                printf "%d,u%d,i%d,%d,%d,%s\n", 1700006400 + day * 86400 + i * 43, rand() * 50, item,
                    rand() < item / 25, rand() < arrived[day] * item / 50, arrived[day] >file
            }
        }
    }'
    local small=(--set cluster.threads=1 --set 'train={batch_size: 64, lanes: 1, schedule: {decay: {cosine: {}}}}')
    shorten train "${small[@]}"
    shorten retrain "${small[@]}"
}

after() {
    check "the served model adds only the young days" grep -qF "\"rows.new\": {\"value\": $(cat log/[45].csv | grep -vc time)," \
        runs/retrain/served/decisions.json
    same "  and starts from the repaired run" runs/repaired-3 "$("$MTPS" config get runs/retrain/served/config.yaml hot_start.from | xargs)"
    run "$MTPS" predict bundles/shop -i newest.csv -o scores.csv
    # Without the weights, the young days have a rate of 0.13.
    check "  predicts the rate of complete labels" awk -F, 'NR > 1 { sum += $2 } END { exit (sum / (NR - 1) - 0.2) ^ 2 > 0.03 ^ 2 }' scores.csv
    printf 'id\nu41\nu42\n' >ids.csv
    same "  and lacks the erased user" u41 "$("$MTPS" ckpt dump runs/retrain/served --table user_id --ids ids.csv 2>/dev/null | grep -o '^u4.')"
}

# README.md: the feed's commands run as printed, on a part of the log. The others get the reader's own files.
# shellcheck shell=bash disable=SC2154 # out: lib.sh
before() {
    own_data
    few_rows
    few_events
    mv train.csv train1.csv
    rows 2001 4000 | sed '1s/like/buy/' | cut -d, -f1-7 >train2.csv
    rm my.yaml
    shrink '-o my.yaml' '-o my.yaml --quick'
    shrink 'train -c my.yaml' 'train -c my.yaml --set train.max_steps=50'
    shorten compare --set train.max_steps=5
}

after() {
    check "the feed has a higher recall than both popular lists" beats_popular_lists printed
    check "export says what the bundle holds" grep -q "^The bundle holds users' histories" printed
    same "the request gets three videos from the model" 3 \
        "$(grep '^{"by":"feed","retrieved_by":"model"' printed | grep -oE '"id":"[0-9]+"' | sort -u | wc -l)"

    check "the draft has both labels as tasks" grep -q '^  buy: {label: buy}' my.yaml
    check "and says what it saw" grep -q '^# Drafted by mtps init from' my.yaml
    run "$MTPS" eval --ckpt runs/my
    check "both are measured on the rows of test.csv" test "$(grep -cE '^(click|buy) .*auc 0\.[0-9]+ .*rows 1000' "$out")" = 2
    check "every row has a score" test "$(wc -l <scores.csv)" = 1001

    expect_exit 0 "the configuration that is shown trains" "$MTPS" train -c shown.yaml --run-dir runs/shown
    expect_exit 0 "and so does the quick start's" "$MTPS" train -c configs/kuairand-mmoe.yaml --run-dir runs/quick
    same "both give the same model" "$(digest runs/quick)" "$(digest runs/shown)"
}

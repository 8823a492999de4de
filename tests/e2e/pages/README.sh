# README.md: the commands on the shipped logs run as printed, on a part of the rows. The others get the reader's own files.
# shellcheck shell=bash disable=SC2154 # out: lib.sh
before() {
    own_data
    few_rows
    use_plain_mpirun
    mv train.csv train1.csv
    rows 2001 4000 | sed '1s/like/buy/' | cut -d, -f1-7 >train2.csv
    rm my.yaml
    shrink '-o my.yaml' '-o my.yaml --quick'
    shrink 'train -c my.yaml' 'train -c my.yaml --set train.max_steps=50'
    shorten compare --set train.max_steps=5 --seeds 1
}

after() {
    check "the draft has both labels as tasks" grep -q '^  buy: {label: buy[,}]' my.yaml
    check "and says what it saw" grep -q '^# Drafted by mtps init from' my.yaml
    run "$MTPS" eval --ckpt runs/my
    check "both are measured on the rows of test.csv" test "$(grep -cE '^(click|buy) .*auc 0\.[0-9]+ .*rows 1000' "$out")" = 2
    check "every row has a score" test "$(wc -l <scores.csv)" = 1001

    check "the second mpirun has resumed" grep -rq 'resumed from' runs/base/logs
    expect_exit 0 "one process trains too" "$MTPS" train clips.yaml
    same "and gives the same model" "$(digest runs/clips)" "$(digest runs/base)"
    same "the hot start has loaded the embeddings" table "$(loaded_kinds runs/added)"
    check "and leaves the tutorial its folders" test ! -e runs/like -a ! -e runs/video
    check "and has learnt the new task" grep -q '^like  *auc' printed
}

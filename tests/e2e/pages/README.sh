# README.md: the commands on the shipped logs run as printed, on a part of the rows. The others get the reader's own files.
# shellcheck shell=bash disable=SC2154 # out: lib.sh
before() {
    own_data
    few_rows
    few_events
    # Unlike mtps, pandas believes a file's name.
    local log=datasets/kuairand-pure/log_standard_20220425_to_0505.csv
    mv $log.zst $log && zstd -q --rm $log
    use_plain_mpirun
    mv train.csv train1.csv
    rows 2001 4000 | sed '1s/like/buy/' | cut -d, -f1-7 >train2.csv
    rm my.yaml
    shrink '-o my.yaml' '-o my.yaml --quick'
    shrink 'train -c my.yaml' 'train -c my.yaml --set train.max_steps=50'
    shorten compare --set train.max_steps=5 --seeds 1
}

after() {
    check "the feed has a higher recall than both popular lists" beats_popular_lists printed
    check "export says what the bundle holds" grep -q "^The bundle holds users' histories" printed
    same "the request gets three videos from the model" 3 \
        "$(grep '^{"by":"feed","retrieved_by":"model"' printed | grep -oE '"id":"[0-9]+"' | sort -u | wc -l)"

    check "the draft has both labels as tasks" grep -q '^  buy: {label: buy[,}]' my.yaml
    check "and says what it saw" grep -q '^# Drafted by mtps init from' my.yaml
    run "$MTPS" eval --ckpt runs/my
    check "both are measured on the rows of test.csv" test "$(grep -cE '^(click|buy) .*auc 0\.[0-9]+ .*rows 1000' "$out")" = 2
    check "every row has a score" test "$(wc -l <scores.csv)" = 1001

    check "the second mpirun has resumed" grep -rq 'resumed from' runs/base/logs
    same "and gives the model of one process" "$(digest runs/clips)" "$(digest runs/base)"
    same "the hot start has loaded the embeddings" table "$(loaded_kinds runs/added)"
    check "and leaves the tutorial its folders" test ! -e runs/like -a ! -e runs/video
    check "and has learnt the new task" grep -q '^like  *auc' printed
    same "five types are compared" 5 "$(grep -c ',click,auc,' runs/kuairand-road-compare/compare.csv)"
    python_example
}

python_example() {
    local python library=${BUILD:?}/serve/libmtps_infer.so
    if ! python=$(python_with pandas zstandard); then
        skip_cases "no Python has pandas and zstandard (launch/install.sh test)"
    elif nm -D "$library" | contains -E '__(asan|tsan)_init'; then
        skip_cases "the library needs a sanitizer's runtime"
    else
        expect_exit 0 "the lines of Python run" \
            env MTPS_PROGRAM="$MTPS" MTPS_INFER_LIBRARY="$library" PYTHONPATH="$TOP/serve/python" "$python" -B clips.py
        # shellcheck disable=SC2016 # the program is awk's
        check "and print three probabilities, of which a like's is the lowest" \
            awk '{ gsub(/[][]/, "") } END { exit !(NF == 3 && 0 < $3 && $3 < $1 && $3 < $2 && $1 < 1 && $2 < 1) }' "$out"
    fi
}

# README.md: the commands on the shipped logs run as printed, on a part of the rows. The others get the reader's own files.
# shellcheck shell=bash disable=SC2154 # out: lib.sh
before() {
    own_data
    few_rows
    use_plain_mpirun
    [ "$mpi" = mpich ] || shrink 'mpirun -n 3' 'mpirun -n 3 --oversubscribe'
    shrink '--workers 2 --servers 1' '--workers 2 --servers 1 --until 5 || test $? = 75'
    mv train.csv train1.csv
    rows 2001 4000 | sed '1s/like/buy/' | cut -d, -f1-7 >train2.csv
    rm my.yaml
    shrink '-o my.yaml' '-o my.yaml --quick'
    shrink 'train my.yaml' 'train my.yaml --set train.max_steps=50'
    shorten compare --set train.max_steps=5 --seeds 1
}

after() {
    check "the draft has both labels as tasks" grep -q '^  buy: {label: buy[,}]' my.yaml
    check "and says what it saw" grep -q '^# Drafted by mtps init from' my.yaml
    run "$MTPS" eval --ckpt runs/my
    check "both are measured on the rows of test.csv" test "$(grep -cE '^(click|buy) .*auc 0\.[0-9]+ .*rows 1000' "$out")" = 2
    check "every row has a score" test "$(wc -l <scores.csv)" = 1001

    check "the stopped run has resumed" grep -rq 'resumed from.*step-0*5\b' runs/base/logs
    same "and gives the model of mpirun" "$(digest runs/clips)" "$(digest runs/base)"
    same "the hot start has loaded only the embeddings" table "$(loaded_kinds runs/clips-from-*)"
    check "and leaves the tutorial its folders" test ! -e runs/like -a ! -e runs/video
    check "and has learnt the new task" grep -q '^like  *auc' printed
    run_python
}

run_python() {
    local python lib=${BUILD:?the build folder}/serve/libmtps_infer.so
    python=$(python_with pandas) || skip "no Python has pandas (launch/install.sh test)"
    if nm -D "$lib" | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
    cut -d, -f1-6 train1.csv >log.csv
    mv train2.csv new.csv
    sed -i 's/label="click"/&, quick=True/' own.py
    expect_exit 0 "the Python example runs" env MTPS_PROGRAM="$MTPS" MTPS_INFER_LIBRARY="$lib" \
        PYTHONPATH="$TOP/serve/python" PYTHONDONTWRITEBYTECODE=1 "$python" own.py
    check "and scores both tasks" grep -qE 'click +buy' "$out"
}

# docs/start/python.md hands a fitted estimator to mpirun. tests/e2e/python/libraries.sh runs its other examples.
# shellcheck shell=bash disable=SC2154 # lib.sh and readme.sh set the variables
before() {
    local python lib=${BUILD:?the build folder}/serve/libmtps_infer.so
    python=$(python_with pandas) || skip "no Python has pandas (launch/install.sh test)"
    if nm -D "$lib" | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
    use_plain_mpirun
    mkdir logs
    rows 1 1000 | cut -d, -f2,3,5-7 | sed '1s/like/buy/' >log.csv
    rows 1001 3000 | cut -d, -f2,3,5-7 | sed '1s/like/buy/' >logs/day.csv
    awk 'BEGIN { print "item,shop"; for (i = 0; i < 83; i++) print "i" i ",s" i % 7 }' >items.csv
    expect_exit 0 "the notebook's cells run" env MTPS_PROGRAM="$MTPS" MTPS_INFER_LIBRARY="$lib" \
        PYTHONPATH="$TOP/serve/python" PYTHONDONTWRITEBYTECODE=1 "$python" -c "$(cat fit.py hand_over.py)"
    rm -r .cache items.csv log.csv # the cluster has none of these
}

after() {
    same "the job has loaded the embeddings and the layers" "table tensor" "$(loaded_kinds runs/cluster)"
    check "both workers had rows" test "$("$MTPS" config get train.lanes -c runs/cluster/config.yaml)" -ge 2
    same "its version follows the notebook's" "1 2" "$(cd bundles/my && echo [0-9]*)"
    check "the server scores both tasks" grep -qE '"click": ?0\.[0-9]+.*"buy"' printed
    expect_exit 0 "the notebook's version is served too" "$MTPS" predict --bundle bundles/my/1 -i logs/day.csv -o scores.csv
}

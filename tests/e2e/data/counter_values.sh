#!/usr/bin/env bash
# Counters of every kind give what a plain computation in pandas gives, on random logs.
# The arguments are seeds. Skipped without pandas.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pandas) || skip "no Python has pandas (launch/install.sh test)"
export PYTHONPATH=$TOP/tests/lib PYTHONDONTWRITEBYTECODE=1

for seed in "${@:-1}"; do
    mkdir "$seed"
    cd "$seed" || exit 1
    expect_exit 0 "seed $seed: the values of pandas" "$python" "$TOP/tests/e2e/data/counter_values.py" "$MTPS" "$seed"
    expect_exit 0 "a model" "$MTPS" train -c job.json -q --run-dir one
    mkdir host-disk
    expect_exit 0 "on three workers with little memory, whose own disk fills up" ranks 4 \
        env TMPDIR="$PWD/host-disk" LD_PRELOAD="$BUILD/tests/libmtps_faults.so" FAULTS='write host-disk/# full -1 30;' \
        "$MTPS" train -c job.json --run-dir three --set cluster.threads=2 \
        --set data.cache=three-cache --set data.join_memory=150KiB
    same "has the same bits" "$(digest one)" "$(digest three)"
    check "with the rest of their temporary files in the cache" grep -q 'temporary files go to .*three-cache, because' "$err"
    same "and the leader did not count alone" 0 "$(grep -c 'so the leader does' "$err")"
    expect_exit 0 "a model of the columns that pandas made" "$MTPS" train -c given.json -q --run-dir given
    expect_exit 0 "the model of the same counters" "$MTPS" train -c exact.json -q --run-dir exact
    same "has its bits" "$(digest given)" "$(digest exact)"

    one_pass=(-q --set data.one_pass=true --set data.shuffle=false)
    expect_exit 0 "one pass over those columns" "$MTPS" train -c given.json "${one_pass[@]}" --run-dir given-once
    expect_exit 0 "and over the counters" "$MTPS" train -c exact.json "${one_pass[@]}" --run-dir exact-once
    same "train the same bits" "$(digest given-once)" "$(digest exact-once)"

    # The scored rows go on from the training files. They are the last rows of all.csv.
    expect_exit 0 "scores of the whole log" "$MTPS" predict --ckpt one -i all.csv --keep row,clicked -o whole.csv \
        --set data.eval_counters=separate
    expect_exit 0 "scores of its last part" ranks 3 "$MTPS" predict --ckpt one --keep row,clicked -o last.csv
    same "are the same" "$(tail -n 300 whole.csv | checksum)" "$(tail -n +2 last.csv | checksum)"
    expect_exit 0 "a bundle" "$MTPS" export --ckpt one -o bundle --without-counters
    expect_exit 0 "scores them" "$MTPS" predict --bundle bundle -i later.csv --keep row,clicked -o bundle.csv
    check "alike" cmp last.csv bundle.csv
    check "with the lists written whole" grep -qE '^[0-9]+,"\[""v[0-9]+"",""v' last.csv
    cd .. || exit 1
done
finish

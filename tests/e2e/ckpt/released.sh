#!/usr/bin/env bash
# What a release stored opens, whole, and gives the scores that it gave. released/N.tar.gz holds
# what the program of formats N wrote: a run folder, a bundle with a side table, the rows and
# their scores, and the checkpoint's digest. The rows have values that are read otherwise where
# data.values is normalized: 1005.0, True, NaN, lists in brackets, times with a zone.
. "${TOP:?}/tests/e2e/lib.sh"

# close A B: the same lines of numbers, within 1e-6.
close() {
    [ "$(wc -l <"$1")" = "$(wc -l <"$2")" ] && paste -d, "$1" "$2" | awk -F, '
        NR > 1 && ($1 - $2 > 1e-6 || $2 - $1 > 1e-6 || $2 == "") { bad = 1 }
        END { exit bad || NR < 100 }'
}

for sample in "$TOP"/tests/e2e/ckpt/released/*.tar.gz; do
    format=$(basename "$sample" .tar.gz)
    mkdir "$format" && tar -xzf "$sample" -C "$format" && cd "$format"
    run "$MTPS" predict --ckpt run --input rows.csv -o ckpt.csv
    check "formats $format: a checkpoint gives the scores it gave" close ckpt.csv scores.csv
    run "$MTPS" predict --bundle bundle --input rows.csv -o bundle.csv
    check "formats $format: a bundle gives the scores it gave" close bundle.csv scores.csv
    same "formats $format: the digest is the same to the bit" "$(digest run)" "$(cat digest)"
    expect_exit 0 "formats $format: a bundle is exported from it" "$MTPS" export --ckpt run -o again
    run "$MTPS" predict --bundle again --input rows.csv -o again.csv
    check "formats $format: and gives the same scores" close again.csv scores.csv
    cd ..
done
finish

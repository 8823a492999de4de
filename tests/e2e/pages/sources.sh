# docs/train/sources.md reads TFRecord files, and the reader's own data in one pass.
# shellcheck shell=bash disable=SC2154 # lib.sh sets out and err
before() {
    own_data
    sed -i 's/, valid: {[^}]*}//' my.yaml
    mkdir records
    cp "$TOP/tests/e2e/pages/rows.tfrecord.gz" records
}

after() {
    # The PyPI package tfrecord 1.14.6 has written the first 200 rows of rows(), with the id -2**62 - ROW.
    gzip -d <records/rows.tfrecord.gz >rows.tfrecord
    expect_exit 0 "the recipe reads a plain file too" python3 tfrecord_rows.py rows.tfrecord
    same "with the values that were written" "$(rows 1 200 | tail -n +2 | cut -d, -f2-6)" \
        "$(jq -r '[.user, .item, ([.tags] | flatten | join(" ")), ([.price] | flatten | .[0]), .click] | join(",")' "$out")"
    check "and all bits of an id" grep -q -e '"id": -4611686018427387905[,}]' "$out"
    head -c -9 rows.tfrecord >cut.tfrecord
    expect_exit 1 "it refuses a file that is cut short" python3 tfrecord_rows.py cut.tfrecord
    for file in rows.tfrecord records/rows.tfrecord.gz; do
        expect_error 65 "$file: the file is a TFRecord file" "without it, the format is named" "$MTPS" init --data $file
        check "with a link to the recipe" grep -q '^hint: .*data.command.*docs/train/sources.md#tfrecord' "$err"
    done
    expect_error 65 "is a TFRecord file" "also in training" "$MTPS" train my.yaml --set data.train.files=rows.tfrecord --run-dir runs/tf
}

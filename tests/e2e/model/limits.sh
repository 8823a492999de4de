#!/usr/bin/env bash
# Very large models: what a run stores can be read again, and a limit is reported before the first step.
# With the argument `export`, it also trains and exports a model of over 65,536 tensors.
. "${TOP:?}/tests/e2e/lib.sh"

awk 'BEGIN { srand(1); for (i = 0; i < 148; i++) printf "f%d,", i; print "click"
    for (n = 0; n < 64; n++) { for (i = 0; i < 148; i++) printf "%.2f,", rand(); print n % 2 } }' >log.csv
cat >job.yaml <<'YAML'
version: 2
data: {train: log.csv, eval: log.csv}
features: [{names: [f0..147], kind: dense}]
tasks: {click: {label: click}}
model: {type: dnn, cross: {layers: 3}}
train: {batch_size: 64, optimizer: sgd}
cluster: {threads: 1}
YAML

exports() { # RUN
    expect_exit 0 "  it is exported" "$MTPS" export "$1" -o "$1.bundle"
    expect_exit 0 "  and its bundle scores as it does" "$MTPS" verify-export "$1" --bundle "$1.bundle"
}

expect_exit 0 "a model with many tensors passes the check" "$MTPS" config check job.yaml
check "  with a warning" grep -q 'has 66... tensors.*checkpoints are slow' "$err"
expect_exit 0 "so do cross layers with a rank" "$MTPS" config check job.yaml --set model.cross.rank=4
same "  without one" 0 "$(grep -c tensors "$err")"
if [ "${1:-}" = export ]; then
    expect_exit 0 "a model that no bundle holds passes too" "$MTPS" config check job.yaml --set model.cross.layers=48
    check "  and the check says so" grep -q 'it is too large to be exported' "$err"
    expect_exit 0 "the model with many tensors trains" "$MTPS" train job.yaml --run-dir crossed
    same "  with one warning" 1 "$(grep -c 'checkpoints are slow' "$err")"
    exports crossed
fi

long_name="features=[{name: $(printf 'x%.0s' {1..250}), column: f0, kind: dense}]"
expect_error 64 'name of the tensor cross' "a name that no checkpoint can store is refused" \
    "$MTPS" train job.yaml --set "$long_name" --run-dir named
expect_error 64 'name of the tensor cross' "  also by the check" "$MTPS" config check job.yaml --set "$long_name"

long_table=(--set "features=[{name: f0, table: $(printf 'x%.0s' {1..251})}]" --set 'model={type: wide_deep}')
grep -v ^model job.yaml >plain.yaml
expect_exit 0 "a wide table with a long name trains" "$MTPS" train plain.yaml "${long_table[@]}" --run-dir long
check "  with a warning" grep -q 'no hot start can load the table wide/x' "$err"
expect_error 78 'its name has over 255 bytes' "  and a hot start says why it fails" \
    "$MTPS" train plain.yaml "${long_table[@]}" --run-dir longer --set 'hot_start={from: long, mode: all}'
expect_exit 0 "  unless it leaves the table out" "$MTPS" train plain.yaml "${long_table[@]}" --run-dir longer \
    --set 'hot_start={from: long, mode: all, exclude: [table/wide/*]}'

counter=$(printf 'c%.0s' {1..256})
expect_exit 0 "a counter's name that no bundle can store passes the check" "$MTPS" config check job.yaml \
    --set "data.counters=[{name: $counter, of: f0, time: f1}]" --set "features=[{name: c, column: $counter, kind: dense}]"
check "  with a warning" grep -q 'the counter .* cannot be exported' "$err"

{
    grep -v '^features\|^model' job.yaml
    printf 'model: lr\nfeatures:\n'
    echo "  - {name: f0, missing: &unknown [$(seq -s, -f 'no_value_for_the_reason_%g' 300)]}"
    seq 147 | sed 's/.*/  - {name: f&, table: f0, missing: *unknown}/'
} >wide.yaml
expect_exit 0 "a model trains whose features share a long list" "$MTPS" train wide.yaml --run-dir wide
check "  and stores over 1 MiB of configuration" test "$(stat -c %s wide/config.yaml)" -gt 1048576
exports wide

awk 'BEGIN { print "f0,click"; for (n = 0; n < 4120; n++) print int(n / 4) "," n % 2 }' >segments.csv
expect_exit 0 "a calibration by 1,030 values is fitted" "$MTPS" train job.yaml --run-dir segments --set 'features=[f0]' \
    --set data.train=segments.csv --set 'data.valid={files: [segments.csv]}' --set 'calibration={by: f0, min_rows: 2}'
check "  with a warning" grep -q 'only the 1024 values' "$err"
finish

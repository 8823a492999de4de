#!/usr/bin/env bash
# Commands that need few embedding rows read few, and give the results of those that read all.
. "${TOP:?}/tests/e2e/lib.sh"
awk 'BEGIN { print "user,item,click"; for (i = 0; i < 40000; i++) print "u" i ",i" i % 50 "," (i % 3 == 0) }' >log.csv
cat >first.yaml <<'Y'
version: 2
data: {train: log.csv}
features: [{names: [user, item]}]
tables: {default: {dim: 32}}
tasks: {click: {label: click}}
model: {type: share_bottom, bottom: {layers: [8], activation: tanh}, towers: {layers: [4], activation: tanh}}
train: {batch_size: 2000, epochs: 2}
checkpoint: {every: 4 steps, increments: 2, increments_share: 1}
Y
{ sed -n '1p; 2p; 3001p; 39000p' log.csv && echo "unknown,i1,0"; } >few.csv
{ cat few.csv && tail -n +2 log.csv; } >many.csv
expect_exit 75 "a run that ends in an increment" "$MTPS" train -c first.yaml --run-dir run --until 28
chain=run/checkpoints/step-000000000028
check "(it is one)" grep -q '"base"' $chain/MANIFEST.json
expect_exit 0 "(as a full checkpoint)" "$MTPS" ckpt merge run -o full
file=$(echo full/checkpoints/step-*/sparse-*)
size=$(stat -c %s "$file")

expect_exit 0 "scores from all rows" "$MTPS" predict run many.csv -o all.csv
want=$(head -n 5 all.csv)
same "few examples get the same from a chain" "$want" "$("$MTPS" predict -q run few.csv)"
same "  and from a full checkpoint" "$want" "$("$MTPS" predict -q full few.csv)"
expect_exit 0 "  (on two servers)" ranks 3 "$MTPS" predict run few.csv --servers 2 -o ranks.csv
same "  and on any layout" "$want" "$(cat ranks.csv)"
plan=(hotstart plan -c first.yaml --set data.train=few.csv --from)
if [ -r /proc/self/io ]; then
    bytes_read() { sed -n 's/^rchar: //p' /proc/$$/io; }
    # The state, with its record of learnt examples, is read for its hash and for its arrays. A file
    # that is younger than two seconds is hashed whenever it is opened.
    is_settled() { [ $(($(date +%s) - $(stat -c %Z full/checkpoints/step-*/train_state.h5))) -gt 3 ]; }
    until_true is_settled
    state=$(stat -c %s full/checkpoints/step-*/train_state.h5)
    check "the state takes less than 13 bytes for each example" test "$state" -lt 520000
    for command in "predict full few.csv" "eval full few.csv" "${plan[*]} full"; do
        before=$(bytes_read)
        # shellcheck disable=SC2086
        expect_exit 0 "$command" "$MTPS" $command
        check "  reads less than a tenth of the rows" test $(($(bytes_read) - before - 2 * state)) -lt $((size / 10))
    done
fi

# The last third of the file has the optimiser's state, which scoring does not need.
spoil() { head -c "$2" /dev/zero | tr '\0' x | dd of="$file" bs=64K oflag=seek_bytes seek="$1" conv=notrunc status=none; }
cp "$file" sound.h5
offset=$(grep -obUa MTPSIDX1 "$file" | tail -n 1 | cut -d: -f1)
same "the file ends with its index" $((size - 8)) "$offset"
spoil $((size * 9 / 10)) 100
same "damage in a piece that is not read changes no score" "$want" "$("$MTPS" predict -q full few.csv)"
expect_exit 0 "  and no plan" "$MTPS" "${plan[@]}" full
expect_error 66 "$file: changed" "  but verify finds it" "$MTPS" ckpt verify full
cp sound.h5 "$file"
spoil 0 $((size * 9 / 10))
expect_error 66 "$file: changed" "damage in a piece that is read gives no scores" \
    "$MTPS" predict "$(dirname "$file")" few.csv
expect_error 66 "$file: changed" "  and no plan" "$MTPS" "${plan[@]}" "$(dirname "$file")"
cp -r run/checkpoints/step-000000000024 full/checkpoints
older=$("$MTPS" predict -q run/checkpoints/step-000000000024 few.csv)
same "in a run, the checkpoint before takes its place" "$older" "$("$MTPS" predict -q full few.csv)"
expect_exit 0 "  also in a plan" "$MTPS" "${plan[@]}" full
check "  which names it" grep -q step-000000000024 "$out"
finish

#!/usr/bin/env bash
# The other commands, on a configuration with data.one_pass.
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/prepared/one_pass_lib.sh"
pass_data

expect_exit 0 "a pass" "${train[@]}" --json --run-dir run --set 'log.every=20 steps'
steps=$(json steps <"$out")
check "  says that its length is an estimate" grep -qE 'about (19|20)[0-9]{3} rows to train on, about 1[56][0-9] steps' "$err"
same "  its last progress is complete" "$steps 20000" \
    "$(grep '"kind":"train"' run/metrics.jsonl | tail -n 1 | tee last | json step) $(json rows <last)"
expect_exit 0 "top" "$MTPS" top run
check "  shows it as done" grep -q "step $steps of $steps (100%)  epoch 1.00" "$out"
check "  and no negative time" test -z "$(grep '^time .* -' "$out")"

expect_exit 0 "data prepare" "$MTPS" data prepare -c pass.yaml
check "  has nothing to do" grep -q 'needs no preparing' "$err"
expect_exit 0 "data head" "$MTPS" data head -c pass.yaml -n 1
check "  shows the first row" grep -qE 'row = "?1\b' "$out"
expect_exit 0 "data stats" "$MTPS" data stats -c pass.yaml
check "  says that it has a sample" grep -q 'statistics of a sample' "$err"
expect_exit 0 "plan" "$MTPS" plan -c pass.yaml
check "  says so, too" grep -q 'ids are counted in a sample' "$err"
expect_exit 0 "hotstart plan" "$MTPS" hotstart plan -c pass.yaml --from run
check "  finds the ids" grep -qE 'user +100' "$out"
expect_exit 0 "bench step" "$MTPS" bench step -c pass.yaml --rounds 2 --seconds 0.02 --json
check "  measures a speed" grep -qE '"samples_per_s":[1-9]' "$out"
check "none of them creates a cache" test ! -e .cache

expect_exit 0 "eval on the training rows" "$MTPS" eval run --on train --json
same "  has all of them" 20000 "$(json rows <"$out")"
expect_exit 0 "predict on the training files" "$MTPS" predict run --data logs --keep row -o scores.csv
same_bytes "  scores each row in order" <(tail -n +2 scores.csv | cut -d, -f1) <(seq 20000)

expect_exit 0 "compare" "$MTPS" compare -c pass.yaml --vary data.one_pass=true,false --set data.eval=later.csv --seeds 1 -o compared
for run in compared/cells/*/seed-7; do trains_once "$run"; done
finish

#!/usr/bin/env bash
# What hands type by habit works, or is told the right way.
. "${TOP:?}/tests/e2e/lib.sh"
small_data

expect_exit 0 "help of a command, asked as git is" "$MTPS" help train
cp "$out" asked
expect_exit 0 "and as an option" "$MTPS" train --help
check "is the same text" cmp asked "$out"
expect_exit 0 "a configuration needs no -c" "$MTPS" train small.yaml
expect_exit 0 "predict takes a run and a file" "$MTPS" predict runs/small eval.csv
same "and prints a line for each row" "$(wc -l <eval.csv)" "$(wc -l <"$out")"
expect_exit 0 "so does eval" "$MTPS" eval runs/small eval.csv
check "with metrics" grep -q '^click .*auc' "$out"
run "$MTPS" train small.yaml --epochs 2
same "a key given as an option is refused" 64 "$code"
check "and told its --set" grep -q -- '--set train.epochs=2' "$err"
finish

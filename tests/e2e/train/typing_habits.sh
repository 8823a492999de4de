#!/usr/bin/env bash
# What hands type by habit works, or is told the right way.
. "${TOP:?}/tests/e2e/lib.sh"
small_data

expect_exit 0 "help of a command, asked as git is" "$MTPS" help train
cp "$out" asked
expect_exit 0 "and as an option" "$MTPS" train --help
check "is the same text" cmp asked "$out"
expect_exit 0 "a configuration needs no -c" "$MTPS" train small.yaml
expect_exit 0 "-o names the output of train too" "$MTPS" train small.yaml -o first
same "  which is the run" "$(digest runs/small)" "$(digest first)"
expect_error 64 "invalid option -- 'o'" "eval has no output, and so no -o" "$MTPS" eval first -o train
expect_exit 0 "predict takes a run and a file" "$MTPS" predict runs/small eval.csv
same "and prints a line for each row" "$(wc -l <eval.csv)" "$(wc -l <"$out")"
expect_exit 0 "so does eval" "$MTPS" eval runs/small eval.csv
check "with metrics" grep -q '^click .*auc' "$out"
run "$MTPS" train small.yaml --epochs 2
same "a key given as an option is refused" 64 "$code"
check "and told its --set" grep -q -- '--set train.epochs=2' "$err"

# With texts of certain lengths, argp puts the indentation of a description before its option.
# A shorter name for the value of that option mends it.
for command in $("$MTPS" --help | sed -n 's/^  \([a-z][a-z-]*\) .*/\1/p') "data synth"; do
    read -ra words <<<"$command"
    same "the options of '$command' are laid out" "misplaced:" "misplaced:$("$MTPS" "${words[@]}" --help |
        grep -A1 -E '^  -.,  +--|^ {7,}--[a-z-]+(=[^ ]+)?$' | grep -B1 '^[a-z]')"
    expect_error 64 "unrecognized option '--zebra'" "'$command' takes -q and -v" "$MTPS" "${words[@]}" -q -v --zebra
done
expect_error 64 "^error: mtps passes: unknown subcommand" "a subcommand is checked" "$MTPS" passes lsit runs/small

# A shell pattern can name more files than a list of arguments holds.
mapfile -t many < <(seq 20000)
too_many() { expect_error 64 "too many .*: the limit is [0-9]+" "$1 refuses a list that is too long" "$MTPS" "$@"; }
too_many eval runs/small "${many[@]}"
too_many predict runs/small "${many[@]}"
too_many predict runs/small --keep "$(seq -s, 20000)"
too_many export --ckpt runs/small -o b --shared "$(seq -s, 20000)"
too_many importance --ckpt runs/small "${many[@]/#/--feature=}"
too_many init --data "${many[@]}"
too_many serve "${many[@]/#/--bundle=}"
finish

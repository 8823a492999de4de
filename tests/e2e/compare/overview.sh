#!/usr/bin/env bash
# What mtps compare prints on a terminal and into a pipe, and what it makes of PLE with one level.
. "${TOP:?}/tests/e2e/lib.sh"
need script
small_data
export MTPS_VERBOSE=0
on_terminal() { # WORD...: leaves the lines without progress in ./screen
    TERM=xterm run script -qec "stty cols 120; '$MTPS' compare $*" /dev/null
    tr -d '\r' <"$out" | grep -v ' finished: ' >screen
}
sed -E 's/levels: [0-9]+, //' small.yaml >open.yaml
types=(open.yaml --vary 'model.type=share_bottom,mmoe,cgc,ple' --seeds 2 --set train.max_steps=4 --set model.experts.levels=2)

on_terminal "${types[@]}"
same "four types are compared on a terminal" 0 "$code"
check "in at most 20 lines" test "$(wc -l <screen)" -le 20
check "of at most 100 columns" test "$(wc -L <screen)" -le 100
same "a row has the mean AUC of each task" \
    "$(awk -F, '$1 == "mmoe" && $8 == "auc" { sum[$7] += $9 / 2 }
        END { printf "%.4f %.4f %.4f", sum["click"], sum["like"], sum["finish"] }' runs/small-compare/compare.csv)" \
    "$(grep '^mmoe ' screen | grep -oE '0\.[0-9]+' | paste -sd ' ')"
check "a verdict follows" grep -q '^verdict ' screen
check "with what it does not cover" grep -q 'covers the seeds, and not the choice of the rows' screen
same "the last line names the report" "report   runs/small-compare/compare.html" "$(tail -n 1 screen)"
on_terminal "${types[@]}" -v
check "-v adds the other metrics" grep -q '^like  logloss$' screen

expect_exit 0 "the same into a pipe" "$MTPS" compare "${types[@]}"
check "has every metric" grep -q '^like  logloss$' "$out"
same "ends with the page" "page  runs/small-compare/compare.html" "$(tail -n 1 "$out")"
same "and leaves the verdict to stderr" "$err" "$(grep -l '^verdict ' "$out" "$err")"
expect_exit 0 "with -q" "$MTPS" compare "${types[@]}" -q
check "stderr is empty" test ! -s "$err"

pair=(--vary 'model.type=cgc,ple' --set train.max_steps=4)
expect_exit 0 "PLE with one level" "$MTPS" compare small.yaml "${pair[@]}" --set model.experts.levels=1 -o one
check "is called CGC before the training" grep -q 'same model as cgc; add --set model.experts.levels=2' "$err"
check "and in the verdict" grep -q "^verdict  'cgc' and 'ple' agree in every metric" "$err"
expect_exit 0 "PLE from a file without levels" "$MTPS" compare open.yaml "${pair[@]}" -o open
check "has two levels, as in mtps train" grep -q 'levels: 2' open/cells/ple-*/seed-7/config.yaml
finish

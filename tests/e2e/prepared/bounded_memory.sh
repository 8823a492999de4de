#!/usr/bin/env bash
# A column with more distinct texts than data.dictionary_limit gives the same levels of a one_hot, the
# same split and the same kept texts, also among many bad rows.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
mkdir days
for day in 1 2 3; do # a long text on most rows, hardly ever the same; every third row is bad
    rows $((day * 15000)) $((day * 15000 + 14999)) | awk -F, -v OFS=, -v day=$day '
        NR == 1 { print $0, "request"; next }
        NR % 3 == 0 { $5 = "dear" }
        { print $0, NR % 17 == 0 ? "" : NR % 5 == 0 ? "usual" NR % 7 : sprintf("r%d-%090d", day, NR) }' >days/$day.csv
done
sed 's/^tables:/  - {name: request, kind: one_hot, max_levels: 20}\n&/' small.yaml >bounded.yaml
common=(-q -c bounded.yaml --set data.eval=null --set data.bad_rows.max=50% --set train.max_steps=20
    --set "data.train={files: [days], where: \"request != 'usual3'\"}" --set 'data.valid={fraction: 0.2, by: request}')
low=(--set data.dictionary_limit=5000)

expect_exit 0 "all in memory" "$MTPS" train "${common[@]}" --run-dir runs/whole --set data.cache=whole
expect_exit 0 "with a low limit" "$MTPS" train "${common[@]}" "${low[@]}" --run-dir runs/low --set data.cache=low
same "the model is the same" "$(digest runs/whole)" "$(digest runs/low)"
same "and so are the figures of the data" "$("$MTPS" data stats "${common[@]}" --set data.cache=whole 2>/dev/null)" \
    "$("$MTPS" data stats "${common[@]}" "${low[@]}" --set data.cache=low 2>/dev/null)"
expect_exit 0 "predictions that keep the text" "$MTPS" predict --ckpt runs/low --data days --keep request -o scores.csv
same_bytes "have that of each row, good or bad" <(tail -qn +2 days/*.csv | cut -d , -f 10) <(tail -n +2 scores.csv | cut -d , -f 1)
finish

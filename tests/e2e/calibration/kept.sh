#!/usr/bin/env bash
# A task that a hot start does not train keeps its calibration, and so its scores.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/calibration/calibration_lib.sh
. "$TOP/tests/e2e/calibration/calibration_lib.sh"
drifted_rows 1 6000 0 >train.csv
drifted_rows 2 6000 1 >valid.csv
drifted_rows 3 1000 1 >eval.csv
drifted_rows 4 4000 0 >new.csv
cut -d, -f1-4,7 new.csv >buys.csv

# keeps SENTENCE SOURCE RUN: the click scores differ by no more than rounding.
keeps() {
    holds "$1" "$(paste -d, <(scored --ckpt "$2" eval.csv | cut -d, -f1-5) <(scored --ckpt "$3" eval.csv | cut -d, -f5) |
        mean '(NF < 6 || (p - $6) ^ 2 > 1e-12)') == 0"
}
hot() { expect_exit 0 "the hot start $1" "$MTPS" train --run-dir "$@"; }
quiet() { same "  has no warning about a calibration" 0 "$(grep -E '^warning| W ' "$err" | grep -ci calibrat || true)"; }
clicks=(-c model.yaml --set tasks.buy=null --set data.eval=null)

# ---- a run without validation rows, calibrated on a file
run "$MTPS" train "${clicks[@]}" --set data.valid=null --run-dir raw
run "$MTPS" calibrate raw valid.csv --by page -o old
holds "the calibration matters" "$(scored --ckpt old eval.csv | mean "$distance") < 0.5 * $(scored --ckpt raw eval.csv | mean "$distance")"
hot added --from old --add-task buy
quiet
keeps "a frozen task keeps its scores" old added
hot alone --from old --add-task buy --data buys.csv
quiet
keeps "also on rows with only the new label" old alone
holds "where the added task adds up to its labels" \
    "$(paste -d, buys.csv <("$MTPS" predict -q alone buys.csv) | awk -F, 'NR > 1 { y += $5; p += $7 } END { print "abs(" p / y " - 1)" }') < 0.03"
hot file -c model.yaml --from old --set data.valid=null --set data.eval=null
quiet
keeps "and with a configuration that has no calibration" old file
keyed=(-c model.yaml --set data.valid=null --set data.eval=null --set 'calibration={}')
hot keyed "${keyed[@]}" --from old
quiet
keeps "or that has one, but no validation rows" old keyed
hot unfitted "${keyed[@]}" --from old --data new.csv
check "  where a task that learns is warned" grep -q 'calibration/click.*data.valid' "$err"
expect_error 64 'calibration needs data.valid' "  and an uncalibrated source is refused" \
    "$MTPS" train "${keyed[@]}" --from raw --run-dir none
expect_exit 0 "  but not for a followed job, also in a dry run" \
    "$MTPS" train "${keyed[@]}" --set hot_start.from=raw --run-dir followed --follow --dry-run
run "$MTPS" export file -o bundle
same "a bundle without the key has the same scores" "$(scored --ckpt file eval.csv | checksum)" "$(scored --bundle bundle eval.csv | checksum)"
hot again --from added --add-task 'dear=weight > 1' --data valid.csv --set 'hot_start.lr_scale={"*": 0}'
keeps "a further task, with weights that the user freezes, changes nothing" old again
hot renamed "${clicks[@]}" --from old --set data.valid=null --set tasks.click=null --set tasks.tap.label=click \
    --set 'hot_start.rename={task/tap: task/click}' --set train.max_steps=0
keeps "nor does a new name" old renamed
run "$MTPS" calibrate alone buys.csv -o both
keeps "or calibrating the added task on its own labels" old both

hot taught --from old --add-task buy --data buys.csv --load embeddings --set train.epochs=4
quiet
holds "a task that learns only the source's scores stays calibrated" \
    "$(scored --ckpt taught eval.csv | mean "$distance") < 0.6 * $(scored --ckpt raw eval.csv | mean "$distance")"

hot learns --from old --add-task buy --data new.csv
check "a task that learns labels loses its calibration, with a warning" grep -q 'calibration/click.*mtps calibrate' "$err"
holds "  and adds up to them" "abs($(scored --ckpt learns new.csv | mean p) / $(scored --ckpt learns new.csv | mean y) - 1) < 0.05"
hot thawed --from old --add-task buy --data new.csv --set hot_start.new_task.only_new=5
same "so does one that is frozen only at first" "$("$MTPS" eval -q thawed eval.csv)" "$("$MTPS" eval -q thawed eval.csv --uncalibrated)"

hot funnel --from old --add-task buy --set 'model.funnel=[click, buy]'
keeps "a new last step of a funnel leaves the first alone" old funnel
holds "  and stays below it" "$(scored --ckpt funnel eval.csv | mean '($6 > p)') == 0"

export MTPS_PROGRAM=$MTPS PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
if python=$(python_with pandas); then
    expect_exit 0 "Python adds a task, without and with validation rows" "$python" -c "import mtps
mtps.Run('old').add_task('buy', 'buys.csv', run_dir='python')
mtps.Run('old').add_task('buy', 'new.csv', valid='valid.csv', run_dir='python-valid')"
    keeps "and keeps the calibration" old python
    same "  or fits it again" '["buy","click"]' "$(jq -c '.calibrated.tasks | keys' python-valid/result.json)"
fi

# ---- beside a task that is calibrated anew
run "$MTPS" train "${clicks[@]}" --set calibration.by=page --run-dir fitted
sed 's/,c,/,d,/' buys.csv >moved.csv
mixed=(--from fitted --add-task buy --data moved.csv --set 'data.valid={files: null, fraction: 0.5}' --set calibration.min_rows=200)
hot mixed "${mixed[@]}"
quiet
keeps "a frozen task keeps its segments" fitted mixed
same "and the added one gets its own" '["buy"] 4' \
    "$(jq -c '.calibrated.tasks | keys' mixed/result.json) $(jq .calibrated.segments mixed/result.json)"
expect_exit 75 "a paused hot start" ranks 3 "$MTPS" train "${mixed[@]}" --servers 1 --run-dir paused --until 5
keeps "has the calibration" fitted paused
expect_exit 0 "and resumes" "$MTPS" train "${mixed[@]}" --run-dir paused
same "to the same scores" "$(scored --ckpt mixed eval.csv | checksum)" "$(scored --ckpt paused eval.csv | checksum)"

# ---- without steps
awk -F, -v OFS=, 'NR > 1 && $4 != "" && NR % 50 == 0 { $4 *= 8 } 1' new.csv >eval.csv
hot still --from old --add-task buy --data eval.csv --set train.max_steps=0
keeps "a hot start without steps keeps the scores, also of numbers beyond the old limits" old still
finish

#!/usr/bin/env bash
# No amount drowns the other tasks, whatever its loss, unit and weight (amounts.py). It walks the table of losses.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
unset MTPS_VERBOSE
python=$(python_with json) || skip "no Python"

mapfile -t losses < <("$MTPS" config training-kinds | awk -F ' *[|] *' '$3 ~ /^(any number|at least 0)$/ { print $2 }' | tr -d '`')
check "the table has losses of amounts: ${losses[*]}" test "${#losses[@]}" -ge 6
for loss in "${losses[@]}"; do
    expect_exit 0 "$loss learns, and leaves the other tasks alone" "$python" -B "$TOP/tests/e2e/outcomes/amounts.py" "$loss"
done
finish

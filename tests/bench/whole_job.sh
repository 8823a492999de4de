#!/usr/bin/env bash
# Times the first days of the job week.yaml on a generated log, in one process with one thread: the week, its export,
# a night on the grown folder, and an added task. It prints each command's processor time and peak memory.
#
#   tests/bench/whole_job.sh [ROWS OF THE WEEK]
#
# MTPS names the program, and PYTHON a Python with numpy. It needs GNU time.
set -euo pipefail
export LC_ALL=C
bench=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
mtps=$(realpath "${MTPS:-$bench/../../build/release/bin/mtps}")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

run() { /usr/bin/time -o usage -f '%U %S %M' "$mtps" "$@" &>output || { cat output >&2 && exit 1; }; }

measure() { # NAME WORD...
    run "${@:2}"
    awk -v name="$1" '{ printf "| %s | %.1f | %.0f |\n", name, $1 + $2, $3 * 1024 / 1e6 }' usage
}

"${PYTHON:-python3}" "$bench/week.py" . --rows "${1:-1000000}"
mkdir log
mv days/0[1-7].csv log
cp "$bench/week.yaml" .
# With validation rows or a calibration, a night would prepare the whole folder again. The filter makes `retrain` keep
# the column that the holdout needs, so that it finds the week's cache.
job=(week.yaml --set data.valid=null --set calibration=null --set 'data.train.where=time_ms > 0')

echo "| command | CPU seconds | peak memory, MB |"
echo "| --- | --- | --- |"
measure "train on the week, with a holdout" train "${job[@]}" --run-dir runs/week
measure export export runs/week -o bundle

run retrain "${job[@]}" --publish served --test days/08.csv
mv days/08.csv log
measure "a night: hot-start on a day, test, compare and publish" retrain "${job[@]}" --publish served --hot --test days/09.csv

measure "add a task on one day, with a holdout" train "${job[@]}" --run-dir runs/added --set tasks.follow=follow \
    --set data.train.files=days/09.csv --set 'hot_start={from: runs/retrain/served, mode: all}'

#!/usr/bin/env bash
# Prints the CPU time of `mtps retrain --hot` on a folder of unchanged days and a new one, over that of the same
# night on the new file alone. The model has ten counters.
#
# usage: MTPS=path/to/mtps hot_night.sh [DAYS [ROWS_A_DAY]]
set -euo pipefail
MTPS=$(realpath "$(command -v "${MTPS:-mtps}")")
days=${1:-30} n=${2:-12000}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"

rows() { # DAY ROWS
    awk -v day="$1" -v n="$2" 'BEGIN { srand(day + 1); print "time,user,video,click"
        for (i = 0; i < n; i++) printf "%d,u%d,v%d,%d\n", 1700006400 + 86400 * (day + i / n), 2000 * rand(), 2000 * rand(), rand() < 0.3 }'
}
night() { # prints the CPU seconds
    local TIMEFORMAT='%U %S'
    { time "$MTPS" retrain m.yaml -q --hot --force --test test.csv --publish served "$@" >/dev/null 2>err; } 2>cpu || { cat err >&2 && exit 1; }
    awk '{ print $1 + $2 }' cpu
}
fastest_of_three() {
    for _ in 1 2 3; do
        rm -rf runs served
        cp -a before/runs before/served .
        night "$@"
    done | sort -g | sed -n 1p
}

cat >m.yaml <<'YAML'
version: 2
cluster: {threads: 1}
tasks: {click: {label: click}}
model: {type: share_bottom, bottom: {layers: [32]}, towers: {layers: []}}
features: [{names: [user, video]}, {names: ["n_*"], kind: dense}]
publish: {with_counters: always}
data:
  train: log
  time: time
  counters:
YAML
for of in user video; do
    for hours in 1 3 9 27 81; do
        echo "    - {name: n_${of}_$hours, of: $of, mean: click, half_life: $hours h, delay: 5 min, prior: 0.3, smooth: 10}"
    done
done >>m.yaml

mkdir log before
rows $((days + 1)) 500 >test.csv
for day in $(seq 0 "$days"); do
    rows "$day" "$n" >"log/$((1000 + day)).csv"
    # Two nights come before the measured one, so that it follows a hot night.
    if ((day == days - 2 || day == days - 1)); then night >/dev/null; fi
done
mv runs served before
folder=$(fastest_of_three)
alone=$(fastest_of_three --set "data.train=log/$((1000 + days)).csv")
awk -v a="$folder" -v b="$alone" -v days="$days" 'BEGIN {
    printf "%d days and a new one: %.2f CPU seconds; the new file alone: %.2f; ratio %.2f\n", days, a, b, a / b }'

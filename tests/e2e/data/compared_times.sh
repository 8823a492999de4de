#!/usr/bin/env bash
# A `where` splits a log at a time, however the log and the expression spell it.
. "${TOP:?}/tests/e2e/lib.sh"
: "${out:?}"

# The log has one row for each hour of 9 and 10 March 2026, UTC.
awk 'BEGIN {
    print "user,plain,east,slashes,unix,american,click"
    for (h = 0; h < 48; h++) {
        day = 9 + int(h / 24); east = h + 8
        printf "u%d,2026-03-%02d %02d:00:00,", h % 5, day, h % 24
        printf "2026-03-%02dT%02d:00:00+08:00,", 9 + int(east / 24), east % 24
        printf "2026/3/%d %d:00,%d,03/%02d/2026 %02d:00,%d\n", day, h % 24, 1773014400 + 3600 * h, day, h % 24, h % 2
    }
}' >log.csv
cat >split.yaml <<'YAML'
version: 2
data: {train: log.csv}
features: [{name: user}]
tasks: {click: {label: click}}
model: {type: lr}
YAML
runs=0
keeps() { # ROWS WHERE [OPTION...]
    expect_exit 0 "$2" "$MTPS" train split.yaml --set "data.train={files: [log.csv], where: '$2'}" \
        --run-dir "runs/$((++runs))" --json "${@:3}"
    same "  keeps $1 rows" "$1" "$(json rows <"$out")"
}
for column in plain east slashes unix; do
    keeps 36 "$column >= \"2026-03-09T12:00:00Z\""
done
keeps 13 'plain <= "2026-03-09T20:00:00+08:00"' --set version=1
keeps 48 'concat(east) <= plain'
keeps 24 'american < "2026-03-10"' --set data.dates=month_first
expect_error 65 'data.dates' "a date that can be read in two ways is refused" \
    "$MTPS" train split.yaml --set "data.train={files: [log.csv], where: 'american < \"2026-03-10\"'}" --run-dir runs/open
finish

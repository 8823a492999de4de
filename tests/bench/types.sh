#!/usr/bin/env bash
# Compares two programs on the 13 model types. For each it prints the instructions of the second
# program's training step and scoring pass, divided by those of the first. Instructions do not
# depend on the machine's load. It needs valgrind, which runs the AVX2 kernels, and programs with
# their symbols. It fails if a ratio is above 1.03.
#
#   tests/bench/types.sh BEFORE AFTER [TYPE...]
set -euo pipefail
[ $# -ge 2 ] || { echo "usage: $0 BEFORE AFTER [TYPE...]" >&2 && exit 2; }
before=$(realpath "$1") after=$(realpath "$2")
shift 2
[ $# -gt 0 ] || set -- lr fm dnn wide_deep deepfm share_bottom omoe mmoe cgc ple two_tower esmm aitm
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

awk 'BEGIN {
    srand(1)
    print "click,like,u0,u1,u2,u3,u4,u5,v0,v1,v2,v3,v4,v5,n0,n1"
    for (i = 0; i < 1024; i++) {
        click = rand() < 0.4
        printf "%d,%d", click, click && rand() < 0.3
        for (j = 0; j < 12; j++) printf ",%d", rand() * 4 ^ (1 + j % 6)
        printf ",%.3f,%.3f\n", rand(), rand()
    }
}' >rows.csv

model_of() {
    local towers='towers: {layers: [32]}' experts='layers: [64, 32]'
    case $1 in
        lr | fm) ;;
        dnn | deepfm) echo 'bottom: {layers: [64, 32]}' ;;
        wide_deep) echo 'bottom: {layers: [64, 32]}, wide: {features: [u0, v0, n0]}' ;;
        share_bottom) echo "bottom: {layers: [64, 32]}, $towers, cross: {layers: 2, rank: 16}" ;;
        omoe | mmoe) echo "experts: {count: 4, $experts}, $towers" ;;
        cgc) echo "experts: {own: 1, shared: 2, $experts}, $towers" ;;
        ple) echo "experts: {own: 1, shared: 2, levels: 2, $experts}, $towers" ;;
        two_tower) echo "user: {features: ['u*', n0], $experts}, item: {features: ['v*', n1], $experts}" ;;
        esmm | aitm) echo 'funnel: [click, like], towers: {layers: [64, 32]}' ;;
        *) echo "$0: there is no type $1" >&2 && return 2 ;;
    esac
}

# Prints the instructions that a command spends in a function.
count() { # FUNCTION COMMAND...
    local function=$1
    shift
    valgrind --tool=callgrind --callgrind-out-file=calls --collect-atstart=no "--toggle-collect=$function" \
        "$@" >log 2>&1 || { cat log >&2 && return 1; }
    awk '$1 == "totals:" && $2 > 0 { print $2; found = 1 } END { exit !found }' calls
}

# Prints the instructions of training, and those of scoring. The rows are prepared at full speed.
measure() { # PROGRAM
    local training scoring
    rm -rf cache first run scores.csv
    "$1" train -c model.yaml --run-dir first >log 2>&1 || { cat log >&2 && return 1; }
    training=$(count model_step "$1" train -c model.yaml --run-dir run) || return
    scoring=$(count infer_forward "$1" predict --ckpt first --set data.eval=rows.csv -o scores.csv) || return
    echo "$training $scoring"
}

status=0
printf '%-14s %8s %8s\n' type training scoring
for type in "$@"; do
    keys=$(model_of "$type")
    cat >model.yaml <<YAML
version: 2
name: types
data: {train: rows.csv, cache: cache}
features:
  - {names: [u0, u1, u2, u3, u4, u5, v0, v1, v2, v3, v4, v5]}
  - {names: [n0, n1], kind: dense}
tasks: {click: {label: click}, like: {label: like}}
model: {type: $type${keys:+, $keys}}
train: {batch_size: 512, lanes: 1, epochs: 1}
cluster: {threads: 1}
YAML
    old=$(measure "$before")
    new=$(measure "$after")
    echo "$type $old $new" |
        awk '{ printf "%-14s %8.3f %8.3f\n", $1, $4 / $2, $5 / $3; exit ($4 > 1.03 * $2 || $5 > 1.03 * $3) }' ||
        status=1
done
exit "$status"

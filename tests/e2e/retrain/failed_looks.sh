#!/usr/bin/env bash
# The n-th call of stat(), access(), opendir() or glob() fails with EIO, in a retraining and in a resume. mtps repeats
# a failed call, so the next calls fail too, or all later ones on that path. Every version and checkpoint must still open,
# none may be lost, and a bad model must not be published.
#
#   failed_looks.sh          a few calls
#   failed_looks.sh stored   each path in the runs and the versions, and each series of calls on one of them
#   failed_looks.sh all      every call
#   failed_looks.sh all N    every N-th of those faults; MTPS_FIRST_SEED chooses which
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
. "$TOP/tests/e2e/retrain/night_lib.sh"
extent=${1-few} stride=${2-1}

night() { "$MTPS" retrain -q job.yaml --test test.csv --publish state/pub --runs state/runs --hot --keep 1 "$@"; }
bad_night() { night --set data.train.files=inverted.csv --set train.epochs=4; }
resume() {
    "$MTPS" train -q job.yaml --run-dir state/run --set data.cache=state/cache --set data.valid.files=test.csv \
        --set 'train.early_stop={task: click, patience: 9}' --set 'train.eval_every=5 steps' \
        --set 'checkpoint={every: 3 steps, keep: 2, increments: 2, increments_share: 10}' "$@"
}
restore() { rm -rf state && cp -a saved state; }
models() { find state -type d \( -path 'state/pub/[0-9]' -o -name 'step-*' \) | sort; }

# Prints the models that do not open. A set of files that has passed is not opened again.
unusable() {
    local model passed
    passed=passed/$(find state -type f \( -path 'state/pub/*.mtps' -o -path '*/step-*' \) -printf '%p\n' | sort | checksum)
    [ ! -e "$passed" ] || return 0
    for model in $(models); do
        case $model in
        state/pub/*) "$MTPS" predict -q "$model" -i probe.csv -o - ;;
        *) "$MTPS" ckpt verify "$model" ;;
        esac >/dev/null 2>&1 || { echo "$model does not open" && return; }
    done
    touch "$passed"
}

# Prints what is wrong after a fault. $needed has the models that an undisturbed command keeps.
damage() {
    local model
    [[ $code =~ ^($usual_code|66|73|74)$ ]] || echo "exit code $code"
    for model in $needed; do [ -d "$model" ] || echo "$model is deleted"; done
    unusable
    case $command:$code in
    bad_night:*) [ ! -e state/pub/3 ] || echo "the bad model is published" ;;
    night:0) [ -e state/pub/3 ] || echo "nothing is published" ;;
    resume:0) [ "$(digest state/run)" = "$whole" ] || echo "the run has another model" ;;
    esac
}

try() { # PATH ACTION N
    restore
    run with_faults "look $1 $2 -1 $3;" "$command"
    local found path
    found=$(damage) path=$(sed -n 's/^FAULTS: //p' "$err")
    [ -z "$path" ] || n_met=$((n_met + 1))
    verdict "${#found}" "$command, $2 at call $3 ($path): exit code $code, and no damage" "$found"
}

# Turns the calls of an undisturbed command into lines "ACTION N".
draws() {
    awk -v extent="$extent" '$1 == "FAULTS:" {
        n++; is_stored = $2 ~ /^state/ && $2 !~ /cache/
        if (extent == "all" || (extent == "stored" && is_stored && $2 != last)) print "burst", n
        if (!seen[$2]++ && (extent == "all" || (extent == "stored" && is_stored))) print "lost", n
        if (is_stored) stored[++k] = n
        last = $2
    } END { print "once", stored[int(k * .3)]; print "burst", stored[int(k * .6)]; print "lost", stored[int(k * .9)] }'
}

sweep() { # COMMAND CODE PATH...: the first call for each path is always tried
    local n action path
    command=$1 usual_code=$2 n_met=0
    restore
    models >before
    expect_exit "$usual_code" "$command without a fault" with_faults 'look * print -1 0;' "$command"
    draws <"$err" | awk -v stride="$stride" -v seed="${MTPS_FIRST_SEED:-0}" '(NR + seed) % stride == 0' >drawn
    needed=$(models | comm -12 - before)
    check "  keeps some earlier models" test -n "$needed"
    [ "$command" != resume ] || whole=$(digest state/run)
    for path in "${@:3}"; do try "$path" lost 1; done
    same_count "  each of these paths has failed" "$n_met" $(($# - 2))
    while read -r action n; do try '*' "$action" "$n"; done <drawn
}

mkdir log passed
model >job.yaml
day 1 600 >log/1.csv && day 2 600 >test.csv && day 9 20 >probe.csv && day 3 600 -1 >inverted.csv
expect_exit 0 "the first night" night
mv test.csv log/2.csv && day 3 300 >test.csv
expect_exit 0 "the second night" night
mv test.csv log/3.csv && day 4 300 >test.csv
mv state saved
sweep night 0 pub/1/model.mtps run-2/checkpoints/step
sweep bad_night 1 state/pub pub/2/model.mtps

rm -rf state saved
expect_exit 75 "a run stops" resume --until 19
mv state saved
sweep resume 0 run/checkpoints MANIFEST.json
finish

#!/usr/bin/env bash
# Usage: retrain.sh -c FILE --test FILE --publish DIR [OPTION...]
# Trains a model, and publishes it unless it is worse than the served one (docs/serve/every-day.md).
#
#   -c FILE        the configuration; its data.eval and data.holdout are not used
#   --test FILE    the newest rows, which data.train lacks: a file, a folder or a pattern
#   --publish DIR  the folder or address that `mtps serve` reads
#   --runs DIR     the folder for the runs, which are numbered (default: runs/retrain)
#   --keep N       so many runs are kept, and also the served one (default: 3)
#   --hot          start from the served run; data.train then names only the new files
#   --count-test   the counters of the published version also get the test rows
#   --force        publish without comparing
#   --set K=V      override a key; may be repeated
#   --launch CMD   prefix of the training command, such as "mtps launch --local 4"
#
# The exit code is 0 if the model is published, 1 if it is worse, and otherwise one of mtps.
# $MTPS names the program if it is not in the PATH.
set -euo pipefail

fail() { # CODE WHAT HINT
    printf 'error: retrain: %s\nhint: %s\n' "$2" "$3" >&2
    exit "$1"
}
usage() { fail 64 "$1" "see $0 --help"; }

mtps=${MTPS:-mtps} config='' test='' publish='' runs=runs/retrain keep=3 hot='' force='' count_test=''
sets=() launch=() start=()
while [ $# -gt 0 ]; do
    option=$1
    shift
    case $option in
    -h | --help) exec sed -n '2,/^set/s/^# \?//p' "$0" ;;
    --hot) hot=yes && continue ;;
    --count-test) count_test=yes && continue ;;
    --force) force=yes && continue ;;
    -c | --config) config=${1-} ;;
    --test) test=${1-} ;;
    --publish) publish=${1-} ;;
    --runs) runs=${1-} ;;
    --keep) keep=${1-} ;;
    --set) sets+=(--set "${1-}") ;;
    --launch) read -ra launch <<<"${1-}" ;;
    *) usage "$option: unknown option" ;;
    esac
    [ -n "${1-}" ] || usage "$option needs a value"
    shift
done
[[ $config && $test && $publish ]] || usage "-c, --test and --publish are all needed"
[[ $keep =~ ^[1-9][0-9]*$ ]] || usage "--keep $keep: expected a whole number above 0"
command -v "$mtps" >/dev/null || fail 66 "$mtps: no such program" "set MTPS to the path of mtps"

# Tools such as mkdir fail with 1, which here means that the model is worse.
trap 'code=$?; exit $((code == 1 ? 74 : code))' ERR
mkdir -p "$runs"
[[ $publish == *://* ]] || mkdir -p "$publish"
exec {lock}>>"$runs/lock"
flock -n "$lock" || fail 77 "$runs: another retrain.sh is running here" "wait for it to finish"

job=(-q -c "$config" "${sets[@]}" --set data.eval=null --set data.holdout=null)
settings=$("$mtps" config show "${job[@]}" | cksum)" $publish"
served=$(readlink "$runs/served" || true)
[[ ! $hot || ! $served ]] || start=(--set "hot_start.from=$runs/$served" --set hot_start.mode=all)

run_numbers() { find "$runs/" -mindepth 1 -maxdepth 1 -printf '%f\n' | sed -n 's/^run-\([1-9][0-9]*\)$/\1/p' | sort -n; }
has_versions() { [[ $publish == *://* || $(find "$publish/" -name model.mtps) ]]; }
train() {
    "${launch[@]}" "$mtps" train "${job[@]}" "${start[@]}" --run-dir "$run" --set "data.cache=$run/cache" \
        --set follow.publish=null "$@" >/dev/null </dev/null
}

# The last run resumes if its files and settings still hold. Otherwise mtps refuses it with 78.
number=$(run_numbers | tail -n 1)
run=$runs/run-${number:=0} code=78
if [ "$(cat "$run/settings" 2>/dev/null)" = "$settings" ]; then
    train 2>"$runs/messages" && code=0 || code=$?
    if [[ $code == 0 && $served == "run-$number" && ! $force ]] && has_versions; then
        echo "Nothing is new since $run was published."
        exit 0
    fi
    [ $code = 78 ] || cat "$runs/messages" >&2
fi
if [ $code = 78 ]; then
    rm -rf "${run:?}/cache" "$run/candidate"
    run=$runs/run-$((++number))
    mkdir "$run"
    echo "$settings" >"$run/settings"
    for old in $(run_numbers | head -n "-$keep"); do
        [ "run-$old" = "$served" ] || rm -rf "${runs:?}/run-$old"
    done
    train && code=0 || code=$?
fi
[ $code = 0 ] || exit $((code == 1 ? 70 : code))

"$mtps" eval -q "$run" "$test" --set data.eval_counters=continued --json >"$run/test.json"
if [ ! "$force" ]; then
    if grep -q '"learnt":{"eval"' "$run/test.json"; then
        fail 65 "$test: the new model has learnt some of these rows" "keep them out of data.train until the next day"
    fi
    # A version is compared, and not the run, since the keys under `publish` change its scores.
    rm -rf "${run:?}/candidate"
    train --publish "$run/candidate"
    "$mtps" eval "${job[@]}" --bundle "$run/candidate" --data "$test" --against "$publish" |
        tee "$run/comparison.txt" || code=$?
    [ $code != 1 ] || fail 1 "$run is worse than the served model, which stays" "check the newest files, or use --force"
    [ $code = 0 ] || exit $code
fi
[ ! "$count_test" ] || job+=(--set "data.eval={files: ['${test//\'/\'\'}']}" --set data.eval_counters=continued)
train --publish "$publish"
ln -sfn "run-$number" "$runs/served"
rm -rf "${run:?}/candidate"
echo "$run is published in $publish."

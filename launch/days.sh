# The retrain.sh and daily.sh of release 0.7.0 source this file, so it stays as it was for copies of them.
# The present scripts do not need it.
# shellcheck shell=bash disable=SC2034 # those scripts read the options
set -euo pipefail
export LC_ALL=C

program=$(basename "$0" .sh)
mtps=${MTPS:-mtps} config=''
sets=() launch=() job=()

fail() { # CODE WHAT HINT
    printf 'error: %s: %s\nhint: %s\n' "$program" "$2" "$3" >&2
    exit "$1"
}
usage() { fail 64 "$1" "see $0 --help"; }
warn() { echo "warning: $program: $1" >&2; }

# read_options WORD...: any other word goes to the script's own_option WORD NEXT, which calls
# take_value if it uses NEXT.
read_options() {
    local option value n_taken
    while (($#)); do
        option=$1 value=${2-} n_taken=1
        case $option in
        -h | --help) exec sed -n '2,/^[^#]/s/^# \?//p' "$0" ;;
        -c | --config) take_value && config=$value ;;
        --runs) take_value && runs=$value ;;
        --keep) take_value && keep=$value ;;
        --set) take_value && sets+=(--set "$value") ;;
        --launch) take_value && read -ra launch <<<"$value" ;;
        *) own_option "$option" "$value" ;;
        esac
        (($# >= n_taken)) || usage "$option needs a value"
        shift $n_taken
    done
    [ -n "$config" ] || usage "no configuration is given"
    [ -n "$runs" ] || usage "--runs needs a value"
    command -v "$mtps" >/dev/null || fail 66 "$mtps: no such program" "set MTPS to the path of mtps"
}
take_value() { n_taken=2; }

check_keep() { # LEAST
    [[ $keep =~ ^[0-9]+$ ]] && ((10#$keep >= $1)) || usage "--keep $keep: expected a whole number of at least $1"
}

# lock_runs NAME SECONDS: two commands at a time would both continue from the same model. On a file
# system without locks they meet in one run directory, which mtps guards itself.
lock_runs() {
    mkdir -p "$runs"
    exec {lock}>>"$runs/$1"
    flock -E 77 -w "$2" "$lock" 2>/dev/null || [ $? != 77 ] ||
        fail 77 "$runs: another $program.sh is running here" "wait for it to finish"
}

quoted() { echo "'${1//\'/\'\'}'"; } # for YAML

# plan_day FROM OPTION...: `job` gets the options of a day that starts from this model, or from none.
plan_day() {
    began=$SECONDS
    cache=(--set "data.cache=$(quoted "$runs/cache")")
    job=(-q -c "$config" "${sets[@]}" "${cache[@]}" "${@:2}")
    if [ -n "$1" ]; then
        job+=(--set "hot_start.from=$(quoted "$1")" --set hot_start.mode=all)
    elif ! settings >/dev/null 2>&1; then
        # The keys of hot_start are for the later days, and are refused without hot_start.from.
        job+=(--set hot_start=null)
    fi
}

# The training gives the warnings once, so only an error is shown here.
# shellcheck disable=SC2120 # retrain.sh passes options
settings() { "$mtps" config show "${job[@]}" "$@" 2>/dev/null || "$mtps" config show "${job[@]}" "$@"; }

# SECTION: that section of the day's configuration, without its first line.
section() { settings | sed -n "/^$1:/,/^[a-z]/{/^ /p}"; }

# KEY: the value of that key under `data`.
data_value() { section data | sed -n "/^  $1:/,/^  [a-z]/{s/^  $1: //p;/^   /p}"; }

train_day() { # RUN OPTION...
    "${launch[@]}" "$mtps" train "${job[@]}" --run-dir "$@" </dev/null
}

# test_model RUN ROWS...: prints its metrics as JSON. Its counters go on into the new rows.
test_model() {
    "$mtps" eval -q --json "${cache[@]}" --set data.eval_counters=continued --ckpt "$@" </dev/null
}

number() { # KEY FILE: the first whole number with this key
    grep -oE "\"$1\": ?[0-9]+" "$2" | sed -n '1s/.*[: ]//p'
}

# Only what this day has read can serve the next one.
trim_cache() {
    [ ! -d "$runs/cache" ] ||
        "$mtps" data cache clean -q --dir "$runs/cache" --older-than "$((SECONDS - began + 1))s" >/dev/null
}

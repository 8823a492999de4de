# The stages of .ci/run and tests/thorough.sh. A stage NAME is the function stage_NAME. Sourced.
# shellcheck shell=bash
# shellcheck source=tests/lib/cpu_time.sh
. tests/lib/cpu_time.sh

# choose_stages "ALL NAMES" [NAME...]: sets the array `stages` to the named stages, or to all.
choose_stages() {
    local name
    for name in "${@:2}"; do
        if [[ $name == *' '* || " $1 " != *" $name "* ]]; then
            printf "error: %s: there is no stage '%s'\nhint: the stages are %s\n" "$0" "$name" "${1// /, }" >&2
            exit 64
        fi
    done
    stages=("${@:2}")
    (($# > 1)) || read -r -a stages <<<"$1"
}

is_chosen() { [[ " ${stages[*]} " == *" $1 "* ]]; } # NAME

# run_stage NAME: runs a stage up to its first failed command, prints its times, and sets `stage_code` to its exit code.
# Do not call it in a condition, where bash would ignore failed commands.
# shellcheck disable=SC2034 # the caller reads stage_code
run_stage() {
    local name=$1 began=$SECONDS
    echo "== stage $name"
    set +e
    (
        trap 'report_stage "$name" $? "$began"' EXIT
        set -e
        "stage_$name"
    )
    stage_code=$?
    set -e
}

report_stage() { # NAME CODE BEGAN
    local outcome=passed
    (($2 == 0)) || outcome=failed
    wait # for what a failed stage has left running
    read_cpu_time
    echo "== stage $1 $outcome: $((cpu_ticks / 100)) s of CPU time, from second $3 to second $SECONDS"
}

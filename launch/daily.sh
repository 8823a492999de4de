#!/usr/bin/env bash
# Trains day after day. Each day hot-starts (mode all) from the previous day's model, which is
# first evaluated on the new day. The configuration selects the day's rows with ${day}:
#
#   vars: {day: 20220425}
#   data: {train: {files: [log.csv], where: "date == ${day}"}}
#
#   launch/daily.sh -c daily.yaml 20220425 20220426 ...            the days, in order
#
#   --runs DIR     run directories DIR/day-DAY, and DIR/daily.tsv (default: runs/daily)
#   --from PATH    checkpoint that the very first day starts from (default: none)
#   --keep N       number of days whose run directories are kept, at least 2 (default: 7)
#   --set K=V      override a key for training and evaluation; may be repeated
#   --launch CMD   prefix of the training command, for example "mpirun -n 4 --hostfile hosts"
#
# daily.tsv has one line per day: the embedding rows, the ids waiting for admission
# (tables.*.admit) and the steps after training, and each task's AUC on that day before training.
# Running the command again resumes an interrupted day and skips finished days. Every other day
# continues from the last day in the table, also a day that arrives late. Such a day, whose name sorts
# before a finished one, may lack the columns of labels and features that were added since.
#
# The script fills in data.cache (DIR/cache) and hot_start.mode (all), unless you have set them.
# A mode beside hot_start.from or pretrain is for the first day alone.
set -euo pipefail
export LC_ALL=C

fail() { # CODE WHAT HINT
    printf 'error: daily: %s\nhint: %s\n' "$2" "$3" >&2
    exit "$1"
}
usage() { fail 64 "$1" "see $0 --help"; }
warn() { echo "warning: daily: $1" >&2; }

mtps=${MTPS:-mtps} config='' runs=runs/daily keep=7 from=''
sets=() launch=() days=()
while (($#)); do
    option=$1
    shift
    case $option in
    -h | --help) exec sed -n '2,/^[^#]/s/^# \?//p' "$0" ;;
    -c | --config) config=${1-} ;;
    --runs) runs=${1-} ;;
    --from) from=${1-} ;;
    --keep) keep=${1-} ;;
    --set) sets+=(--set "${1-}") ;;
    --launch) read -ra launch <<<"${1-}" ;;
    -*) usage "$option: unknown option" ;;
    *) days+=("$option") && continue ;;
    esac
    (($#)) || usage "$option needs a value"
    shift
done
[ -n "$config" ] || usage "no configuration is given"
[ -n "$runs" ] || usage "--runs needs a value"
command -v "$mtps" >/dev/null || fail 66 "$mtps: no such program" "set MTPS to the path of mtps"
[ ${#days[@]} -gt 0 ] || fail 64 "no days are given" "list the days in order: launch/daily.sh -c $config 20220425 20220426"
[[ $keep =~ ^[0-9]+$ ]] && ((10#$keep >= 2)) || usage "--keep $keep: expected a whole number of at least 2"
for day in "${days[@]}"; do
    [[ $day =~ ^[A-Za-z0-9._-]+$ ]] || fail 64 "'$day' is not a valid name for a day" "use only letters, digits, '.', '_' and '-'"
done
table=$runs/daily.tsv

# Two commands at a time would both continue from the same model. On a file system without locks
# they meet in one run directory, which mtps guards itself.
mkdir -p "$runs"
exec {lock}>>"$runs/daily.lock"
flock -E 77 -w 3 "$lock" 2>/dev/null || [ $? != 77 ] ||
    fail 77 "$runs: another daily.sh is running here" "wait for it to finish"

quoted() { echo "'${1//\'/\'\'}'"; } # for YAML

number() { # KEY FILE: the first whole number with this key in a file of JSON
    grep -oE "\"$1\": ?[0-9]+" "$2" | sed -n '1s/.*[: ]//p'
}

# KEY OPTION...: its value on this day, as JSON. The training gives the warnings, so only an error is shown.
setting() { "$mtps" config get "${job[@]}" "$@" 2>/dev/null || "$mtps" config get "${job[@]}" "$@"; }

is_written() { # KEY
    local value
    value=$("$mtps" config get "${job[@]}" --written "$1" 2>/dev/null) && [ "$value" != null ]
}

# DAY BEFORE: `job` gets the options of a day that starts from this model, or from none.
plan_day() {
    local has_own_start=''
    job=(-q -c "$config" "${sets[@]}" --set "vars.day=$1")
    if [ -n "$2" ]; then
        if is_written hot_start.from || is_written pretrain; then has_own_start=yes; fi
        job+=(--set "hot_start.from=$(quoted "$2")")
        if [ -n "$has_own_start" ] || ! is_written hot_start.mode; then job+=(--set hot_start.mode=all); fi
    elif ! setting --written >/dev/null 2>&1 && setting --written --set hot_start.from=any >/dev/null 2>&1; then
        # The keys of hot_start are for the later days, and are refused without hot_start.from.
        job+=(--set hot_start=null)
    fi
    is_written data.cache || job+=(--set "data.cache=$(quoted "$runs/cache")")
    # Only a late day may lack columns. On the newest day that would hide a fault.
    if is_late "$1"; then job+=(--set "data.optional_columns=$("$mtps" config absent "${job[@]}")"); fi
}

# FILE: "TASK<tab>AUC" of every task in the JSON of eval.
auc_of() {
    sed -E 's/.*"eval": ?\{//' "$1" | grep -oE '"[^"{}]+": ?\{"auc": ?[0-9.eE+-]+' |
        sed -E 's/^"([^"]+)": ?\{"auc": ?/\1\t/'
}

# DAY FILE: empties this JSON of eval if the model has learnt some of the day's rows.
drop_learnt() {
    local learnt
    learnt=$(number learnt "$2") || return 0
    if [ "$learnt" = 0 ]; then
        warn "the AUC of day $1 may be too high, because the previous model was trained on a version of its files"
        return
    fi
    warn "day $1 has no AUC, because the previous model has learnt $learnt of its rows"
    echo '{}' >"$2"
}

# DAY BEFORE: AUC of the day before's model on this day's rows, kept so that it is measured once.
# It is measured with its own configuration, and with the day's side tables if they fit that.
evaluate() {
    local out=$runs/day-$1.before.json eval
    [ -s "$out" ] && return
    eval=("$mtps" eval -q --json --ckpt "$2" --set data.eval=null --set "data.eval=$(setting data.train)")
    eval+=(--set "data.cache=$(setting data.cache)" --set "data.optional_columns=$(setting data.optional_columns)")
    eval+=(--set "data.eval_counters=$(setting data.eval_counters)")
    if ! "${eval[@]}" --set "data.joins=$(setting data.joins)" >"$out.tmp" 2>/dev/null </dev/null &&
        ! "${eval[@]}" >"$out.tmp" 2>"$out.err" </dev/null; then
        warn "day $1 has no AUC, because the previous model cannot read its data:"
        sed 's/^/  /' "$out.err" >&2
        echo '{}' >"$out.tmp"
    fi
    rm -f "$out.err"
    drop_learnt "$1" "$out.tmp"
    mv "$out.tmp" "$out"
}

# DAY: an interrupted day starts over if other days have been trained since it began.
drop_stale() {
    local origin=$runs/day-$1.from
    if [ -e "$origin" ] && [ "$(cat "$origin")" != "$(last_day)" ]; then
        rm -rf "$runs/day-$1" "$runs/day-$1.before.json"
    fi
    last_day >"$origin.tmp"
    mv "$origin.tmp" "$origin"
}

is_late() { # DAY
    [ -s "$table" ] && [ "$({ echo "$1" && tail -n +2 "$table" | cut -f 1; } | sort -V | tail -n 1)" != "$1" ]
}

# DAY: train, or go on with it.
train() {
    local run=$runs/day-$1
    [ -s "$run/daily.json" ] && return
    "${launch[@]}" "$mtps" train "${job[@]}" --run-dir "$run" --json >"$runs/day-$1.tmp" </dev/null
    "$mtps" ckpt digest "$run" --json >>"$runs/day-$1.tmp"
    mv "$runs/day-$1.tmp" "$run/daily.json"
}

# NAME DAY: what stands in this column.
column() {
    local run=$runs/day-$2 before=$runs/day-$2.before.json
    case $1 in
    day) echo "$2" ;;
    steps) number steps "$run/daily.json" ;;
    rows | waiting) number "$1" <(tail -n 1 "$run/daily.json") ;;
    auc.*) [ ! -s "$before" ] || auc_of "$before" | awk -F '\t' -v task="${1#auc.}" '$1 == task { printf "%.5f\n", $2 }' ;;
    esac
}

# Gives the table a column for each of the day's tasks.
add_columns() {
    local task
    [ -s "$table" ] || printf 'day\trows\twaiting\tsteps\n' >"$table"
    setting tasks --names | while read -r task; do
        awk -F '\t' -v name="auc.$task" 'NR == 1 { for (i = 1; i <= NF; i++) known += $i == name }
            { print $0 (known ? "" : "\t" (NR == 1 ? name : "-")) }' "$table" >"$table.tmp"
        mv "$table.tmp" "$table"
    done
}

# DAY: appends its line.
add_line() {
    local name value line=
    add_columns
    while read -r name; do
        value=$(column "$name" "$1") || value=
        line+=${line:+$'\t'}${value:--}
    done < <(head -n 1 "$table" | tr '\t' '\n')
    echo "$line" >>"$table"
    tail -n 1 "$table"
}

# Prints nothing before the first day is done.
last_day() {
    [ ! -s "$table" ] || tail -n +2 "$table" | tail -n 1 | cut -f 1
}

# Is the day done?
is_done() {
    [ -s "$table" ] && awk -F '\t' -v day="$1" 'NR > 1 && $1 "" == day "" { n++ } END { exit !n }' "$table"
}

# Folders of days before the last $keep of the table go.
clean_up() {
    local day
    tail -n +2 "$table" | cut -f 1 | head -n "-$keep" | while read -r day; do rm -rf "$runs/day-$day"; done
}

# Only what this day has read can serve the next one. A cache elsewhere may serve other jobs, so it is left alone.
trim_cache() {
    [ ! -d "$runs/cache" ] ||
        "$mtps" data cache clean -q --dir "$runs/cache" --older-than "$((SECONDS - began + 1))s" >/dev/null
}

for day in "${days[@]}"; do
    if is_done "$day"; then continue; fi
    previous=$from
    if [ -n "$(last_day)" ]; then
        previous=$runs/day-$(last_day)
        [ -d "$previous" ] || fail 66 "$previous: the run directory of the last day in $table is missing" "restore it, because it has the weights and the erasures; if it is lost, see docs/serve/erasing.md"
    fi
    drop_stale "$day"
    began=$SECONDS
    plan_day "$day" "$previous"
    [ -z "$previous" ] || [ -s "$runs/day-$day/daily.json" ] || evaluate "$day" "$previous"
    train "$day"
    add_line "$day"
    rm -f "$runs/day-$day.before.json" "$runs/day-$day.from"
    clean_up
    trim_cache
done
[ ! -s "$table" ] || clean_up

# Data and checks of the tests of --follow; sourced after lib.sh.
# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # variables are shared with the scripts and with lib.sh

# shellcheck source=tests/e2e/prepared/one_pass_lib.sh
. "$TOP/tests/e2e/prepared/one_pass_lib.sh"

mkdir logs
cat >job.yaml <<'YAML'
seed: 7
data: {train: {files: logs}}
features:
  - {name: row, key: uint64}
  - {names: [user, item]}
  - {name: tags, split: " "}
  - {name: price, kind: dense, default: mean, transform: [log1p, standardize]}
tables: {default: {dim: 2}}
tasks: {click: {label: click}}
model: {type: mmoe, experts: {count: 2, layers: [8]}, towers: {layers: [4]}}
train: {batch_size: 128, lanes: 4, optimizer: {adam: {lr: 0.01}}}
cluster: {threads: 1}
guard: {passes: "off", models: "off"}
follow: {complete: rename, poll: 50 ms}
YAML
follow=("$MTPS" train -c job.yaml --follow)
catch_up=("${follow[@]}" --set follow.stop_when_idle=0)

# deliver NAME FIRST LAST [PAD]: these rows appear as logs/NAME, by a rename.
deliver() {
    mkdir -p "$(dirname "logs/$1")"
    log_rows "${@:2}" >delivery.tmp
    mv delivery.tmp "logs/$1"
}

# records RUN KIND: these lines of the journal.
records() {
    cat "$1"/journal/*.jsonl 2>/dev/null | grep -E "^\{\"n\":[0-9]+,\"kind\":\"$2\"" || true
}

# passes RUN: the files of each pass, as NAME+NAME, separated by spaces.
passes() {
    records "$1" pass | while read -r line; do
        grep -oE '"path":"logs/[^"]*"' <<<"$line" | cut -d/ -f2- | tr -d '"' | paste -sd+
    done | paste -sd' '
}

has_pass() { # RUN N
    records "$1" pass | contains "\"pass\":$2,"
}

is_idle() { # RUN
    [ "$(json state <"$1/status.json")" = idle ]
}

top_shows() { # RUN REGEX: in the output of mtps top, joined into one line
    "$MTPS" top "$1" --once | paste -sd' ' | grep -E -e "$2" >/dev/null
}

# trained_once SENTENCE RUN FIRST LAST [FIRST LAST]...: the run has trained once on each of these
# rows, and on no other.
trained_once() {
    local sentence=$1 run=$2
    shift 2
    same_bytes "$sentence" <(trained_rows "$run") <(xargs -n 2 seq <<<"$*" | sort -n)
}

# stop SIGNAL: sends it to $job, and gives the exit code in $code.
stop() {
    code=0
    kill "-$1" "$job"
    wait "$job" 2>/dev/null || code=$?
}

# request RUN JSON: leaves a request for the job, whose answer will be RUN/requests/r.answer.
request() {
    mkdir -p "$1/requests"
    rm -f "$1/requests/r.answer"
    echo "$2" >"$1/requests/r.tmp"
    mv "$1/requests/r.tmp" "$1/requests/r.json"
}

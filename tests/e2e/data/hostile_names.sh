#!/usr/bin/env bash
# Control characters in names, values, paths and configurations are escaped by every command,
# and rows that are written for another program keep them.
. "${TOP:?}/tests/e2e/lib.sh"

odd=$'\e[31m\a\xc2\x9b'
file=rows$odd.csv
{
    echo "id$odd,kind,click"
    for i in $(seq 60); do echo "v$odd$((i % 4)),k$odd,$((i % 4 == 0))"; done
    echo "too$odd,short"
} >"$file"
cat >odd.yaml <<'YAML'
version: 2
data: {train: "rows*.csv", eval: "rows*.csv", bad_rows: {max: 5}}
features: [{names: ["id*", kind]}]
tasks: {click: {label: click}}
model: {type: lr}
train: {batch_size: 16}
cluster: {threads: 1}
YAML

clean() { # CODE ARGUMENT...: the command mentions an odd name, in escaped form only
    local want=$1
    shift
    run "$MTPS" "$@"
    if [ "$code" != "$want" ] || grep -qa $'[\e\a]\|\xc2\x9b' "$out" "$err" || ! grep -qaiE 'x1b|u001b' "$out" "$err"; then
        verdict 1 "mtps $1 escapes control characters"
    else
        verdict 0 "mtps $1 escapes control characters"
    fi
}
clean 0 data head odd.yaml
clean 0 data stats odd.yaml
clean 0 train odd.yaml --run-dir run
clean 0 ckpt show run
clean 0 importance run
clean 0 config show odd.yaml --set "data.cache=\"c\\e[31m\""
clean 66 eval "missing$odd"
clean 64 "command$odd"
check "the log file shows the bad row" grep -rqa 'too.x1b' run/logs
check "and has no escape either" test -z "$(grep -rla $'\e' run/logs)"

run "$MTPS" data stats odd.yaml --json
if have python3; then check "JSON stays valid" python3 -m json.tool "$out"; fi
run "$MTPS" predict run -i "$file" --keep kind -o -
check "a kept column is unchanged in a pipe" grep -qaF "k$odd" "$out"
finish

#!/usr/bin/env bash
# Progress in a terminal is one line that stays in place and begins with the time left; pipes and the
# log file have every line, and end with it.
. "${TOP:?}/tests/e2e/lib.sh"
command -v script >/dev/null || skip "script is not installed (bsdutils)"
small_data
options="-c small.yaml --set train.epochs=20 --set 'log.every=8 steps'"
lines() { # FILE: its progress lines without what depends on the clock
    grep -oE 'step [0-9]+/[0-9]+  epoch [0-9.]+ .*  loss\.finish [0-9.]+' "$1" | sed -E 's/[0-9.]+k rows.s//'
}

MTPS_VERBOSE=1 TERM=xterm run script -qec "stty cols 60; '$MTPS' train $options --run-dir runs/terminal" screen.txt
same "a run in a terminal ends well" 0 "$code"
moved=$(grep -cF $'\e[1A\e[2K' screen.txt || true)
check "lines of progress take the place of the last one" test "$moved" -ge 70
check "and say how long it takes" grep -qE $'\e\\[2K[0-9]+ (s|min) left.*  step [0-9]+/640' screen.txt
check "none is wider than the terminal" bash -c "! grep -F 'step ' screen.txt | sed 's/\x1b\[[0-9]*[A-Z]//g' | tr -d '\r' | grep -vE ' I w00 ' | grep -qE '^.{60}'"
check "with details, other lines are those of the log" grep -qE '^[0-9:.]{12} I w00 eval +click' screen.txt

eval "run '$MTPS' train $options --run-dir runs/pipe"
same "a pipe has every line" 80 "$(lines "$err" | wc -l)"
check "with the time left behind it" grep -qE 'step [0-9]+/640  epoch .*  [0-9]+ (s|min) left(, |$)' "$err"
check "and without moves" bash -c "! grep -q $'\x1b' '$err'"
same "the log files are equal" "$(lines runs/pipe/logs/rank-000.worker.log | checksum)" "$(lines runs/terminal/logs/rank-000.worker.log | checksum)"
same "and have what the pipe has" "$(lines "$err" | checksum)" "$(lines runs/pipe/logs/rank-000.worker.log | checksum)"
same "status.json has the steps of the run" 640 "$(json total_steps <runs/pipe/status.json)"

valid="$options --set 'data.valid={fraction: 0.2}' --set 'train.eval_every=20 steps' --set data.eval=null"
valid+=" --set 'checkpoint.every=200 steps'"
MTPS_VERBOSE=0 TERM=xterm run script -qec "stty cols 120; '$MTPS' train $valid --run-dir runs/valid" screen.txt
check "evaluations during training show in the line of progress" \
    grep -qE $'\e\\[2K.* left  valid auc click 0[.][0-9]{4} like 0[.][0-9]{4} .*  step [0-9]+/' screen.txt
check "with their own step, also between two reports" grep -qE 'valid auc .*  step 20/' screen.txt
TERM=xterm run script -qec "stty cols 120; '$MTPS' train $valid --run-dir runs/details" details.txt
same "lines of checkpoints leave no outdated progress behind" 0 \
    "$(awk 'left && !/\033\[1A/ { n++ } { left = / left.* step / } END { print n + 0 }' screen.txt details.txt)"
check "evaluations are not in lines of their own" bash -c "! grep -qE ' I w00 valid |  auc 0|step [0-9]+  valid' screen.txt"
check "which the log file has" grep -qE ' I w00 valid +click +auc 0' runs/valid/logs/rank-000.worker.log
finish

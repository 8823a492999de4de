#!/usr/bin/env bash
# Each of the manual's commands works on a draft, or prints a command that works as typed.
# Without an argument, the commands that need held-out rows run on one tuned draft.
# With `all`, every command runs on quick and tuned drafts of three logs, or of the kinds that follow it.
. "${TOP:?}/tests/e2e/lib.sh"
PATH=$(dirname "$MTPS"):$PATH

# log KIND FIRST END: rows with times, without them, or with times and lists.
log() {
    awk -v kind="$1" -v first="$2" -v end="$3" 'BEGIN { srand(first + 1)
        print (kind == "lists" ? "request_id," : "") (kind == "plain" ? "" : "time,") "user_id,item_id,tab,click,like"
        for (i = first; i < end; i++) {
            request = kind == "lists" ? int(i / 5) : i
            if (kind != "lists" || i % 5 == 0) { user = int(50 * rand()); tab = int(3 * rand()) }
            item = int(60 * rand())
            if (kind == "lists") printf "r%d,", request
            if (kind != "plain") printf "%d,", 1700000000 + 600 * request
            printf "u%d,i%d,t%d,%d,%d\n", user, item, tab, rand() < 0.05 + (user % 3 + item % 4) / 6, rand() < 0.1 + item % 3 / 3
        } }'
}

# step ARGUMENT...: mtps succeeds, or else the command or the option of its hint does.
step() {
    local command option
    run mtps "$@"
    command=$(sed -n 's/^hint: .*, run: //p' "$err")
    option=$(sed -n 's/^hint: add --set \([^ ]*\).*/\1/p' "$err")
    if [ -n "$command" ]; then
        run sh -c "$command"
    elif [ -n "$option" ]; then
        run mtps "$@" --set "$option"
    fi
    verdict "$code" "${PWD##*/}: $*${command:+, by its hint}${option:+, with $option}" "exit $code" "$command"
}

held_out_step() {
    step "$@"
    same "  on rows that the model has not learnt" 0 "$(grep -cE 'not held out|may have learnt' "$err")"
}

begin() { # KIND ROWS [--quick]
    mkdir -p "$work/$1${3:-}/log"
    cd "$work/$1${3:-}"
    log "$1" 0 "$2" >log/old.csv
    log "$1" "$2" $(($2 + 600)) >new.csv
    step init --data log --label click like -o my.yaml "${@:3}"
    step train my.yaml --run-dir "$model"
}
model="runs/Jo's run"

steps_that_hold_out() {
    held_out_step calibrate --ckpt="$model/" --by tab -o calibrated
    held_out_step eval calibrated --by tab
    held_out_step weights "$model" --baseline click --maximize like --trials 20
    held_out_step eval "$model" --on valid -c my.yaml
    held_out_step compare my.yaml --vary model.type=lr,ple --on valid,eval --set train.epochs=1
    step export calibrated -o bundles/calibrated --with-counters
    step predict --bundle bundles/calibrated -o scores.csv
}

steps_that_read() {
    local words
    for words in "config check" "config show" "data head" "data stats" "data prepare" plan; do
        # shellcheck disable=SC2086
        step $words -c my.yaml
    done
    for words in "ckpt ls" "ckpt verify" "ckpt digest" top eval importance; do
        # shellcheck disable=SC2086
        held_out_step $words "$model"
    done
    held_out_step importance calibrated --feature item_id,tab
    held_out_step weights calibrated --maximize like --trials 20
    held_out_step predict "$model" --keep user_id,item_id -o scores.csv
    step report "$model" calibrated -o both.html
    step export "$model" -o bundles/my --with-joins --with-counters --set 'ranking.scores.feed=click + 10 * like'
    step verify-export --ckpt "$model" --bundle bundles/my
    step data cache ls
}

steps_that_train() {
    local short=(my.yaml --set train.epochs=1)
    local hot=("${short[@]}" --set "hot_start.from=$model" --set data.train.files=new.csv --set 'tasks.both=click and like')
    held_out_step compare "${short[@]}" --vary model.type=lr,deepfm,share_bottom,mmoe,cgc,ple --equal-params
    held_out_step compare "${short[@]}" --vary model.experts.count=4,8 --vary 'model.gates.layers=[],[16]' --halving
    held_out_step compare "${hot[@]}" --vary hot_start.mode=cold,sparse,all --on valid
    step hotstart plan "${hot[@]}"
    held_out_step train "${hot[@]}" --set hot_start.mode=all --set data.valid=null --run-dir added
    held_out_step calibrate added -o added-calibrated
    held_out_step train "${short[@]}" --set 'calibration={by: tab}' --run-dir with-calibration
    expect_stop 'stopped at step 5' "a pause" mtps train "${short[@]}" --run-dir paused --until 5
    step eval paused
    step launch --local 3 train "${short[@]}" --servers 1 --run-dir paused
    step train "${short[@]}" --run-dir paused --fresh --seed 2
}

steps_in_production() { # KIND
    local time=', "time": 1703000000'
    [ "$1" != plain ] || time=
    local night=(retrain my.yaml --test new.csv --count-test --publish bundles/nightly)
    step "${night[@]}"
    mv new.csv log/second.csv
    log "$1" 4000 4600 >new.csv
    step "${night[@]}" --hot
    step forget runs/retrain/served --id user_id=u42
    step "${night[@]}"
    in_background mtps serve --bundle my=bundles/nightly --port 0
    until_true grep -q 'http://127' "$out" "$err"
    check "the served model scores" curl --fail -H 'Content-Type: application/json' \
        "$(grep -ohE 'http://127.0.0.1:[0-9]+' "$out" "$err" | sed -n 1p)/v1/models/my:predict" \
        -d '{"instances": [{"user_id": "u1", "item_id": "i2", "tab": "t0"'"$time"'}]}'
    kill "$job"
    step data cache clean
}

if [ "${1:-}" = all ]; then
    need_server
    [ $# -gt 1 ] || set -- all times plain lists
    for kind in "${@:2}"; do
        for quick in "" --quick; do
            begin "$kind" 3000 $quick
            steps_that_hold_out
            steps_that_read
            steps_that_train
            steps_in_production "$kind"
        done
    done
    finish
fi

begin times 1500
same "the draft has a holdout, and no validation rows" holdout "$(sed -nE 's/^  (holdout|valid):.*/\1/p' my.yaml)"
steps_that_hold_out

click_loss() { mtps eval --json "$@" 2>/dev/null | json logloss; }
step calibrate "$model-valid/holdout" --by tab -o by-hand
same "a calibrated run has the metrics of its calibrated first training" "$(click_loss calibrated)" "$(click_loss by-hand)"
same "  and with --uncalibrated those of its source" "$(click_loss calibrated --uncalibrated)" "$(click_loss "$model-valid")"
different "  which differ" "$(click_loss calibrated)" "$(click_loss "$model-valid")"

step calibrate "$model" new.csv -o on-files
expect_exit 0 "three ranks calibrate on files" ranks 3 "$MTPS" calibrate "$model" new.csv -o on-ranks --servers 1
same "  with the same held-out metrics" "$(click_loss on-ranks)" "$(click_loss on-files)"
cp -r calibrated/holdout/. on-files/holdout
run mtps eval on-files
check "the first training of another run does not stand in" grep -q 'may have learnt' "$err"

rm "$model"/holdout/checkpoints/*/*.h5
step calibrate "$model" new.csv -o damaged
check "  warns of a damaged first training" grep -q 'was not calibrated' "$err"
expect_error 64 'has learnt the rows' "  and learnt rows are not measured in its place" mtps eval damaged
held_out_step eval damaged

# ---- hot starts
offers_nothing() { # WHY ARGUMENT...
    expect_exit 64 "$1: ${*:2}" mtps "${@:2}"
    same "  offers no command" 0 "$(grep -cE ', run: |valid.fraction=' "$err")"
}
log times 2100 4100 >later.csv
echo '{data: {train: log, eval: new.csv}, features: [user_id, item_id], tasks: [click], model: lr, cluster: {threads: 1}}' >short.yaml
step train short.yaml --run-dir "a base"
hot=(short.yaml --set 'hot_start={from: a base, mode: all}')
grown=(--set 'data.train=[log, later.csv]')
step train "${hot[@]}" --run-dir same-rows --set tasks.like=like
offers_nothing "the source has learnt all rows" eval same-rows --on valid
offers_nothing "likewise" compare "${hot[@]}" --vary hot_start.mode=sparse,all --on valid
for key in calibration train.early_stop; do
    offers_nothing "a rule cannot see the rows" train "${hot[@]}" --set "$key={}"
    check "  but asks for new ones" grep -q '^hint: .*hot_start.from has not learnt' "$err"
done
expect_error 64 'data.group is not set' "weights first asks for what no hint can supply" mtps weights same-rows --maximize like
held_out_step compare "${hot[@]}" "${grown[@]}" --vary hot_start.mode=sparse,all --on valid
step train "${hot[@]}" "${grown[@]}" --run-dir grown
offers_nothing "a later variant's source has learnt all rows" \
    compare "${hot[@]}" "${grown[@]}" --vary hot_start.mode=cold,all --vary 'hot_start.from=a base,grown' --on valid
held_out_step compare "${hot[@]}" --set hot_start.mode=cold --on valid --out cold
held_out_step eval grown --on valid
step train "${hot[@]}" "${grown[@]}" --run-dir "a base" --fresh
held_out_step eval "a base" --on valid
held_out_step eval grown --on valid
same "after --fresh, a copy begins from the moved model" "$(mtps ckpt digest grown-valid)" "$(mtps ckpt digest "a base-valid")"
same "  as does that of another hot start" "$(mtps ckpt digest grown-valid)" "$(mtps ckpt digest grown-valid2)"
mv log gone
offers_nothing "the training rows are gone" eval "$model" --on valid
mv gone log

# ---- other hints
offered() { sed -n "s/^.*$1.*/\\1/p" "$err"; }
expect_error 66 'no usable checkpoint' "a bundle has no checkpoint" mtps ckpt show bundles/calibrated
check "  so the hint asks for its run" grep -q '^hint: name .* the run that it came from' "$err"
run mtps ckpt show "$model/holdout"
expect_exit 66 "the hint about a damaged run" sh -c "$(offered '\(mtps ckpt verify.*\). to see')"
check "  names the missing file" grep -q '[.]h5' "$out" "$err"
run mtps train short.yaml --run-dir "a base" --seed 2
expect_exit 0 "the hint about a changed configuration" \
    sh -c "mtps train short.yaml --run-dir 'a base' --seed 2 $(offered 'add \(--fresh --set .*\)')"

awk '{ print $0 "," (NR == 1 ? "appVersion,conversion_value" : 1 + NR % 11 "." NR % 4 "," NR % 41 ".5") }' log/old.csv >apps.csv
sed -E '2~3s/,[0-9.]+(,[^,]*)$/,11.0.1\1/' apps.csv >patched.csv
draft=(init --quick --data apps.csv --label click -o "my apps.yaml" --force)
step "${draft[@]}"
ids=$(offered 'as a number, so .*; \(--ids .*\) makes')
same "a numeric version gets a warning" "--ids appVersion" "$ids"
next="$(offered 'next: \(.*\)') --fresh --set data.train.files=patched.csv --set train.epochs=1"
expect_error 65 'appVersion.*not a number' "  because a patch release fails" sh -c "$next"
check "  with the remedy" grep -q '^hint: .*kind: id.*--ids' "$err"
expect_exit 0 "  or its rows are skipped" sh -c "$next --set data.bad_rows.max=1000"
check "  with the same remedy" grep -q 'kind: id.*--ids' "$err"
eval 'step "${draft[@]}"' "$ids"
same "  which ends the warning" 0 "$(grep -c 'as a number, so' "$err")"
expect_exit 0 "  and the failure" sh -c "$next"
sed -i '1s/appVersion,conversion_value/APIVersion,appversion/' apps.csv
step "${draft[@]}"
same "a version is found in joined words" 2 "$(grep -c 'as a number, so' "$err")"

finish

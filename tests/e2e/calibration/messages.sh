#!/usr/bin/env bash
# What a run says about the level of its scores is true of the saved model.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

says() { # COUNT PATTERN SENTENCE: about the last command's messages
    same "$3" "$1" "$(grep -cE -e "$2" "$err" || true)"
}

# Each list has one click, most often on its freshest item. The lists differ much in their freshness, so a model of
# the order within lists gives poor probabilities. `noise` and `coin` are independent of everything.
awk 'function random() { seed = seed * 48271 % 2147483647; return seed / 2147483647 }
BEGIN { seed = 12345; print "list,user,fresh,click,noise,coin"
    for (l = 0; l < 2000; l++) { shift = 6 * random(); sum = 0
        for (i = 0; i < 8; i++) { x[i] = 3 * random(); sum += exp(1.5 * x[i]) }
        r = random() * sum
        for (i = 0; i < 8; i++) { w = exp(1.5 * x[i])
            printf "l%d,u%d,%.3f,%d,%d,%d\n", l, random() * 900, x[i] + shift - 3, (r >= 0 && r < w), random() < 0.3, random() < 0.5; r -= w } } }' >log.csv
cat >lists.yaml <<'YAML'
version: 2
data: {train: log.csv, valid: {fraction: 0.2, by: list}, group: list}
features: [{name: fresh, kind: dense}]
tasks: {click: {label: click, list_weight: 50}}
model: {type: dnn, bottom: {layers: [16]}}
train: {batch_size: 256, epochs: 3, optimizer: {adam: {lr: 0.01}}}
cluster: {threads: 1}
YAML
train() { # RUN SETTING...
    local settings=("${@:2}")
    expect_exit 0 "run $1" "$MTPS" train lists.yaml --run-dir "$1" "${settings[@]/#/--set=}"
}

train distorted
says 1 'task click orders the rows .* list_weight .* set .calibration' "without a calibration, the list loss is blamed"
train calibrated 'calibration={}'
says 0 'constant' "a calibrated model that beats a constant gets no verdict"
train useless 'calibration={}' 'tasks.click={label: noise, list_weight: 0}' 'features=[{name: user}]'
says 1 'before calibration: task click: log loss .* no better than' "a calibration does not hide a useless model"

# Weighing an eighth of the rows sevenfold makes them half.
train class tasks.click.list_weight=0 'tasks.click.row_weight=if(click, 7, 1)'
moved='task click: row_weight moves the mean label from 0.125 to 0.5, so the scores aim at 4 times'
says 1 "$moved" "a class weight is reported once"
expect_exit 0 "its run is calibrated" "$MTPS" calibrate class -o class-calibrated
says 1 "$moved" "with the same warning"
expect_exit 0 "and evaluated" "$MTPS" eval class-calibrated log.csv
says 1 "$moved" "with it too"
weighted=(tasks.click.list_weight=0 'tasks.click.row_weight=if(click, 7, 1)' data.valid=null)
train unmeasured "${weighted[@]}"
says 1 "data.train: $moved" "also without held-out rows"
train tested "${weighted[@]}" data.eval.files=log.csv
says 1 "$moved" "and once with test rows"
mkdir log && cp log.csv log/1.csv
train followed "${weighted[@]}" data.train.files=log follow.enabled=true follow.complete=rename follow.stop_when_idle=0s train.epochs=null
says 1 "data.train: $moved" "and by a job that follows a log"
train sampled tasks.click.list_weight=0 'tasks.click.row_weight=if(coin, 7, 1)' 'data.negatives={keep: 0.5, sampled: 0.2}'
says 0 'row_weight' "the weights of sampled negatives are not blamed on row_weight"
train other tasks.click.list_weight=0 'tasks.click.row_weight=if(coin, 7, 1)' data.group=null data.user=user
says 0 'row_weight' "a weight that is independent of the label is not"
says 1 'no GAUC.*data.group: user' "a user without a group gets a hint"
finish

#!/usr/bin/env bash
# Each of these messages of a hot start comes when it is true, and only then. A hot start obeys evict.unseen.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

day() { # NUMBER [AGE OTHER_AGE]: one row in fifty has an age, and a tenth of those have the other
    awk -v d="$1" -v a="${2:-70}" -v b="${3:-40}" 'BEGIN { srand(d); print "time,video,age,click"
        for (n = 0; n < 2000; n++) { v = int(rand() * 20)
            printf "%d,v%d,%s,%d\n", 1700006400 + 86400 * d + 40 * n, v, n % 50 ? "" : n % 500 ? a : b, rand() < 0.1 + v / 25 } }'
}
cat >job.yaml <<'YAML'
version: 2
cluster: {threads: 1}
data: {train: log, time: time}
features: [video, {name: age, kind: dense, default: mean, transform: [standardize]}]
tables: {default: {evict: {unseen: 7 d}}}
tasks: {click: {label: click}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 64, optimizer: {adam: {lr: 0.02}}}
YAML
train() { # RUN KEY=VALUE...
    local keys=("${@:2}")
    expect_exit 0 "run $1" "$MTPS" train job.yaml --run-dir "$1" "${keys[@]/#/--set=}"
}
hot() { cat >"$1.csv" && train "$@" 'hot_start={from: first, mode: all}' "data.train=$1.csv"; }
says() { same "  says $1 times: $2" "$1" "$(grep -c "$2" "$err")"; }

mkdir log && day 1 >log/1.csv
train first
hot younger < <(day 2 40 70)
says 0 'another scale'
hot months < <(day 2 480 840)
says 1 'is kept: its values have another scale'

# Each night has 10 videos of its own. One file is dated a year ahead.
last=''
for n in 1 2 3 4 5 6 400 7; do
    awk -v n=$n 'BEGIN { print "time,video,age,click"
        for (i = 0; i < 200; i++) print 1700000000 + n * 86400 + i "," n "-" i % 10 "," i % 7 "," (i % 3 == 0) }' >night-$n.csv
    train night-$n data.train=night-$n.csv tables.default.evict.unseen=2.5d ${last:+"hot_start={from: $last, mode: all}"}
    last=night-$n
done
videos() { "$MTPS" ckpt show "$1" --json | jq '.tables[] | select(.name == "video").rows'; }
same "a hot start deletes the ids that its checkpoint has not seen for evict.unseen" "40 40 40" \
    "$(videos night-4) $(videos night-5) $(videos night-6)"
same "  and one file with wrong times does not make all of them old" 40 "$(videos night-7)"

later=(data.train=night-7.csv tables.default.evict.unseen=2.5d 'hot_start={from: night-6, mode: all}')
train frozen "${later[@]}" 'hot_start.freeze=[{names: [table/video]}]'
train added "${later[@]}" 'tasks.skip={label: 1 - click}' hot_start.new_task.only_new=1000
same "  but a frozen table keeps its ids, which it could not learn again" "50 50" "$(videos frozen) $(videos added)"

train idle hot_start.from=first hot_start.mode=sparse 'hot_start.perturb={dnn: {shrink: 0.5}}' hot_start.new_task.ramp=5
says 1 "perturb is ignored: 'dnn' matches nothing that is loaded"
says 1 'ramp is ignored: the model has no task'
train busy 'hot_start={from: first, mode: all, perturb: {dnn: {shrink: 0.5}}, new_task: {ramp: 5}}' 'tasks.skip.label=1 - click'
says 0 'hot_start.* is ignored'
run "$MTPS" config check job.yaml -q --set follow.enabled=true --set train.epochs=3
says 1 'warning: --set: train.epochs is ignored with --follow'

train part train.epochs=0.2
train after-part hot_start.from=part
says 0 'takes no step\|a second time'
train after-all hot_start.from=first
says 1 'has learnt all 2000 training rows, so the run takes no step'

night=("$MTPS" retrain job.yaml --hot --test test.csv --publish served)
day 2 >log/2.csv && day 4 >test.csv
expect_exit 0 "a first night" "${night[@]}" --set 'data.eval.where=age > 0'
says 1 'data.eval.where has no effect with mtps retrain'
day 3 >log/3.csv
night+=(--set 'model.bottom.layers=[8, 8]' --set data.valid.fraction=0.2)
run "${night[@]}"
says 1 'so a model is trained from scratch'
says 0 'are learnt a second time\|left out of the metrics'
day 4 >log/4.csv && day 5 >test.csv
expect_exit 0 "a night that stays a hot start" "${night[@]}" --force --set model.bottom.activation=tanh --set data.valid.fraction=0.4
says 1 "task click: .* [1-9][0-9]* with the source's scores"
says 1 'data.valid: .* left out of the metrics'
finish

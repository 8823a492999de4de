#!/usr/bin/env bash
# A run that resumes with another length or another early stopping keeps its best model, and prints
# metrics of the model that it has.
. "${TOP:?}/tests/e2e/lib.sh"

rows 1 4000 >log.csv
# These labels are inverted, so validation gets worse with every epoch.
rows 4001 4500 | awk -F, -v OFS=, 'NR > 1 { $6 = 1 - $6; $7 = 1 - $7 } 1' >inverted.csv
cat >m.yaml <<'YAML'
version: 2
data: {train: log.csv}
features: [{names: [user, item]}]
tasks: {click: {label: click}, like: {label: like}}
model: {type: dnn, bottom: {layers: [8]}}
train: {batch_size: 128, lanes: 2, epochs: 2}
checkpoint: {keep: 1}
cluster: {threads: 1}
YAML
train=("$MTPS" train -c m.yaml)
says() { check "  says: $1" grep -q "$1" "$err"; }
last_digest() { digest "$1/checkpoints/$(cat "$1/checkpoints/LATEST")"; }

# ---- early stopping

valid=("${train[@]}" --set 'data.valid={files: inverted.csv}' --set checkpoint.increments=4 --set 'checkpoint.every=20 steps')
stopping=("${valid[@]}" --set train.epochs=9 --set 'train.early_stop={metric: logloss, patience: 1}')
click=("${stopping[@]}" --set train.early_stop.task=click)
expect_exit 0 "a run that watches one task" "${click[@]}" --run-dir straight --set train.early_stop.patience=2
expect_exit 0 "a run that watches the mean" "${stopping[@]}" --run-dir changed
cp -r changed lost
cp -r changed damaged
truncate -s -1 damaged/checkpoints/step-000000000032/sparse-00000-*
expect_exit 0 "a stopped run whose best checkpoint is damaged" "${stopping[@]}" --run-dir damaged --json
same "  reports the step of the model that it has" 64 "$(json best_step <"$out")"
expect_exit 0 "  gets more patience" ranks 3 "${stopping[@]}" --servers 1 --run-dir damaged --json \
    --set train.early_stop.patience=3
says 'the earlier best checkpoint is given up'
same "  and keeps the best sound one" damaged/checkpoints/step-000000000064 "$(json checkpoint <"$out")"
expect_exit 0 "the sound run goes on with one task, on several ranks" ranks 3 "${click[@]}" --servers 1 --run-dir changed
says 'measured again; step 32 is the best'
same_bytes "  has the same best checkpoint and value" straight/checkpoints/best.json changed/checkpoints/best.json
same "  and has trained on from its last one" "$(last_digest straight)" "$(last_digest changed)"
rm -r lost/checkpoints/step-000000000032
expect_exit 0 "a run that has lost its best checkpoint" "${click[@]}" --run-dir lost
says 'the earlier best checkpoint is given up'
expect_exit 0 "early stopping is turned off" "${valid[@]}" --run-dir changed --set train.epochs=3
says 'early stopping is now off'
expect_exit 0 "a run without early stopping" "${valid[@]}" --run-dir late
expect_exit 0 "  gets it" "${click[@]}" --run-dir late --json
same "  and its checkpoint competes" 64 "$(json best_step <"$out")"

# ---- the length

cosine=("${train[@]}" --set train.schedule.decay=cosine)
split=("${cosine[@]}" --run-dir split --set 'data.train.where=day <= 8' --set 'data.eval={files: log.csv, where: day > 8}')
held=("${cosine[@]}" --run-dir held --set 'data.holdout=day > 8')
expect_exit 75 "a paused cosine decay" "${split[@]}" --until 7
expect_exit 0 "  resumes" "${split[@]}"
same "  without a note" 0 "$(grep -c cosine "$err")"
expect_exit 0 "  gets fewer epochs" "${split[@]}" --set train.epochs=1
says 'step 50 is already past the last step, 25,'
expect_exit 0 "  gets more epochs" "${split[@]}" --set train.epochs=3
says 'cosine decay had finished at step 50 and now ends at step 75'

expect_exit 0 "a run with a holdout" "${held[@]}"
expect_error 78 'already past the last step' "  refuses fewer epochs" "${held[@]}" --set train.epochs=1
expect_error 78 'already past the last step' "  and fewer steps" "${held[@]}" --set train.max_steps=60
expect_exit 0 "  gets more epochs" "${held[@]}" --set train.epochs=3
same "  and its first training goes the same way" "$(digest split)" "$(digest held/holdout)"
expect_exit 0 "  gets a hot start too late" "${held[@]}" --set train.epochs=3 --set hot_start.from=late
says 'hot_start.from is ignored'
same "  which changes no metric" "$(json auc <split/result.json)" "$(json auc <held/result.json)"
finish

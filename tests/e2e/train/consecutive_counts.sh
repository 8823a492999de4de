#!/usr/bin/env bash
# What counts in a row, and what counts over all runs: early stopping, steps that are skipped, checkpoints that
# fail; and when a period in parts of an epoch ends. All of it is known beforehand.
. "${TOP:?}/tests/e2e/lib.sh"
: "${out:?}" "${err:?}" "${job:=}"

# ---- patience. One weight w for a number x of 1 and -1, whose label is x: with this rate a step takes it
# from w to 1 - 0.9 (w - 1), so w is 1.9, 0.19, 1.73, 0.34, 1.59, 0.47, 1.48, 0.57, 1.39 ... On rows whose
# label is 1.5 x the rmse is |w - 1.5|: better in steps 1, 3, 5 and 7, worse in all others.
echo 'x,y' | tee train.csv >valid.csv
for x in 1 -1 1 -1 1 -1 1 -1; do
    echo "$x,$x" >>train.csv
    echo "$x,${x}.5" >>valid.csv
done
cat >swing.yaml <<'YAML'
version: 1
name: swing
data: {train: {files: [train.csv]}, valid: {files: [valid.csv]}}
features: [{name: x, kind: dense, transform: []}]
tasks: {y: {label: y, loss: mse}}
model: {type: lr}
train: {batch_size: 8, epochs: 30, eval_every: 1 steps, optimizer: {sgd: {lr: 0.95}},
  early_stop: {task: y, metric: rmse, patience: 2}}
YAML
best() { json checkpoint <"runs/$1/checkpoints/best.json"; }
expect_exit 0 "a run whose metric gets better in every other step" "$MTPS" train -c swing.yaml --run-dir runs/swing --json \
    --set 'checkpoint.every=1 steps'
same "is stopped by the second look in a row that is not better, in step 9" 9 "$(json steps <"$out")"
same "and step 7 was the best" step-000000000007 "$(best swing)"
expect_exit 0 "with a patience of 1" "$MTPS" train -c swing.yaml --run-dir runs/hasty --set train.early_stop.patience=1 --json
same "the first one stops it" 2 "$(json steps <"$out")"
expect_exit 0 "stopped between two looks in vain" "$MTPS" train -c swing.yaml --run-dir runs/legs --set train.max_steps=8
expect_exit 0 "and resumed" "$MTPS" train -c swing.yaml --run-dir runs/legs --json
same "it has looked once in vain before" 9 "$(json steps <"$out")"
same "and step 7 still is the best" step-000000000007 "$(best legs)"
check "every checkpoint was saved once" bash -c "grep '\"kind\":\"checkpoint\"' runs/swing/metrics.jsonl | grep -o 'step-[0-9]*' | uniq -d | wc -l | grep -qx 0"

# ---- steps that are not finite. A batch is 4 of 40 rows, and one row is too large to learn from.
awk 'BEGIN { print "x,y"; for (i = 0; i < 40; i++) print (i == 17 ? 1e30 : i % 5) "," i % 7 }' >one-bad.csv
skips=(-c swing.yaml --set 'data={train: {files: [one-bad.csv]}}' --set train.early_stop=null --set train.eval_every=never
    --set train.batch_size=4 --set 'train.optimizer={sgd: {lr: 0.001}}')
expect_exit 0 "fifteen epochs with a bad step each" "$MTPS" train "${skips[@]}" --set train.epochs=15 --run-dir runs/skips --json
same "skip it fifteen times, and go on: they are not in a row" 15 "$(json skipped <"$out")"
expect_exit 0 "four epochs" "$MTPS" train "${skips[@]}" --set train.epochs=4 --run-dir runs/skips-on
expect_exit 0 "and eleven more" "$MTPS" train "${skips[@]}" --set train.epochs=15 --run-dir runs/skips-on --json
same "count what was skipped before" 15 "$(json skipped <"$out")"
check "which are no updates" bash -c "'$MTPS' ckpt show runs/skips-on | grep -qE '^step 150  updates 135  '"
same "and the rows" 600 "$(json rows <"$out")"
grep '"kind":"train"' runs/skips-on/metrics.jsonl | tail -n 1 >last.json
same "in metrics.jsonl, too" "15 600" "$(json skipped <last.json) $(json rows <last.json)"
sed 's/^[0-4],/1e30,/' one-bad.csv >all-bad.csv
expect_error 70 'diverged at step 10: 10 steps in a row' "ten in a row end the run" \
    "$MTPS" train "${skips[@]}" --set 'data={train: {files: [all-bad.csv]}}' --run-dir runs/all-bad
awk 'BEGIN { print "x,y,z"; for (i = 0; i < 40; i++) print i % 5 "," i % 7 ",0" }' >zeros.csv
zeros=("${skips[@]}" --set 'data={train: {files: [zeros.csv]}}' --set 'tasks.z={label: z, loss: mse}')
expect_error 70 'tasks.z.loss_expression has no finite value for the label 0 ' "a loss that divides by 0 is named" \
    "$MTPS" train "${zeros[@]}" --set 'tasks.z.loss_expression=abs(prediction - 1) / label' --run-dir runs/divides
expect_error 70 'tasks.z.loss_expression has no finite derivative' "and so is one without a derivative" \
    "$MTPS" train "${zeros[@]}" --set 'tasks.z.loss_expression=sqrt(logit)' --run-dir runs/root
expect_exit 0 "a loss that fails for few rows" "$MTPS" train "${zeros[@]}" --set train.epochs=1 \
    --set 'tasks.y.loss_expression=abs(prediction - label) / (label - 6)' --run-dir runs/rare
check "  is named in the warnings" grep -q 'skipped: tasks.y.loss_expression has no finite value for the label 6 ' "$err"

# ---- checkpoints that fail: three in a row end a run, a good one between them begins anew
in_background "$MTPS" train "${skips[@]}" --set train.epochs=1000000 --run-dir runs/saves
saves=runs/saves/checkpoints
until_true grep -q running runs/saves/status.json
failures() { grep -c 'failed, training continues' "$err" || true; }
failed() { test "$(failures)" = "$1"; }
fail_twice() {
    local before
    before=$(failures)
    if [ -e "$saves" ]; then mv "$saves" aside; fi
    : >"$saves" # a file stands where the folder should be
    for n in 1 2; do
        kill -USR1 "$job"
        until_true failed $((before + n))
    done
}
save_once() {
    rm "$saves"
    kill -USR1 "$job"
    until_true test -s "$saves/LATEST"
}
fail_twice
save_once
fail_twice
check "four checkpoints failed, with a good one in the middle: the run goes on" kill -0 "$job"
kill -USR1 "$job"
code=0
wait "$job" || code=$?
check "the third one in a row ends it" test "$code" != 0
same "with one error" 1 "$(grep -c '^error: .*checkpoint at step' "$err")"

# ---- parts of an epoch. Rows for 25 steps an epoch, a look every 0.3 epochs: 7.5 steps.
awk 'BEGIN { print "x,y"; for (i = 0; i < 100; i++) print i % 5 "," i % 7 }' >hundred.csv
looks() { grep '"kind":"valid"' "runs/$1/metrics.jsonl" | grep -oE '"step":[0-9]+' | cut -d: -f2 | xargs; }
parts=("${skips[@]}" --set 'data={train: {files: [hundred.csv]}, valid: {files: [valid.csv]}}')
expect_exit 0 "four epochs with a look every 0.3" "$MTPS" train "${parts[@]}" --set train.epochs=4 \
    --set 'train.eval_every=0.3 epochs' --run-dir runs/parts
same "look at the first step behind every 7.5, to the end" "8 15 23 30 38 45 53 60 68 75 83 90 98" "$(looks parts)"
expect_exit 0 "(figures of a number)" "$MTPS" eval --ckpt runs/parts --set 'data.eval={files: [hundred.csv]}' --json
check "are none of a probability" bash -c "grep -q '\"rmse\":' '$out' && ! grep -qE 'pcoc|logloss|\"auc' '$out'"
expect_exit 0 "seven steps an epoch, a look every 0.2" "$MTPS" train "${parts[@]}" --set train.batch_size=16 \
    --set train.epochs=3 --set 'train.eval_every=0.2 epochs' --run-dir runs/fifths
same "look at the end of each epoch, too" "2 3 5 6 7 9 10 12 13 14 16 17 19 20 21" "$(looks fifths)"
expect_exit 0 "0.28 epochs of 25 steps" "$MTPS" train "${parts[@]}" --set train.epochs=0.28 --run-dir runs/short --json
same "are 7 steps" 7 "$(json steps <"$out")"

# ---- losses of progress lines: means over the rows since the line before
losses() { grep '"kind":"train"' "runs/$1/metrics.jsonl" | grep -oE "\"$2\":[-0-9.e]+" | cut -d: -f2 | xargs; }
still=(-c swing.yaml --set data.valid=null --set train.early_stop=null --set train.eval_every=never --set 'log.every=1 steps'
    --set train.epochs=4)
expect_exit 0 "four steps that change nothing" "$MTPS" train "${still[@]}" --set train.optimizer.sgd.lr=0 --run-dir runs/still
same "have the same loss, (x - 0)^2" "1.0 1.0 1.0 1.0" "$(losses still y)"
expect_exit 0 "a new task whose loss counts more from step to step" "$MTPS" train "${still[@]}" --set train.optimizer.sgd.lr=0 \
    --set 'tasks.z={label: "2 * y", loss: mse}' --set hot_start.from=runs/still --set hot_start.mode=sparse+shared \
    --set hot_start.new_task.ramp=4 --run-dir runs/ramp
same "shows its loss as it is, (2 x - 0)^2" "4.0 4.0 4.0 4.0" "$(losses ramp z)"

# ---- the speed of a resumed run: of its own rows, which no part of its time can be too short for
expect_exit 0 "(400 steps)" "$MTPS" train "${still[@]}" --set train.epochs=400 --run-dir runs/speed
expect_exit 0 "one more step of 8 rows" "$MTPS" train "${still[@]}" --set train.epochs=401 --run-dir runs/speed --json
check "its rows a second are not those of all 401" awk -v speed="$(json samples_per_s <"$out")" -v model="$(json model <"$out")" \
    'BEGIN { exit !(speed > 0 && speed * model <= 8) }'

# ---- dwa: by the losses of the last two windows, here of 5 steps as the lines are
expect_exit 0 "three windows of dwa" "$MTPS" train "${still[@]}" --set train.optimizer.sgd.lr=0.02 --set train.epochs=15 \
    --set 'tasks.z={label: "3 * y + 1", loss: huber}' --set 'model.balance={dwa: {window: 5, temperature: 0.5}}' \
    --set 'log.every=5 steps' --run-dir runs/dwa
same "weights begin with 1, then follow exp(loss / loss before / temperature)" yes "$(grep '"kind":"train"' runs/dwa/metrics.jsonl |
    sed -E 's/.*"loss":\{"y":([^,]*),"z":([^}]*)\}.*"weights":\{"y":([^,]*),"z":([^}]*)\}.*/\1 \2 \3 \4/' | awk '
        function off(a, b) { return a - b > 1e-6 || b - a > 1e-6 }
        NR == 1 { bad = off($3, 1) + off($4, 1) }
        NR > 1 { a = exp($1 / y / 0.5); b = exp($2 / z / 0.5); bad += off($3, 2 * a / (a + b)) + off($4, 2 * b / (a + b)) + !off($3, 1) }
        { y = $1; z = $2 }
        END { print NR == 3 && !bad ? "yes" : "no" }')"
finish

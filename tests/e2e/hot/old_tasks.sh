#!/usr/bin/env bash
# A hot start ends with the old tasks' metrics before and after it, on the same rows.
. "${TOP:?}/tests/e2e/lib.sh"

small_data
rows 5001 7000 >new.csv
rows 7001 8000 >test.csv
base=("$MTPS" train -c small.yaml --set cluster.threads=1)
expect_exit 0 "an old model" "${base[@]}" --run-dir old --set tasks.like=null
hot=("${base[@]}" --set hot_start.from=old --set data.train.files=new.csv --set data.eval.files=test.csv)
old_auc() { "$MTPS" eval -q old --json "$@" | jq '.eval.click.auc * 1e9 | round'; }
before() { jq '.old_tasks[0].before * 1e9 | round' "$1/result.json"; }
tasks() { jq -r '.old_tasks | map(.task) | join(" ")' "$1/result.json"; }
expected=$(old_auc test.csv)

expect_exit 0 "a hot start into another type" "${hot[@]}" --run-dir new --set model.type=share_bottom
check "  logs a table" grep -qE ' click +auc +0\.[0-9]{4} +0\.[0-9]{4} +[-+]0\.[0-9]{4}$' "$err"
same "  of the old tasks" "click finish" "$(tasks new)"
same "  with the old checkpoint's AUC" "$expected" "$(before new)"
same "  and the result's" true "$(jq '.old_tasks[0].after == .eval.click.auc' new/result.json)"
same "  and then with their mean scores" "pcoc pcoc" "$(jq -r '.old_tasks | map(.further[].metric) | join(" ")' new/result.json)"

expect_exit 75 "a pause on several ranks" ranks 4 "${hot[@]}" --run-dir ranks --servers 2 --until 3
mv old away
expect_exit 0 "  resumes without the old run" "${hot[@]}" --run-dir ranks
mv away old
same "  and has the figure" "$expected" "$(before ranks)"

run "${hot[@]}" --run-dir changed --set tasks.click=null --set tasks.tap.label=click \
    --set 'hot_start.rename={task/tap: task/click}' --set tasks.finish.label=like
same "a renamed task is compared, and one with other labels is not" "tap $expected" \
    "$(tasks changed) $(before changed)"

expected=$(old_auc --set 'data.eval={files: new.csv, where: day > 16}')
run "${hot[@]}" --run-dir held --set data.eval=null --set 'data.holdout=day > 16'
same "the rows may be those of data.holdout" "$expected" "$(before held)"
run "${hot[@]}" --run-dir valid --set data.eval=null --set 'data.valid={where: day > 16}'
same "  or of data.valid" "$expected" "$(before valid)"
run "${hot[@]}" --run-dir frozen --set data.eval=null --set 'data.valid={where: day > 16}' --set hot_start.mode=all \
    --set hot_start.new_task.only_new=100000 --set 'calibration={by: item, min_rows: 2}'
same "a calibration does not pass for a change of a frozen task" true \
    "$(jq '.old_tasks[0] as $t | $t.after == $t.before and $t.after != .calibrated.tasks.click.after.auc' frozen/result.json)"
fm=(--set 'model={type: fm}' --set 'features=[{names: [user, item]}]' --set tasks.finish=null)
run "${base[@]}" "${fm[@]}" --run-dir single --set tasks.like=null
run "${hot[@]}" "${fm[@]}" --run-dir second --set 'hot_start={from: single, mode: all, new_task: {only_new: 100000}}'
same "the only task of a factorisation machine stays frozen beside a second one" true \
    "$(jq '.old_tasks[0] | .after - .before | fabs < 1e-6' second/result.json)"

cut -d, -f1-4,6- test.csv >no-price.csv
expect_exit 0 "test rows that the old model cannot read are no error" "${hot[@]}" --run-dir fewer \
    --set data.eval.files=no-price.csv --set 'features=[{names: [user, item]}]'
check "  and the log says why" grep -q 'old model is not measured.*price' "$err"

# The amounts of the second day belong to other items, which leaves their mean as it is.
shop() { # SEED [1: with those amounts]
    awk -v d="$1" -v mixed="${2:-0}" 'BEGIN { srand(d); print "item,click,cart,buy,review,amount"
        for (n = 0; n < 1000; n++) { i = int(rand() * 10); c = rand() < .7; k = c && rand() < .5; b = k && rand() < .7
            print "i" i "," c "," k "," b "," (b && rand() < .5) "," exp((mixed ? 9 - i : i) / 4 + rand() / 2) } }'
}
shop 1 >shop1.csv && shop 2 1 >shop2.csv && shop 3 >shop3.csv
cat >shop.yaml <<'YAML'
version: 2
data: {train: shop1.csv, eval: shop3.csv}
features: [{name: item}]
tasks: {click: {label: click}, buy: {label: buy}, review: {label: review}, amount: {label: amount, loss: log_mse}}
model: {type: esmm, funnel: [click, buy, review], bottom: {layers: [8]}, towers: {layers: [8]}}
train: {batch_size: 10, optimizer: {adam: {lr: 0.03}}}
cluster: {threads: 1}
YAML
shop=("$MTPS" train shop.yaml --fresh)
next=("${shop[@]}" --run-dir next --set data.train=shop2.csv --set 'hot_start={from: shop, mode: all}')
run "${shop[@]}" --run-dir shop && run "${next[@]}"
same "an amount shows its mean and its lost order" '[["pcoc",true],["xauc",true]]' \
    "$(jq -c '[.old_tasks[] | select(.task == "amount") | [.metric, .metric == "pcoc" or .before > 0.8 and .after < 0.5]]' next/result.json)"
same "  in adjacent rows of the table" "pcoc xauc" "$(grep -A1 -E ' amount +pcoc ' "$err" | awk '{ print $(NF - 3) }' | xargs)"

moved() { # FUNNEL [OPTION...]: the tasks of which a hot start warns
    "${next[@]}" --set tasks.cart.label=cart --set "model.funnel=[$1]" --set hot_start.new_task.only_new=1000 "${@:2}" >"$out" 2>"$err"
    grep -oE 'task/[a-z]+ is moved' "$err" | cut -d' ' -f1 | xargs | sed 's/^$/none/'
}
same "a new step is warned of for each step after it" "task/buy task/review" "$(moved 'click, cart, buy, review')"
same "  whose lower scores the table shows" true \
    "$(jq '.old_tasks[].further[]? | select(.task == "buy" and .metric == "pcoc") | .after < 0.7 * .before' next/result.json)"
same "  but not at the end of the funnel" none "$(moved 'click, buy, review, cart')"
same "  or if no tower is loaded" none "$(moved 'click, cart, buy, review' --set hot_start.mode=sparse --set hot_start.new_task=null)"
same "a removed step is warned of too" "task/review" "$(moved 'click, review')"
for type in "aitm task/review" "share_bottom none"; do
    run "${shop[@]}" --run-dir shop --set "model.type=${type% *}" --set train.max_steps=1
    same "a new step of ${type% *} moves ${type#* }" "${type#* }" "$(moved 'click, buy, cart, review' --set "model.type=${type% *}" --set train.max_steps=1)"
done
same "  unless the step takes away many of a later one's labels" task/review \
    "$(moved 'click, buy, cart, review' --set model.type=share_bottom --set train.max_steps=1 --set 'tasks.cart.label=cart and amount > 5')"

# The item's rate is all that this model knows, and a short day alone gives a poor one.
. "$TOP/tests/e2e/retrain/night_lib.sh"
model >counted.yaml
day 1 3000 >1.csv && day 2 300 >2.csv
counted=("$MTPS" train counted.yaml --set 'features=[{name: rate, kind: dense}]' --set data.eval_counters=continued)
rm -r old
expect_exit 0 "an old model with a counter" "${counted[@]}" --run-dir old --set data.train=1.csv
expected=$(old_auc --set 'data.eval={files: 2.csv, where: ts % 5 < 2}')
counted+=(--set data.train=2.csv --set 'data.valid={where: ts % 5 < 2}' --set 'hot_start={from: old, mode: all}')
run ranks 3 "${counted[@]}" --run-dir counted --servers 1
same "  has its states on the validation rows" "$expected" "$(before counted)"
run "${counted[@]}" --run-dir restarted --set 'hot_start.exclude=[counter/rate]'
same "  also if the new run does not take them" "$expected" "$(before restarted)"

# A nightly run drops the data.holdout of the run that it starts from.
entries() { find "$1" -type f | wc -l; }
for holdout in 'newest(ts, 0.1)' null; do
    rm -r old
    run "$MTPS" train counted.yaml --run-dir old --set data.train=1.csv --set "data.holdout=$holdout"
    expect_exit 0 "a hot start from a run whose holdout is $holdout" "$MTPS" train counted.yaml --run-dir "after-${holdout%(*}" \
        --set data.train=2.csv --set data.valid=0.2 --set 'hot_start={from: old, mode: all}' --set "data.cache=cache-${holdout%(*}"
done
same "the old model reads the rows that the run has prepared" "$(entries cache-null)" "$(entries cache-newest)"
finish

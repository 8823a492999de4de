#!/usr/bin/env bash
# An amount beside clicks: what stops a hot start, which weight the amount gets or is told, and what is said of its loss.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
unset MTPS_VERBOSE

rows() { # FIRST ROW, 1 for amounts with a long tail [ROWS]
    awk -v first="$1" -v tail="$2" -v rows="${3:-1000}" 'BEGIN { print "request_id,user_id,item_id,click,like,watch"
        for (n = first; n < first + rows; n++) { i = n * 7 % 31
            printf "q%d,u%d,i%d,%d,%d,%.2f\n", n / 10, n / 10 % (rows / 20), i, n * 13 % 37 < i, n * 11 % 41 < i,
                tail ? exp(i / 8 + n % 5 / 3) : 3 + i / 10 + n % 5 / 4 } }'
}
rows 0 0 >1.csv
rows 1000 1 >2.csv
rows 2000 1 >3.csv
rows 3000 1 200 >4.csv
cat >m.yaml <<YAML
version: 2
data: {train: 1.csv, valid: 0.2}
features: [{names: [user_id, item_id]}]
tasks: {click: click}
model: {type: share_bottom, bottom: {layers: [8]}}
train: {epochs: 2, batch_size: 100, lanes: 2, early_stop: {metric: logloss}}
cluster: {threads: 1}
YAML
train() { "$MTPS" train m.yaml --run-dir "$1" "${@:2}"; }
hot() { train "$1" --set hot_start.from="$2" --set hot_start.mode=all --set data.train=2.csv "${@:3}"; }
rule() { "$MTPS" config get "$1/config.yaml" train.early_stop | jq -r '"\(.task) \(.metric)"'; }
lines_with() { grep -cE -e "$1" "$err" || true; }

# ---- early stopping ----

watch=(--set tasks.watch=watch)
train old >/dev/null 2>&1
expect_error 64 'logloss is not available' "a run from scratch is refused" train cold "${watch[@]}"
expect_exit 0 "a hot start adds an amount" hot added old "${watch[@]}"
same "  and follows it" "$(rule added)" "watch rmse"
same "  which it says once" "$(lines_with 'the rmse of task watch now stops')" 1
expect_exit 0 "--add-task says the same" "$MTPS" train --from old --add-task watch --data 2.csv --run-dir option
same "  once" "$(lines_with 'the rmse of task watch now stops')" 1
same "  and gives the same model" "$(digest option)" "$(digest added)"
expect_exit 75 "such a run is stopped" hot parts old "${watch[@]}" --until 11
expect_exit 0 "  and resumes on other ranks" hot parts old "${watch[@]}" --workers 2
same "  with the same rule and model" "$(rule parts) $(digest parts)" "watch rmse $(digest added)"
expect_exit 0 "the next day adds nothing" hot next added "${watch[@]}" --set data.train=3.csv
same "  and keeps the rule" "$(rule next)" "watch rmse"
expect_exit 0 "a binary task joins both kinds" hot third added "${watch[@]}" --set tasks.like=like --set 'data.holdout=hash(request_id) % 5 == 0'
same "  and both trainings follow it" "$(rule third), $(rule third/holdout)" "like logloss, like logloss"
expect_exit 0 "a rule names the amount, but not its metric" hot named old "${watch[@]}" --set train.early_stop.task=watch
same "  so it gets one" "$(rule named)" "watch rmse"
expect_error 64 "no task 'nothing'" "a typed name must exist" hot typo old --set train.early_stop.task=nothing
expect_error 64 "'los' is unknown" "  and so must a metric" hot typo old "${watch[@]}" --set train.early_stop.metric=los

night() { "$MTPS" retrain m.yaml --hot --runs nights --publish served --test 3.csv --set guard.tolerance=0.5 "$@"; }
night -q >/dev/null 2>&1
expect_exit 0 "a night adds an amount to the old rows" night "${watch[@]}" --set 'data.train=[1.csv, 4.csv]'
same "  and stays a hot start, since a run from scratch is refused" "$(rule nights/served)" "watch rmse"

sed -i 's/{metric: logloss}/{task: click, metric: auc}/' m.yaml
expect_exit 0 "the named task is renamed" hot renamed old --set tasks.click=null --set tasks.like=like --set tasks.tap=click \
    --set 'hot_start.rename={task/tap: task/click}'
same "  and still stops the training" "$(rule renamed)" "tap auc"
expect_exit 0 "the named task is removed" hot removed old --set tasks.click=null "${watch[@]}"
same "  and the new one takes its place" "$(rule removed)" "watch rmse"
same "  with a warning that names it, since it may be mistyped" "$(lines_with "there is no task 'click', so the rmse of task watch")" 1
expect_error 64 "no task 'click'" "a name like a known one is a mistake" hot typo old --set tasks.click=null --set tasks.clicks=click

sed 's/^tasks:.*/tasks: {click: click, like: like}/; s/^model: {/&funnel: [click, like], /; s/task: click/task: "like|click"/' m.yaml >funnel.yaml
"$MTPS" train funnel.yaml --run-dir funnel >/dev/null 2>&1
expect_exit 0 "a step of the watched conditional score is renamed" "$MTPS" train --from funnel --data 2.csv --run-dir step \
    --set tasks.click=null --set tasks.tap=click --set 'model.funnel=[tap, like]' --set 'hot_start.rename={task/tap: task/click}'
same "  and that score still stops the training" "$(rule step)" "like|tap auc"

# ---- validation rows without the watched labels ----

with_clicks() { awk -F, -v OFS=, -v click="$1" 'NR > 1 { $4 = click } 1' 2.csv; }
with_clicks "" >no-clicks.csv
with_clicks 0 >zeros.csv
unlabelled=("${watch[@]}" --set data.train=no-clicks.csv --set train.epochs=4)
best() { jq -c . "$1/checkpoints/best.json"; }
expect_exit 0 "the watched task has no labels in the new rows" hot unlabelled old "${unlabelled[@]}"
same "  so the new one stops the training, which is said once" "$(lines_with 'auc of click is not defined.*the rmse of task watch now stops')" 1
expect_exit 0 "  the advice is followed" hot advised old "${unlabelled[@]}" --set 'train.early_stop={task: watch, metric: rmse}'
same "  which gives the same model without the warning" "$(lines_with 'not defined') $(best advised) $(digest advised)" "0 $(best unlabelled) $(digest unlabelled)"
expect_exit 75 "  such a run is stopped" hot halves old "${unlabelled[@]}" --until 11
expect_exit 0 "  and resumes on other ranks" hot halves old "${unlabelled[@]}" --workers 2
same "  to the same model" "$(best halves) $(digest halves)" "$(best unlabelled) $(digest unlabelled)"
cut -d, -f1-3,6 2.csv >only-watch.csv
cut -d, -f1-5 3.csv >no-watch.csv
expect_exit 0 "only a frozen task has validation labels" "$MTPS" train --from old --add-task watch --data only-watch.csv \
    --set data.valid=no-watch.csv --set train.epochs=4 --run-dir frozen
check "  so all epochs run" jq -e '.best_step == 40' frozen/result.json
expect_exit 0 "a day without any click" hot zeros old "${watch[@]}" --set data.train=zeros.csv
check "  leaves that task frozen" grep -q 'no positive label of task click' "$err"
expect_error 65 'auc of click is not defined' "  since it would ruin it" hot ruined old "${watch[@]}" \
    --set data.train=zeros.csv --set hot_start.relearn=true
expect_error 65 'auc of click is not defined' "no task has validation labels" hot blind old --set data.valid=no-clicks.csv

# ---- the loss of an old task ----

train small "${watch[@]}" >/dev/null 2>&1
expect_exit 0 "an old amount gets a long tail" hot tail small "${watch[@]}"
same "  and the kept loss is named" "$(lines_with "keeps the checkpoint's loss mse")" 1

frozen=(--fresh --set tasks.like=like --set hot_start.new_task.only_new=1000 --set train.epochs=3)
for watched in "click 1" "like 0"; do
    expect_exit 0 "a hot start freezes click, and watches ${watched% *}" hot frozen old "${frozen[@]}" --set "train.early_stop.task=${watched% *}"
    same "  with ${watched#* } warnings of that" "$(lines_with 'early stopping watches .* freezes')" "${watched#* }"
done

# ---- an amount that an expression gives ----

loss() { "$MTPS" config get "$1/config.yaml" "tasks.$2" | jq -r .loss; }
add() { "$MTPS" train --from old --data 2.csv --run-dir "$1" --fresh --add-task "$2" "${@:3}"; }
expect_exit 0 "a column is added" add column t=watch
expect_exit 0 "an expression with the same values is added" add computed 't=watch + 0 * like'
same "  and gives the same loss and model" "$(loss computed t) $(digest computed)" "log_mse $(digest column)"
while IFS='|' read -r label wanted; do
    expect_exit 0 "the label $label" add computed "t=$label"
    same "  gets $wanted" "$(loss computed t)" "$wanted"
done <<CASES
min(watch, 30)|log_mse
1 + 2 * like + 2 * click|mse
if(click, watch, like > 0)|log_mse
coalesce(watch, like > 0)|log_mse
watch > 5|bce
like * click|bce
min(watch / 30, 1)|bce
min(watch / 30, 1) * 0.1 * 3 / 0.3|bce
CASES
expect_exit 0 "a short file has such a label" hot short old --set 'tasks.t=watch * click'
same "  and gets its loss" "$(loss short t)" log_mse
expect_exit 0 "labels beyond 1 may be bad rows that the run tolerates" hot strays old --set 'tasks.t=watch / 60' --set data.bad_rows.max=20%
same "  so the task stays binary" "$(loss strays t)" bce
sed 's/^tasks:.*/tasks: {click: click, t: watch \/ 60}/' m.yaml >part.yaml
expect_exit 0 "or they may be in rows without a label" "$MTPS" train part.yaml --run-dir part --set data.train=2.csv --set 'tasks.t.present=watch <= 60'
same "  so it stays binary too" "$(loss part t)" bce
awk 'BEGIN { print "user_id,item_id,click,watch"
    for (n = 0; n < 120000; n++) printf "u%d,i%d,%d,%d\n", n % 7, n % 11, n % 10 == 0, n < 1000 && n % 10 == 0 ? 90 : n % 59 }' >strays.csv
long() { "$MTPS" config get part.yaml tasks.t --set data.train=strays.csv "$@" | jq -r .loss; }
same "a few of them in a long file do not count for more in a sample of its clicks" "$(long --set tasks.t.present=click)" bce
same "a large count of bad rows does not hide an amount" "$(long --set 'tasks.t=watch * 2' --set data.bad_rows.max=15000)" log_mse

# ---- weights beside a loss within lists ----

weighted() { "$MTPS" train m.yaml --dry-run --set data.train=2.csv --set data.group=request_id --set "tasks.click={label: click, $1}" --set "tasks.watch={label: watch, $2}" "${@:3}"; }
while IFS='|' read -r click amount effect; do
    expect_exit 0 "a click with $click, and an amount with $amount" weighted "$click" "$amount"
    same "  warns of: $effect" "$(grep -oE 'drown|learn little' "$err" || echo nothing)" "$effect"
    [ "$effect" != nothing ] || continue
    advised=$(sed -n 's/.* and .weight: \(.*\). to balance it/\1/p' "$err")
    expect_exit 0 "  with the advised weight $advised" weighted "$click" "$amount" --set tasks.watch.standardize=true --set "tasks.watch.weight=$advised"
    same "  no warning is left" "$(lines_with 'task watch: ')" 0
done <<CASES
weight: 0.02, list_weight: 50|loss: log_mse|nothing
list_weight: 50|loss: log_mse, weight: 51|nothing
weight: 0.02, list_weight: 50|loss: log_mse, weight: 500|drown
list_weight: 50|loss: mse, standardize: true, weight: 0.01|learn little
weight: 0.02|loss: mse|drown
weight: 0.02|loss: log_mse|drown
weight: 0.02|loss: tweedie|drown
weight: 0.001|loss: weighted_logistic, standardize: false|drown
weight: 5000|loss: huber|learn little
CASES

cut -d, -f1,3- 2.csv >without-users.csv
for log in 2.csv without-users.csv; do
    "$MTPS" init --quick --data "$log" --label click watch -o "$log.yaml" >/dev/null 2>&1
    check "the draft of $log gives the amount the weight of both losses of the click" jq -e \
        'def weight: .weight | if . == "auto" then 1 else . end;
         .click.list_weight > 0 and (.click | weight) * (1 + .click.list_weight) == (.watch | weight)' \
        <("$MTPS" config get "$log.yaml" tasks)
done
rows 0 0 25000 >long.csv
"$MTPS" init --quick --data long.csv --label click 'stars=1 + 2 * like + 2 * click' -o stars.yaml >/dev/null 2>&1
check "a rating, whose loss is not scaled down, gets far less" \
    jq -e '.click.list_weight == 50 and (.stars.weight / .click.weight | round) == 3' <("$MTPS" config get stars.yaml tasks)
awk -F, -v OFS=, '{ print $0, NR == 1 ? "stars" : NR % 10 ? "" : 1 + 2 * $4 + 2 * $5 }' long.csv >few.csv
"$MTPS" init --quick --data few.csv --label click stars -o few.yaml >/dev/null 2>&1
check "  and less still if a tenth of the rows have it" jq -e '.stars.weight == .click.weight' <("$MTPS" config get few.yaml tasks)
finish

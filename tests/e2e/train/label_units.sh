#!/usr/bin/env bash
# A regression learns labels of any unit and offset, and its scale stays with its weights.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"

# The best RMSE of `amount` is 0.29, and that of a constant 0.87.
day() { # SEED
    awk -v seed="$1" 'BEGIN { srand(seed); print "user,item,guess,click,amount"
        for (n = 0; n < 4000; n++) {
            u = int(20 * rand()); i = int(20 * rand()); known = (u + i) / 10
            printf "u%d,i%d,%.1f,%d,%.3f\n", u, i, 1000 * known, rand() < 0.1 + u % 2 * 0.4 + i % 3 * 0.2, known + rand() - 0.5
        } }'
}
day 1 >old.csv && day 2 >new.csv && day 3 >test.csv
cat >m.yaml <<'YAML'
version: 2
data: {train: old.csv, eval: test.csv}
features: [{names: [user, item]}]
tables: {default: {dim: 4, optimizer: {adagrad: {lr: 0.1}}}}
tasks: {click: {label: click}, y: {label: 10000 + 1000 * amount, loss: mse}}
model: {type: share_bottom, bottom: {layers: [16]}, towers: {layers: [8]}}
train: {batch_size: 32, optimizer: {adam: {lr: 0.01}}}
cluster: {threads: 1}
YAML
train() { # RUN KEY=VALUE...
    local sets=("${@:2}")
    rm -rf "$1"
    expect_exit 0 "$*" "$MTPS" train -c m.yaml --run-dir "$1" "${sets[@]/#/--set=}"
}
figure() { jq ".eval.$2" "$1/result.json"; }
holds() { check "$1" awk "BEGIN { exit !($2) }"; }
learns() { holds "  learns the amount" "$(figure "$1" y.rmse) / ${2:-1000} < 0.36"; }
spares_click() { holds "  and the click" "$(figure "$1" click.auc) > $(figure alone click.auc) - 0.01"; }
scores() { "$MTPS" predict -q "$1" -i test.csv; }
hot() { train "$1" data.train=new.csv "hot_start={from: $2, mode: all}" "${@:3}"; }

# ---- cold starts ----

train alone tasks.y=null
for loss in mse huber; do
    for form in '0 0.00001' '1000000 1' '-500 30' '0 1000000000'; do
        read -r offset unit <<<"$form"
        train run "tasks.y={label: $offset + $unit * amount, loss: $loss}"
        learns run "$unit" && spares_click run
    done
done
for setting in tasks.click=null model.members=2 model.balance=uncertainty 'model={type: lr}' \
    'model={type: deepfm, bottom: {layers: [8]}}' 'tasks.y.loss_expression=abs(label - prediction)'; do
    train run train.epochs=2 "$setting" && learns run
done
train run tasks.click=null 'features=[{name: user}, {name: guess, kind: dense, transform: []}]' 'tasks.y.label=1000 * amount' \
    'model={type: blocks, output: sum, blocks: [{name: rest, mlp: {out: 1}, of: [user]}, {name: sum, add: {}, of: [guess, rest]}]}'
learns run

# ---- scoring ----

train first
scores first >first.csv
holds "predictions have the label's unit" "$(paste -d, test.csv first.csv |
    awk -F, 'NR > 1 { sum += (10000 + 1000 * $5 - $NF) ^ 2 } END { print sqrt(sum / 4000) }') < 360"
expect_exit 0 "a bundle" "$MTPS" export first -o bundle
same_bytes "  has the same scores" first.csv <(scores bundle)
train plain tasks.y.label=amount
expect_exit 0 "a bundle of labels of the usual size" "$MTPS" export plain -o plain-bundle
check "  needs nothing" test -z "$(grep -rl standardized_labels plain-bundle)"

# ---- hot starts ----

hot added alone && learns added && spares_click added
hot run first train.max_steps=0
same_bytes "  keeps the scores on other labels" first.csv <(scores run)
hot run first && learns run
hot run first 'tasks.y.label=amount / 1000' && learns run 0.001
hot run first 'tasks.y.present=amount > 2' train.max_steps=0
holds "  shifts the scores by the change of the mean" "($(paste -d, first.csv <(scores run) | awk -F, 'NR == 2 { print $NF - $(NF / 2) }') - \
    $(awk -F, 'FNR > 1 && NR == FNR { old += $5 / 4000 } FNR > 1 && NR > FNR && $5 > 2 { new += $5; n++ }
        END { print 1000 * (new / n - old) }' old.csv new.csv)) ^ 2 < 1"
sed '2,$s/[^,]*$//' new.csv >unlabelled.csv
hot run first data.train=unlabelled.csv train.max_steps=0
same_bytes "  keeps the scores without labels" first.csv <(scores run)

train raw tasks.y.standardize=false
check "  warns of its raw loss" grep -q 'task y: .*may drown the other tasks' "$err"
train run tasks.y.weight=0.5 && learns run && spares_click run
hot run raw && learns run

# The unit changes in the files, where no key shows it.
for file in new test; do awk -F, -v OFS=, 'NR > 1 { $5 = 1000 * ($5 - 2) } 1' $file.csv >large-$file.csv; done
large=(tasks.y.label=amount data.train=large-new.csv data.eval=large-test.csv)
hot run plain "${large[@]}"
check "  warns" grep -q 'labels vary by .*add task/y to hot_start.exclude' "$err"
hot run plain "${large[@]}" 'hot_start.exclude=[task/y]' && learns run
hot run plain "${large[@]}" hot_start.mode=sparse && learns run
hot run plain "${large[@]}" tasks.y.standardize=false
check "  blames no key that is unchanged" test -z "$(grep 'weight. of task y changed' "$err")"

# Labels that the loaded output could never reach restart it.
for form in '0 0 0 1000' '0 1 0 1000' '0 10000 0 10' '0 1 100000 1'; do
    read -r old_offset old_unit offset unit <<<"$form"
    for each in "old $old_offset $old_unit" "new $offset $unit" "test $offset $unit"; do
        read -r file a b <<<"$each"
        awk -F, -v OFS=, -v a="$a" -v b="$b" 'NR > 1 { $5 = sprintf("%.3f", a + b * $5) } 1' "$file.csv" >"moved-$file.csv"
    done
    train unmoved tasks.y.label=amount data.train=moved-old.csv
    hot run unmoved tasks.y.label=amount data.train=moved-new.csv data.eval=moved-test.csv
    learns run "$unit" && spares_click run
done
awk -F, -v OFS=, 'NR == 2 { $5 = 345678 } 1' new.csv >one-sale.csv
awk -F, -v OFS=, 'NR > 1 { $5 = 0 } 1' new.csv >no-sale.csv
awk -F, -v OFS=, 'NR > 1 { $5 = NR == 2 ? -9.5 : "" } 1' new.csv >one-label.csv
for file in one-sale no-sale one-label; do
    hot run first data.train=$file.csv train.max_steps=0
    same_bytes "  keeps the scores" first.csv <(scores run)
done
finish

#!/usr/bin/env bash
# What training computes, against the formulas of the docs written out once more (linear.awk): losses,
# weights of rows and tasks, missing labels, optimisers, schedules, clipping, and all that goes on
# over a resume or a hot start.
. "${TOP:?}/tests/e2e/lib.sh"
: "${out:?}"
awk 'BEGIN {
    print "user,tags,price,y,weight,length"
    for (i = 0; i < 48; i++) {
        tags = "t" i % 3; for (k = 0; k < i % 4; k++) tags = tags " t" (i + 2 * k) % 7
        price = i % 7 == 3 ? "" : (i * 13) % 29 / 4
        printf "u%d,%s,%s,%d,%g,%d\n", i % 5, tags, price, (i % 5 * 7 % 4 + (i * 13) % 29 / 10 > 2.2), 0.5 + i % 3, 3 + i % 9
    }
}' >rows.csv
# The same with a label in a quarter of the rows, and with times from 0 to 20.
awk -F, -v OFS=, 'NR > 1 && NR % 4 { $4 = "" } 1' rows.csv >few.csv
awk -F, -v OFS=, 'NR > 1 { $4 = (NR * 7) % 11 * 2 } 1' rows.csv >times.csv
awk -F, -v OFS=, 'NR > 1 { $4 = $3 + 0 } 1' rows.csv >slope.csv
cat >linear.yaml <<'YAML'
version: 1
name: linear
data: {train: {files: [rows.csv]}}
features:
  - {name: user}
  - {name: tags, split: " ", pool: mean}
  - {name: price, kind: dense, default: mean, transform: [log1p, minmax]}
tables: {default: {dim: 1, init: zero, optimizer: {sgd: {lr: 0.5}}}}
tasks: {y: {label: y}}
model: {type: lr}
train: {batch_size: 48, epochs: 6, optimizer: {sgd: {lr: 0.2}}}
YAML
train() { # RUN ARGS...
    "$MTPS" train -c linear.yaml --run-dir "runs/$1" -q "${@:2}"
}
agree() { # SENTENCE RUN "var=value ...": the run's scores are those of the formulas
    local data=rows.csv one vars=(-v steps=6 -v lr=0.5 -v dense_lr=0.2 -v start=0.1 -v opt=sgd)
    for one in $3; do
        if [[ $one == data=* ]]; then data=${one#data=}; else vars+=(-v "$one"); fi
    done
    run "$MTPS" predict --ckpt "runs/$2" --data "$data" -o scores.csv -q
    if [[ $3 == *loss=* ]]; then cp scores.csv got.csv; else without_factors "runs/$2" y <scores.csv >got.csv; fi
    awk -f "$TOP/tests/e2e/train/linear.awk" "${vars[@]}" "$data" >want.txt 2>n_cut.txt
    # Floats have 24 bits, and a few dozen roundings are on the way.
    if tail -n +2 got.csv | paste -d, - want.txt | awk -F, '
        { d = $1 - $2; d = d < 0 ? -d : d; size = $2 > 1 ? $2 : 1; if (!(d < 2e-5 * size)) bad++ }
        END { exit !(NR == 48 && !bad) }'; then
        verdict 0 "$1"
    else
        verdict 1 "$1" "$(tail -n +2 got.csv | paste -d' ' - want.txt | sed -n 1,4p | xargs)"
    fi
}
case_of() { # SENTENCE "var=value ..." ARGS...: a run of its own
    rm -rf runs/one
    run train one "${@:3}"
    agree "$1" one "$2"
}
tables() { echo "tables.default.optimizer=$1"; }
dense() { echo "train.optimizer=$1"; }
# At first the bias has no gradient but its rounding, which a small eps would make a whole step of.
adam=(--set "$(tables '{adam: {lr: 0.05, eps: 0.01}}')" --set "$(dense '{adam: {lr: 0.03, eps: 0.01}}')")
by_adam="opt=adam lr=0.05 dense_lr=0.03"

# ---- losses as expressions
case_of "a cross entropy by hand trains like the built-in one" "" \
    --set 'tasks.y.loss_expression="-label * log(prediction) - (1 - label) * log(1 - prediction)"'
case_of "twice that loss is like twice the learning rates" "lr=1 dense_lr=0.4" \
    --set 'tasks.y.loss_expression="2 * (log1p(exp(logit)) - label * logit)"'
expect_exit 64 "a loss that names a column is refused before any data is read" train column \
    --set 'tasks.y.loss_expression=price * logit' --set 'data.train={files: [absent.csv]}'
check "the message names the column" grep -q "but not 'price'" "${err:?}"
expect_exit 70 "a loss that is not finite stops the training" train infinite \
    --set 'tasks.y.loss_expression=logit / label' --set train.epochs=200

# ---- what data stats counts
awk -F, -v OFS=, 'NR > 1 && NR % 6 == 0 { $1 = "" } 1' few.csv >gaps.csv
expect_exit 0 "data stats" "$MTPS" data stats -c linear.yaml --json --set 'data.train={files: [gaps.csv]}' \
    --set 'tasks.y={label: y, row_weight: weight}'
part() { # NAME KEY...: numbers of one object
    local text name
    text=$(cat "$out")
    text=${text#*"\"$1\":{"}
    for name in "${@:2}"; do json "$name" <<<"${text%%\}*}"; done | xargs printf '%.6f '
}
column() { tail -n +2 gaps.csv | cut -d, -f"$1"; }
same "ids that are there, and different ones" "$(column 1 | sort | awk '$1 != "" { n++; if ($1 != last) d++; last = $1 }
    END { printf "%.6f %.6f %.6f ", n / NR, n, d }')" "$(part user fill values distinct)"
same "items of lists" "$(column 2 | tr ' ' '\n' | sort | awk '{ if ($1 != last) d++; last = $1 } END { printf "%.6f %.6f ", NR, d }')" \
    "$(part tags values distinct)"
same "numbers" "$(column 3 | awk '$1 != "" { n++; s += $1; if (n == 1 || $1 < low) low = $1; if ($1 > high) high = $1 }
    END { printf "%.6f %.6f %.6f %.6f ", n / NR, low, high, s / n }')" "$(part price fill low high mean)"
same "labels by their weight" "$(column 4,5 | awk -F, '$1 != "" { n++; s += $1 * $2; w += $2 } END { printf "%.6f %.6f %.6f ", n, s, s / w }')" \
    "$(part y rows sum rate)"

# ---- data and losses
case_of "six steps of gradient descent" ""
case_of "lists may be summed, numbers standardized" "pool=sum standard=1" \
    --set features.tags.pool=sum --set 'features.price.transform=[standardize]'
few=(--set 'data.train={files: [few.csv]}')
case_of "the loss is a mean over the rows that have a label" data=few.csv "${few[@]}"
case_of "rows count by their weight, a task by its own" "data=few.csv weighted=1 task_weight=3" "${few[@]}" \
    --set 'tasks.y={label: y, row_weight: weight, weight: 3}'
times=(--set 'data.train={files: [times.csv]}' --set "$(tables '{sgd: {lr: 0.05}}')" --set "$(dense '{sgd: {lr: 0.02}}')")
for loss in mse huber weighted_logistic log_mse; do
    case_of "loss: $loss" "data=times.csv loss=$loss lr=0.05 dense_lr=0.02" "${times[@]}" --set "tasks.y={label: y, loss: $loss, standardize: false}"
done
case_of "loss: completion" "data=times.csv loss=completion lr=0.05 dense_lr=0.02" "${times[@]}" \
    --set 'tasks.y={label: y, loss: completion, duration: length}'

# ---- optimisers and schedules
case_of "adagrad, with l2 on rows" "opt=adagrad l2=0.3" --set tables.default.l2=0.3 \
    --set "$(tables '{adagrad: {lr: 0.5, initial_accumulator: 0.1}}')" --set "$(dense '{adagrad: {lr: 0.2, initial_accumulator: 0.1}}')"
case_of "adam, with weight decay on weights, not on the bias" "$by_adam decay=2" "${adam[@]}" \
    --set train.optimizer.adam.weight_decay=2
cosine=(--set 'train.schedule={warmup_steps: 2, decay: {cosine: {floor: 0.1}}}')
case_of "a warm-up, then a cosine, for tables and the rest" "warmup=2 fall=cosine" "${cosine[@]}"
case_of "steps down every third update" "fall=step" --set 'train.schedule={decay: {step: {every: 3, factor: 0.5}}}'
# The label is the price: the first gradients are long, and the later ones short.
case_of "long gradients are scaled down, the short ones after them are not" \
    "data=slope.csv loss=mse lr=0.01 dense_lr=0.4 clip=1 steps=12 standard=1" --set 'data.train={files: [slope.csv]}' \
    --set 'tasks.y={label: y, loss: mse, standardize: false}' --set 'features.price.transform=[standardize]' --set "$(tables '{sgd: {lr: 0.01}}')" \
    --set "$(dense '{sgd: {lr: 0.4}}')" --set train.clip_norm=1 --set train.epochs=12
check "(of twelve there are both, $(cat n_cut.txt) long ones)" test "$(cat n_cut.txt)" -gt 2 -a "$(cat n_cut.txt)" -lt 10

# ---- what goes on
run train parts "${adam[@]}" "${cosine[@]}" --set train.max_steps=3
run train parts "${adam[@]}" "${cosine[@]}"
agree "a resumed run goes on with its schedule and its optimisers' state" parts "$by_adam warmup=2 fall=cosine"
run train day "${adam[@]}" "${cosine[@]}"
hot=("${adam[@]}" "${cosine[@]}" --set hot_start.from=runs/day --set hot_start.relearn=true)
after="$by_adam warmup=2 fall=cosine total=6 from=6"
run train all "${hot[@]}" --set hot_start.mode=all
agree "after a hot start the schedule begins anew, and adam's steps go on" all "$after steps=12"
run train third "${adam[@]}" "${cosine[@]}" --set hot_start.from=runs/all --set hot_start.relearn=true --set hot_start.mode=all
agree "also over a second one" third "$after steps=18"
run train sparse "${hot[@]}" --set hot_start.mode=sparse
agree "for the tables alone, when they alone are loaded" sparse "$after steps=12 reset=dense"
run train slow "${hot[@]}" --set hot_start.mode=all --set 'hot_start.freeze=[{names: [table/user], until: 2}]' \
    --set 'hot_start.lr_scale={lr/y/layer0/w/price: 0.25, "table/t*": 0.5, table/tags: 0.25}'
run train fresh "${hot[@]}" --set hot_start.mode=all --set 'hot_start.state={sparse: reset, dense: reset}'
agree "with their state reset the optimisers begin anew where the weights are" fresh "$after steps=12 reset=state"
agree "what is frozen learns from the step that is named, what is slowed down by its share" slow "$after steps=12 frozen=2 slow=0.25"
finish

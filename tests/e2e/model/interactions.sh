#!/usr/bin/env bash
# model.interactions: what it learns, which lists it refuses, and how hot starts add it.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
echo 'cluster: {threads: 1}' >>small.yaml
both='model.interactions=[user, item]'
funnel='model.funnel=[click, like]'

train() { # NAME KEY=VALUE...
    local sets=("${@:2}")
    expect_exit 0 "$1 trains" "$MTPS" train "${file:-small.yaml}" -q --run-dir "$1" "${sets[@]/#/--set=}"
}
scores() { "$MTPS" predict "$1" --data eval.csv -o - -q; }
largest_change() { # RUN RUN: in millionths
    paste -d, <(scores "$1") <(scores "$2") | awk -F, '
        NR > 1 { for (i = 1; i <= NF / 2; i++) if ((d = ($i - $(i + NF / 2)) ^ 2) > most) most = d }
        END { print NR == 1001 ? int(1e6 * sqrt(most)) : "no scores" }'
}
auc_is() { # TASK CONDITION, in the last training
    awk -v task="$1" "\$1 == task { ok = \$3 $2 } END { exit !ok }" "$out"
}

# ---- lists
refuses() { expect_error 64 "$2" "$1 is refused" "$MTPS" config check small.yaml --set "model.interactions=$1" "${@:3}"; }
refuses '[user, "itme*"]' "model.interactions.*itme"
expect_exit 64 "a misspelt name fails the check" "$MTPS" config check small.yaml --set 'model.interactions=[user, itme]'
expect_exit 64 "  and the training" "$MTPS" train small.yaml --run-dir typo --set 'model.interactions=[user, itme]'
check "  with the likely name" grep -q "did you mean 'item'" "$err"
train ablated "$both" 'features=[{name: user}, {name: item2, column: day}]'
refuses '[user, user]' 'needs two features'
train pattern 'model.interactions=["*"]'
train named 'model.interactions=[user, tags_sum, tags, item, day]'
same "a pattern stands for the id features" "$(digest named)" "$(digest pattern)"
expect_exit 0 "two workers train" ranks 3 "$MTPS" train small.yaml -q --servers 1 --run-dir spread --set 'model.interactions=["*"]'
same "the same model" "$(digest named)" "$(digest spread)"

# ---- hot starts keep the scores
for type in dnn share_bottom mmoe ple esmm aitm; do
    keys=("model.type=$type" "$funnel")
    [ $type != dnn ] || keys=(model.type=dnn tasks.like=null tasks.finish=null)
    [ $type != ple ] || keys+=(model.members=2)
    train $type "${keys[@]}"
    train $type-added "${keys[@]}" "$both" "hot_start={from: $type, mode: all}" train.max_steps=0
    same "$type keeps its scores when it gets products" 0 "$(largest_change $type $type-added)"
done
wider=("$both" model.type=mmoe "$funnel" tables.user.dim=12 tables.item.dim=12 'hot_start={from: mmoe, mode: all}' train.max_steps=0)
train wider "${wider[@]}"
same "embeddings that grow with the new products are padded" 0 "$(largest_change mmoe wider)"
expect_error 78 'dim is 12' "unless the file forbids it" "$MTPS" train small.yaml -q --run-dir strict "${wider[@]/#/--set=}" --set hot_start.resize=error
train two "$both"
train more 'model.interactions=["*"]' 'hot_start={from: two, mode: all}' train.max_steps=0
same "a longer list keeps the scores" 0 "$(largest_change two more)"
train none 'hot_start={from: two, mode: all}' train.max_steps=0
check "which depend on the products" test "$(largest_change two none)" -gt 1000

# ---- a feature that is removed, or is no id, takes its products with it
train absent 'model.interactions=[user, gone, item, price]'
same "a warning names each" 2 "$(grep -cE "no id feature '(gone|price)'" "$err")"
same "the other products stay" "$(digest two)" "$(digest absent)"
train alone 'model.interactions=[user, gone]' model.type=mmoe "$funnel"
same "one feature has no products" "$(digest mmoe)" "$(digest alone)"

# ---- --project takes the embeddings that no product reads, if there are any
projects() { # NAME WARNINGS KEY=VALUE...
    train "$1" "${@:3}" publish.project=true "follow.publish=$1-published"
    expect_exit 0 "  and is exported with --project" "$MTPS" export "$1" --project -o "$1-exported"
    same "  with $2 warnings" "$2" "$(grep -c 'does not speed up' "$err")"
    same "  the exported scores are right" 0 "$(largest_change "$1" "$1-exported")"
    same "  and so are the published ones" 0 "$(largest_change "$1" "$1-published")"
}
projects some 0 "$both" tables.item.dim=4
check "  the other embeddings are projected" grep -qa projected/day some-exported/*/model.mtps
projects all 1 'model.interactions=["*"]'
projects ensemble 1 "$both" model.members=2

# ---- Users like the items of their own half. A linear network cannot learn that.
tastes() { # SEED ROWS
    awk -v seed="$1" -v n="$2" 'BEGIN { srand(seed); print "user,item,click,like"
        while (n--) { u = int(40 * rand()); v = int(40 * rand()); fits = u % 2 == v % 2
            printf "u%d,i%d,%d,%d\n", u, v, fits, fits && rand() < 0.8 } }'
}
tastes 1 20000 >first.csv
tastes 2 20000 >second.csv
tastes 3 1000 >test.csv
file=tastes.yaml
cat >$file <<'YAML'
version: 2
data: {train: first.csv, eval: test.csv}
features: [user, item]
tasks: {click: {label: click}}
model: {type: share_bottom, bottom: {layers: []}, towers: {layers: []}}
train: {batch_size: 64}
cluster: {threads: 1}
YAML
train linear
check "a linear network learns no tastes" auc_is click '< 0.6'
train products "$both"
check "products do" auc_is click '> 0.95'
train narrow "$both" tables.item.dim=3
check "also with two dims" auc_is click '> 0.95'
train later "$both" data.train=second.csv 'hot_start={from: linear, mode: all}'
check "also when a hot start adds them" auc_is click '> 0.95'
train task "$both" data.train=second.csv 'hot_start={from: products, mode: all}' 'tasks.like={label: like}' train.max_steps=1
check "an added task has the learnt tastes at once" auc_is like '> 0.85'

# ---- a weight decay that keeps a model without products from learning is named
file=small.yaml
train decayed 'train.optimizer={adam: {lr: 0.01, weight_decay: 90}}' train.batch_size=32
advised=$(sed -n 's/.*has learnt almost nothing.* try \([0-9.]*\),.*/\1/p' "$err" | sed -n 1p)
train advised "train.optimizer={adam: {lr: 0.01, weight_decay: ${advised:-none}}}" train.batch_size=32
check "the advised weight decay lets it learn" auc_is click '> 0.9'
same "  without that warning" 0 "$(grep -c 'almost nothing' "$err")"
finish

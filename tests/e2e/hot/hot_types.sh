#!/usr/bin/env bash
# A hot start keeps what each type of model has learnt: tasks and features are added, moved and renamed, and the
# old tasks' scores stay, bit for bit.
# shellcheck disable=SC2046,SC2207 # shape prints several words
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/hot/hot_lib.sh"

# ---- adding a task preserves the function of the old ones
for type in share_bottom omoe mmoe cgc ple lr fm dnn wide_deep deepfm two_tower; do
    read -ra of_type <<<"$(shape "$type")"
    old_model "$type"
    for mode in sparse+shared all; do
        expect_exit 0 "$type with a third one, mode $mode, before the first step" train "$type-$mode" \
            "${of_type[@]}" --set "hot_start.from=runs/$type" --set "hot_start.mode=$mode" --set train.max_steps=0
        same_scores "the old tasks' scores are those of before" "$type" "$type-$mode" click finish
    done
    expect_exit 0 "$type, mode sparse" train "$type-sparse" "${of_type[@]}" \
        --set "hot_start.from=runs/$type" --set hot_start.mode=sparse --set train.max_steps=0
    differ "keeps no function" "$type" "$type-sparse" click
done

# ---- a retrieval task has no column among the linear weights
retrieves=($(shape wide_deep) --set 'tasks.next={retrieve: {item: item, user_side: {of: [user]}, item_side: {of: [item]}}}')
expect_exit 0 "wide_deep learns to retrieve too" train retrieves "${retrieves[@]}" "${old_tasks[@]}" --set train.max_steps=5
expect_exit 0 "and gets another task" train retrieves-all "${retrieves[@]}" --set train.max_steps=0 \
    --set hot_start.from=runs/retrieves --set hot_start.mode=all
same_scores "the old tasks' scores stay" retrieves retrieves-all click finish next

# ---- a task beside a funnel
for type in esmm aitm; do
    funnel=($(shape "$type") --set 'model.funnel=[click, like]')
    expect_exit 0 "$type learns a funnel" train "$type" "${funnel[@]}" --set tasks.finish=null --set train.max_steps=30
    expect_exit 0 "$type with a task beside it" train "$type-all" "${funnel[@]}" --set train.max_steps=0 \
        --set "hot_start.from=runs/$type" --set hot_start.mode=all
    same_scores "scores of both steps stay" "$type" "$type-all" click like 'like|click'
done

# ---- old tasks anywhere in the order, other features, tables and names
for type in ple lr wide_deep; do
    expect_exit 0 "$type: the new task may come first" train "$type-order" $(shape $type) --set train.max_steps=0 \
        --set "hot_start.from=runs/$type" --set hot_start.mode=all \
        --set 'tasks={like: {label: like}, click: {label: click}, finish: {label: "play >= length", present: "length > 0"}}'
    same_scores "and the scores stay" "$type" "$type-order" click finish
done
expect_exit 0 "a task of wide_deep gets another name, the other goes" train wide-renamed $(shape wide_deep) \
    --set train.max_steps=0 --set hot_start.from=runs/wide_deep --set hot_start.mode=all \
    --set 'tasks={tap: {label: "play >= length", present: "length > 0"}}' --set 'hot_start.rename={task/tap: task/finish}'
same "and its scores go with it" "$(scores wide_deep finish | tail -n +2 | checksum)" "$(scores wide-renamed tap | tail -n +2 | checksum)"
expect_exit 0 "features turn round, one is new with a table of its own" train mmoe-features $(shape mmoe) \
    --set train.max_steps=0 --set hot_start.from=runs/mmoe --set hot_start.mode=sparse+shared --set 'features=[
    {name: price, kind: dense, default: mean, transform: [log1p, standardize]},
    {name: a_new_one, expr: "length % 7"}, {name: z_number, kind: dense, column: length},
    {name: tags, split: " ", pool: mean}, {names: [item, user]},
    {name: tags_sum, column: tags, split: " ", pool: sum, table: tags}, {name: day, expr: "day % 7"}]'
same_scores "and the scores stay" mmoe mmoe-features click finish
expect_exit 0 "a feature comes first of all, with a task" train ple-first $(shape ple) --set train.max_steps=0 \
    --set hot_start.from=runs/ple --set hot_start.mode=all --set 'features=[
    {name: a_new_one, expr: "length % 7"}, {names: [user, item]}, {name: tags, split: " ", pool: mean},
    {name: tags_sum, column: tags, split: " ", pool: sum, table: tags}, {name: day, expr: "day % 7"},
    {name: price, kind: dense, default: mean, transform: [log1p, standardize]}]'
same_scores "and the scores stay" ple ple-first click finish
for cross in '{layers: 2}' '{layers: 2, rank: 3}'; do
    expect_exit 0 "crossed features $cross" train crossed $(shape mmoe) "${old_tasks[@]}" --set train.max_steps=20 \
        --set "model.cross=$cross"
    expect_exit 0 "with one more, and a new task" train crossed-more $(shape mmoe) --set train.max_steps=0 \
        --set hot_start.from=runs/crossed --set hot_start.mode=all --set "model.cross=$cross" \
        --set 'features=[{names: [user, item]}, {name: tags, split: " ", pool: mean}, {name: a_new_one, expr: "length % 7"},
        {name: tags_sum, column: tags, split: " ", pool: sum, table: tags}, {name: day, expr: "day % 7"},
        {name: price, kind: dense, default: mean, transform: [log1p, standardize]}]'
    same_scores "keep the scores" crossed crossed-more click finish
    rm -r runs/crossed runs/crossed-more
done
expect_exit 0 "a task, a feature and a table get other names" train cgc-renamed $(shape cgc) --set train.max_steps=0 \
    --set hot_start.from=runs/cgc --set hot_start.mode=all --set 'tasks={tap: {label: click}, like: {label: like},
    finish: {label: "play >= length", present: "length > 0"}}' \
    --set 'features.price={name: price_now, kind: dense, column: price, default: mean, transform: [log1p, standardize]}' \
    --set features.user.table=people \
    --set 'hot_start.rename={task/tap: task/click, feature/price_now: feature/price, table/people: table/user}'
same "and the scores go with them" "$(scores cgc click finish | tail -n +2 | checksum)" \
    "$(scores cgc-renamed tap finish | tail -n +2 | checksum)"
expect_exit 0 "two tasks change their names" train ple-swapped $(shape ple) --set train.max_steps=0 \
    --set hot_start.from=runs/ple --set hot_start.mode=all --set tasks.like=null \
    --set 'hot_start.rename={task/click: task/finish, task/finish: task/click}' \
    --set 'tasks={finish: {label: click}, click: {label: "play >= length", present: "length > 0"}}'
same "and their scores" "$(scores ple click finish | tail -n +2 | checksum)" "$(scores ple-swapped finish click | tail -n +2 | checksum)"
expect_exit 0 "a task is taken out" train ple-less $(shape ple) --set train.max_steps=0 --set hot_start.from=runs/ple \
    --set hot_start.mode=all --set tasks.like=null --set tasks.finish=null
expect_exit 0 "and trains on" train ple-less-on $(shape ple) --set train.max_steps=5 --set hot_start.from=runs/ple \
    --set hot_start.mode=all --set tasks.like=null --set tasks.finish=null

# ---- sparse works across types of models
for to in dnn share_bottom ple; do
    expect_exit 0 "rows of mmoe in $to" train "mmoe-to-$to" $(shape "$to") --set hot_start.from=runs/mmoe \
        --set hot_start.state.sparse=reset --set train.max_steps=10
done

expect_error 78 'no table or tensor of' "weights of lr are no embeddings" train lr-to-mmoe $(shape mmoe) --set hot_start.from=runs/lr
finish

#!/usr/bin/env bash
# tasks.TASK.own_dim: the embeddings that a task has for itself, and that a hot start gives a new one.
. "${TOP:?}/tests/e2e/lib.sh"

# Other users and items are liked than clicked. Only a pair says anything about `pair`.
day() { # SEED ROWS
    awk -v seed="$1" -v rows="$2" 'function draw(z) { return rand() < 1 / (1 + exp(-z)) }
        BEGIN { srand(9); for (k = 0; k < 200; k++) { a[k] = 2 * rand() - 1; b[k] = 4 * rand() - 2 }
            srand(seed); print "user,item,tags,seen,click,like,seconds,pair"
            for (n = 0; n < rows; n++) {
                u = int(100 * rand()); i = 100 + int(100 * rand())
                printf "u%d,i%d,t%d t%d,i%d i%d,%d,%d,%.2f,%d\n", u, i, i % 5, i % 7, 100 + n % 9, 100 + n % 4,
                    draw(a[u] + a[i]), draw(b[u] + b[i] - 1), 4 + b[u] + rand(), (u + i) % 2
            } }'
}
day 1 100000 >old.csv
day 2 4000 >new.csv
day 3 4000 >next.csv
day 4 2000 >test.csv
cat >m.yaml <<'YAML'
version: 2
data: {train: new.csv, eval: test.csv}
features: [{names: [user, item]}, {name: tags, split: " ", pool: mean}, {name: seen, split: " ", table: item}]
tables: {default: {dim: 4}}
tasks: {click: {label: click}, like: {label: like}}
model: {type: share_bottom, bottom: {layers: [8]}, towers: {layers: [4]}}
train: {batch_size: 64, lanes: 2}
cluster: {threads: 1}
YAML
train() { # RUN KEY=VALUE...
    local sets=("${@:2}")
    "$MTPS" train -c m.yaml --run-dir "$1" "${sets[@]/#/--set=}"
}
figure() { jq ".eval.$2.${3:-auc}" "$1/result.json"; }
holds() { check "$1" awk "BEGIN { exit !($2) }"; }
scores() { "$MTPS" predict -q --ckpt "$1" | tail -n +2 | cut -d, -f"${2:-1-}" | checksum; }
own_tables() { "$MTPS" ckpt show "$1" | awk '$1 == "table" && $2 ~ /^own_dim/ { print $2 }' | sort | xargs; }
own_rows() { "$MTPS" ckpt dump --table "own_dim/like/${2:-user}" "$1" | tail -n +2; }
of_like="own_dim/like/item own_dim/like/tags own_dim/like/user"

# ---- a task is added ----

expect_exit 0 "an old model" train old data.train=old.csv tasks.like=null
expect_exit 0 "a cold start" train cold
check "  has no such tables" test -z "$(own_tables cold)"
hot='hot_start={from: old, mode: all}'
expect_exit 0 "the plan" "$MTPS" hotstart plan -c m.yaml --set "$hot" --json
same "  has their memory" $((207 * 61)) "$(jq .own_embeddings.like.bytes "$out")"
expect_exit 0 "a hot start of no steps" train zero "$hot" train.max_steps=0
same "  leaves the old task's scores" "$(scores old 1)" "$(scores zero 1)"
expect_exit 0 "a hot start" train hot "$hot"
same "  gives the new task a table for each shared one" "$of_like" "$(own_tables hot)"
expect_exit 0 "own_dim: 0" train without "$hot" tasks.like.own_dim=0
check "  gives it none" test -z "$(own_tables without)"
holds "with them it learns much more" "$(figure hot like) > $(figure without like) + 0.1"
holds "  and no less than in a cold start" "$(figure hot like) >= $(figure cold like)"
holds "  at no cost to the old task" "$(figure hot click) > $(figure old click) - 0.004"
expect_exit 0 "without its loss" train unweighted "$hot" tasks.like.weight=0
same "  nothing trains them" 0 "$(own_rows unweighted | cut -d, -f4 | sort -u)"
frozen='hot_start.freeze=[{names: ["table/*", bottom, task/click]}]'
expect_exit 0 "all old parts frozen" train frozen "$hot" "$frozen" 'tasks.seconds={label: seconds, loss: mse}'
same "  the old scores stay" "$(scores old 1)" "$(scores frozen 1)"
holds "  and new tasks still learn" "$(figure frozen like) > 0.78 && $(figure frozen seconds rmse) < 0.8"
for dim in 1 4; do
    run train pair$dim "$hot" "$frozen" data.train=old.csv "tasks.like={label: pair, own_dim: $dim}"
done
holds "only wider ones learn pairs of ids" "$(figure pair1 like) < 0.6 && $(figure pair4 like) > 0.9"

# ---- later runs from the same file ----

expect_exit 75 "a pause on two threads" "$MTPS" train -c m.yaml --run-dir parts --set "$hot" --until 20 \
    --set cluster.threads=2
expect_exit 0 "  resumes on two servers" ranks 4 "$MTPS" train -c m.yaml --run-dir parts --servers 2
same "  to the same bits" "$(digest hot)" "$(digest parts)"
expect_error 78 'like.own_dim: 4 .* 0' "a resume cannot remove them" train parts tasks.like.own_dim=0
expect_exit 0 "the file still scores the run" "$MTPS" eval hot -c m.yaml
later=('hot_start={from: hot, mode: all}' data.train=next.csv)
keeps_scores() { # SENTENCE KEY=VALUE...
    rm -rf step0
    run train step0 "${later[@]}" train.max_steps=0 "${@:2}"
    same "$1 keeps the scores" "$(scores hot)" "$(scores step0 1,2)"
}
keeps_scores "the next hot start"
keeps_scores "a further task" tasks.pair.label=pair
keeps_scores "own_dim for an old task" tasks.click.own_dim=3
keeps_scores "a renamed task" tasks.like=null tasks.love.label=like 'hot_start.rename={task/love: task/like}'
keeps_scores "a renamed table" features.tags.table=words 'hot_start.rename={table/words: table/tags}'
sed 's/^features: \[/&{name: x, column: pair}, {name: y, column: user, table: user}, /' m.yaml >more.yaml
more=("$MTPS" train -c more.yaml --run-dir more "${later[@]/#/--set=}")
run "${more[@]}" --set train.max_steps=0
same "new features keep the scores" "$(scores hot)" "$(scores more)"
run "${more[@]}"
same "  and their own rows learn" 2 "$(own_rows more x | grep -vc ',0$')"
for change in tasks.like.label=pair tasks.like.own_dim=2 'hot_start.exclude=[table/user]' 'hot_start.exclude=[task/like]'; do
    rm -rf step0
    run train step0 "${later[@]}" train.max_steps=0 "$change"
    same "$change restarts them" "$of_like 0" "$(own_tables step0) $(own_rows step0 | wc -l)"
done
expect_exit 0 "they can be removed" train removed "${later[@]}" tasks.like.own_dim=0
check "  with a warning" grep -q 'own_dim/like is skipped' "$err"
expect_exit 0 "admission" train admitted "$hot" tables.user.admit.min_count=1000
same "  is that of the shared table" 0 "$(own_rows admitted | wc -l)"
mixed=("${later[@]}" tasks.pair.label=pair tasks.click.own_dim=4 train.lanes=4 train.staleness=2 train.fresh_steps=3
    train.epochs=2 tables.user.admit.min_count=20 tables.user.id_dropout=0.1 tables.item.evict.each_epoch=true)
expect_exit 0 "tables with the same keys, but other rows" train mixed "${mixed[@]}"
expect_exit 0 "  on two workers" ranks 3 "$MTPS" train -c m.yaml --run-dir spread "${mixed[@]/#/--set=}"
same "  have the same bits" "$(digest mixed)" "$(digest spread)"
expect_exit 0 "erasing a user" "$MTPS" forget parts --id user=u7
same "  erases that row too" 99 "$(own_rows parts | wc -l)"

# ---- bundles ----

largest_gap() { paste -d, "$1" "$2" | awk -F, 'NR > 1 { d = ($2 - $4) ^ 2; if (d > most) most = d } END { print sqrt(most) }'; }
"$MTPS" predict -q --ckpt hot -o want.csv
for form in --rows=f32:0 --rows=int8:0.01 --project:1e-5; do
    rm -rf bundle got.csv
    run "$MTPS" export hot -o bundle "${form%:*}"
    run "$MTPS" predict --bundle bundle -i test.csv -o got.csv
    holds "a bundle with ${form%:*} has the scores" "$(largest_gap want.csv got.csv) <= ${form#*:} && $code == 0"
done
cat >ranks.py <<'PY'
"""Ranking splits the work by user and item, and must still give the scores of whole rows."""
import mtps_infer

user, items = {"user": "u3", "seen": "i101"}, [{"item": f"i{i}", "tags": f"t{i % 9} t1"} for i in range(90, 130)]
with mtps_infer.Model("bundle") as model:
    whole = model.score([user | item for item in items])
    for ranked in (model.rank(user, items, by="like") for _ in range(2)):
        assert len(ranked) == len(items)
        assert all(abs(entry["scores"]["like"] - whole[entry["index"]]["like"]) < 1e-5 for entry in ranked)
PY
ranks_alike() { # RUN EXPORT-OPTION...
    local library=${BUILD:?}/serve/libmtps_infer.so
    have python3 || return 0
    if nm -D "$library" | grep -E '__(asan|tsan)_init' >/dev/null; then
        skip_cases "ranking in Python, which lacks a sanitizer's runtime"
        return
    fi
    rm -rf bundle
    run "$MTPS" export "$@" -o bundle
    expect_exit 0 "the bundle of $* ranks by its scores" env MTPS_INFER_LIBRARY="$library" \
        PYTHONPATH="$TOP/serve/python" python3 -B ranks.py
}
ranks_alike hot
ranks_alike hot --project
expect_exit 0 "ESMM with two members" train esmm model.type=esmm 'model.funnel=[click, like]' model.members=2 \
    'tasks.like={label: click and like, own_dim: 1}' tasks.click.own_dim=2
same "  keeps the second step less likely" 2000 "$("$MTPS" predict -q --ckpt esmm | awk -F, 'NR > 1 && $2 <= $1' | wc -l)"
ranks_alike esmm

# ---- a task is added on rows that tables of rare ids have memorised ----

rare=(tables.user.evict.each_epoch=true train.epochs=2)
again='hot_start={from: rare, mode: all}'
expect_exit 0 "a model with each_epoch" train rare "${rare[@]}" tasks.like=null
expect_exit 0 "  gains a task on the same rows" train same "${rare[@]}" "$again"
check "  says what trains" grep -q 'only the new tasks train' "$err"
same "  keeps the old scores" "$(scores rare 1)" "$(scores same 1)"
holds "  and learns the task" "$(figure same like) > $(figure cold like) - 0.01"
stops=(data.valid.fraction=0.2 'train.early_stop={task: click, metric: logloss}' train.eval_every='5 steps')
expect_exit 0 "one that has validation rows" train split "${rare[@]}" "${stops[0]}" tasks.like=null
stops=("${rare[@]}" "${stops[@]}" 'hot_start={from: split, mode: all}')
expect_exit 0 "  gains a task and watches it" train watches "${stops[@]}" train.early_stop.task=like
check "  and says why the old task does not train" grep -qr 'loaded parts are frozen' watches/logs
expect_exit 75 "  or watches the frozen task, with a pause" "$MTPS" train -c m.yaml --run-dir stand-in "${stops[@]/#/--set=}" --until 10
expect_exit 0 "  and goes on" train stand-in "${stops[@]}"
same "  to the same model" "$(scores watches)" "$(scores stand-in)"
same "  and stores both decisions" 2 \
    "$(grep -cE '"train.early_stop.task": ."value": "like"|"hot_start.frozen.loaded parts": ."value": true' stand-in/decisions.json)"
expect_exit 0 "  gains a task that lacks the metric" train amount "${stops[@]}" 'tasks.like={label: seconds, loss: mse}'
holds "  and learns it" "$(figure amount like rmse) < 0.6"
for other in hot_start.relearn=true data.train=next.csv; do
    expect_exit 0 "with $other" train "$other" "${rare[@]}" "$again" "$other"
    different "  the old task trains too" "$(scores rare 1)" "$(scores "$other" 1)"
done

# ---- a followed job gains a task ----

mkdir log
follow=("$MTPS" train -c m.yaml --run-dir followed --follow --publish versions --set data.train=log
    --set data.eval=null --set follow.stop_when_idle=0 --set follow.complete=rename)
cp new.csv log/1.csv
expect_exit 0 "a followed job" "${follow[@]}" --set tasks.like=null
cp next.csv log/2.csv
expect_exit 0 "  gains a task" "${follow[@]}" --set hot_start.mode=all
cp test.csv log/3.csv
expect_exit 0 "  and goes on without hot_start" "${follow[@]}"
same "  with that task's tables" "$of_like" "$(own_tables followed)"
same "  which its versions have" "$("$MTPS" predict -q --ckpt followed -i test.csv | checksum)" \
    "$("$MTPS" predict -q --bundle versions -i test.csv | checksum)"
finish

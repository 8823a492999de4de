#!/usr/bin/env bash
# A short file is the same as the long one that a user would write for it, and a checkpoint keeps what
# the rows have settled.
. "${TOP:?}/tests/e2e/lib.sh"
rows 1 2000 >log.csv
cat >short.yaml <<'YAML'
data: {train: log.csv, eval: 0.2}
features: [user, item, tags, price]
tasks: [click, play]
model: ple
cluster: {threads: 1}
YAML
cat >long.yaml <<'YAML'
version: 2
data: {train: log.csv, eval: 20%}
features: [{name: user}, {name: item}, {name: tags, split: " ", pool: mean}, {name: price, bucketize: 32}]
tasks: {click: {label: click}, play: {label: play, loss: log_mse}}
model: {type: ple, experts: {own: 1, shared: 2, levels: 2, layers: [64]}, towers: {layers: [32]}}
cluster: {threads: 1}
YAML
shown() { "$MTPS" config show "$@" --set name=x 2>"$err" | sed 's/ *#.*//; s/"//g'; }
value_of() { local key=$1 && shift && shown "$@" | sed -n "s/^[ -]*$key: //p" | paste -sd ' '; }
task_names() { shown "$@" | sed -n '/^tasks:/,/^[a-z]/s/^  \([a-z]*\):.*/\1/p' | xargs; }

expect_exit 0 "a short file trains" "$MTPS" train short.yaml
check "  and names its column of numbers" grep -q 'hold numbers: price$' "$err"
check "  and gives its few rows more steps" grep -q ', 13 steps$' "$err"
expect_exit 0 "a penalty" "$MTPS" train short.yaml --run-dir counted --set tables.default.l2=0.001
check "  keeps the batch, and says that its steps are few" grep -q ' 2 steps, which may be too few' "$err"
expect_exit 0 "a chosen batch size" "$MTPS" train short.yaml --run-dir chosen --set train.batch_size=1024
same "  gets no such advice" 0 "$(grep -c 'which may be too few' "$err")"
expect_exit 0 "the long file trains" "$MTPS" train long.yaml
same "  the same model" "$(digest runs/long)" "$(digest runs/short)"
expect_exit 0 "three ranks train the short file" ranks 3 "$MTPS" train short.yaml --run-dir ranks --set train.lanes=1
same "  to the same model" "$(digest runs/long)" "$(digest ranks)"
expect_exit 0 "the run resumes" "$MTPS" train short.yaml --resume require --set train.epochs=2

# ---- shares
"$MTPS" predict runs/short -c short.yaml -o held.csv 2>"$err" >"$out"
held=$(($(wc -l <held.csv) - 1))
check "a fifth of 2000 rows is held out ($held)" test "$held" -gt 340 -a "$held" -lt 460
expect_exit 0 "data.holdout takes a share" "$MTPS" train short.yaml --run-dir all --set data.eval= --set data.holdout=0.2
check "  and gives metrics" grep -q '^click .*auc' "$out"
check "  on the rows that it names" grep -q '^on a random 20% of the rows' "$out"
same "  of the model that data.eval gives" "$(digest runs/long)" "$(digest all/holdout)"
same "the rows do not depend on the features or tasks" "$(value_of where short.yaml)" \
    "$(value_of where short.yaml --set 'features=[item]' --set 'tasks=[like]')"
same "a user's rows are divided" "$(value_of where short.yaml)" "$(value_of where short.yaml --set data.group=user)"
check "another group stays whole" grep -qE "concat\(coalesce\(concat\(.day.\), ''\)\)" <(shown short.yaml --set data.group=day)
expect_exit 0 "filters may read the hashed columns as numbers" "$MTPS" train short.yaml --run-dir filtered \
    --set 'data.train.where=play >= 0' --set 'data.valid.where=price > 10'
expect_exit 0 "a share of a log with times" "$MTPS" train short.yaml --run-dir timed --set 'data.time=20240300 + day'
"$MTPS" predict timed -c short.yaml --set 'data.time=20240300 + day' --keep day -o held.csv 2>"$err" >"$out"
same "  is its newest rows" "$(awk -F, 'NR > 1 && $1 >= 5 { print $1 }' log.csv)" "$(tail -n +2 held.csv | cut -d, -f1)"
expect_exit 0 "  and the run resumes" "$MTPS" train short.yaml --run-dir timed --set 'data.time=20240300 + day' --set train.epochs=2
same "data.valid takes a share" 0.1 "$(value_of fraction short.yaml --set data.valid=0.1)"
expect_error 64 'between 0 and 1, not 20' "20 is no share" "$MTPS" train short.yaml --set data.eval= --set data.holdout=20
expect_exit 64 "a mistyped column beside a share" "$MTPS" train short.yaml --run-dir typo \
    --set data.eval= --set data.holdout=0.2 --set 'features=[prize]'
same "  does not make it a condition" 0 "$(grep -c 'where 0.2' "$err")"
expect_error 64 'true for every row' "a share is no filter" "$MTPS" train short.yaml --set data.train.where=0.8
expect_error 65 'no row' "a filter that leaves nothing to hold out" "$MTPS" train short.yaml --run-dir none \
    --set data.eval= --set data.holdout=0.2 --set 'data.train.where=price < -1'
check "  is named as a cause" grep -q '^hint: .*data.train.where' "$err"
expect_error 64 'cannot be read before' "a pipe has no share" "$MTPS" train short.yaml --set data.train=-
expect_exit 0 "a quiet hot start with a share" "$MTPS" train -q short.yaml --run-dir quiet --set data.eval= --set data.holdout=0.2 \
    --set 'hot_start={from: all, mode: all}'
same "  stays quiet in both trainings" 0 "$(grep -c 'rows to train on' "$err")"

# A model has learnt most of the rows that another hash would hold out. The first file has more users, and the second more items.
pairs() { seq 20000 | awk -v day="$1" -v users="$2" -v items="$3" \
    'BEGIN { print "day,user,item,click" } { print day ",u" $1 % users ",i" $1 % items "," $1 % 2 }'; }
hashed() { shown short.yaml --set data.train=growing --set 'features=[user, item]' --set 'tasks=[click]' "$@" |
    grep -o 'hash([^%]*' | sed -n 1p | grep -oE 'user|item' | xargs; }
mkdir growing && pairs 1 500 300 >growing/1.csv
same "the most varied columns choose the test rows" "user item" "$(hashed)"
pairs 2 500 900 >growing/2.csv
same "  and stay when the log grows" "user item" "$(hashed)"
same "  and under a filter" "user item" "$(hashed --set 'data.train.where=day == 2')"

# ---- a checkpoint comes before the rows
rows 2001 2600 | awk -F, -v OFS=, 'NR > 1 { $5 = NR % 3; $8 = NR % 2 } 1' >next.csv
same "other rows would give other losses" "bce bce" "$(value_of loss short.yaml --set data.train=next.csv)"
expect_exit 0 "a hot start on them" "$MTPS" train short.yaml --run-dir next --set data.train=next.csv \
    --set 'hot_start={from: runs/short, mode: all}'
same "  keeps the losses and the buckets" "bce log_mse 32" "$(value_of loss next/config.yaml) $(value_of bucketize next/config.yaml)"
expect_exit 0 "a file of version 1 trains" "$MTPS" train long.yaml --set version=1 --run-dir old
expect_exit 0 "a hot start adds plain columns to it" "$MTPS" train short.yaml --run-dir new --set hot_start.from=old
same "  and reads values as before" as_written "$(value_of values new/config.yaml)"

# ---- columns
awk 'BEGIN { print "shop_id\tx\tcount\tv1\tv2\tclick"
    for (i = 1; i <= 300; i++) printf "%d\t%d\t%d\t[0.%d, 1.5]\t%d.5\t%d\n", i, 7 * i, i, i, i, i % 2 }' >kinds.tsv
printf 'data: {train: kinds.tsv}\nfeatures: "*"\ntasks: click\nmodel: lr\n' >kinds.yaml
same "each column of a pattern gets its own kind" "$(shown kinds.yaml --set version=2 --set data.train.format=tsv --set 'features=[{name: shop_id},
    {name: x}, {name: count, bucketize: 32}, {name: v1, kind: dense, width: 2}, {name: v2, bucketize: 32},
    {name: x_as_number, column: x, bucketize: 32}]')" "$(shown kinds.yaml)"
check "  and the doubtful one is named" grep -q 'are read as both: x$' "$err"
same "so does each of a range" "dense id" "$(value_of kind kinds.yaml --set 'features=[v1..2]')"
same "--set overrides a kind" "id id id dense" "$(value_of kind short.yaml --set features.price.kind=dense)"
awk 'BEGIN { print "a\tb\tclick"
    for (i = 1; i <= 3500; i++) printf "%d\t%d\t%d\n", 1000 + i % 100, -20 * log(i / 3501), i % 2 }' >kinds.tsv
shown kinds.yaml >"$out"
check "an amount with 30 rows a value is doubtful, but no such id" grep -q 'are read as both: b$' "$err"

# ---- tasks
with_tasks() { grep -v ^tasks short.yaml && printf 'tasks:%b\n' "$1"; }
want=$(shown short.yaml)
for form in '\n  click:\n  play:' ' {click: {}, play: play}' '\n  - click:\n  - name: play'; do
    with_tasks "$form" >form.yaml
    same "tasks:$form is the same" "$want" "$(shown form.yaml)"
done
printf 'include: short.yaml\ntasks:\n  play: null\n  absent: null\n  like:\n' >over.yaml
same "null removes a task, and a bare name adds one" "click like" "$(task_names over.yaml)"
printf 'tasks:\n  play:\n' >drop.yaml
echo 'include: [short.yaml, drop.yaml]' >over.yaml
same "a bare name keeps an included task" "click play" "$(task_names over.yaml)"
same "--set without a value removes it" click "$(task_names short.yaml --set tasks.play=)"

# ---- models
for model in lr fm dnn wide_deep deepfm share_bottom omoe mmoe cgc '{type: '{esmm,aitm}', funnel: [click, like]}' \
    '{type: two_tower, user: {features: user}, item: {features: [item, tags, price]}}'; do
    expect_exit 0 "$model needs no sizes" "$MTPS" config check short.yaml --set "model=$model" --set 'tasks=[click, like]'
done
same "a file with all sizes has two levels too" 2 "$(value_of levels long.yaml --set model.experts.levels=)"
check "no shipped file has one level" test -z "$(grep -rlw 'levels: 1' "$TOP/configs")"
expect_exit 0 "a short file is compared" "$MTPS" compare short.yaml --vary model.type=cgc,ple --seeds 1 --jobs 1
same "  which names the numbers once" 1 "$(grep -c 'hold numbers' "$err")"
same "  and only ple is the long file's model" 1 "$(find runs -mindepth 3 -name checkpoints -printf '%h\n' |
    while read -r dir; do digest "$dir"; done | grep -c "$(digest runs/long)")"
finish

#!/usr/bin/env bash
# `mtps train --from RUN` begins a new run from an older one, by the same rules as Python's add_task.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
small_data
echo 'cluster: {threads: 1}' >>small.yaml
train() { "$MTPS" train -q "$@"; }
get() { "$MTPS" config get "$1/config.yaml" "$2"; }
count_runs() { find runs -mindepth 1 -maxdepth 1 | wc -l; }
mkdir new likes elsewhere
rows 5001 6000 >new/1.csv
rows 6001 7000 >new/2.csv
cut -d, -f1-5,7 new/1.csv >likes/1.csv
train small.yaml --set tasks.like=null --publish served --set cluster.servers=3 \
    --set data.valid=0.2 --set 'train.early_stop={patience: 2}' >/dev/null
old=$(digest runs/small)

# ---- lanes ----

train small.yaml --set train.lanes=null --run-dir open >/dev/null && train open >/dev/null
train small.yaml --set train.lanes=1 --run-dir written >/dev/null
for pair in open:2 written:1; do
    expect_exit 0 "two workers go on from ${pair%:*}" train --from "${pair%:*}" --data new/1.csv --workers 2 --run-dir "${pair%:*}-next"
    same "  with these lanes" "${pair#*:}" "$(get "${pair%:*}-next" train.lanes)"
done

# ---- a new task on rows with all labels ----

expect_exit 0 "a task is added" train --from runs/small --add-task like --add-task 'long=play >= 10' --data 'new/*.csv'
added=$(echo runs/small-from-??????)
check "  and the model is not published" grep -q 'not published.*--publish served' "$err"
same "  so the old versions stay alone" "$(find served -maxdepth 1 -name '[0-9]*' | wc -l)" 1
same "  and so does the old run" "$(digest runs/small)" "$old"
same "a label may contain =" "$(get "$added" tasks.long.label)" '"play >= 10"'
same "the old job's servers are not inherited" "$(get "$added" cluster.servers)" '"auto"'
expect_exit 0 "the command is repeated" train --from runs/small/ --add-task like --add-task 'long=play >= 10' --data 'new/*.csv'
same "  and finds its run again" "$(count_runs)" 2
expect_exit 0 "a shell may expand the pattern, and ranks may train" \
    train --from runs/small --add-task like --add-task 'long=play >= 10' --data new/*.csv --workers 2
same "  another command gets another folder" "$(count_runs)" 3
same "  with the same model" "$(for run in runs/small-from-*; do digest "$run"; done | uniq | wc -l)" 1

expect_exit 0 "a numeric label is added from another folder" \
    env -C elsewhere "$MTPS" train -q --from ../runs/small --add-task watch=play --run-dir ../amount
different "  it gets a loss for numbers" "$(get amount tasks.watch.loss)" '"bce"'
same "  and early stopping follows it" "$(get amount train.early_stop.metric)" '"rmse"'

# ---- rows without the old labels ----

expect_exit 0 "rows may have only the new label" \
    train --from runs/small --add-task like --data likes --run-dir frozen --set follow.publish=null --set data.eval=null
same "  which needs no warning" "$(grep -cE 'has no column|has a label' "$err" || true)" 0
"$MTPS" predict -q runs/small eval.csv -o old.csv
"$MTPS" predict -q frozen eval.csv -o now.csv
same_bytes "  and keeps the old scores" old.csv <(cut -d, -f1,2 now.csv)
same "  while early stopping follows the new task" "$(get frozen train.early_stop.task)" '"like"'
cp -r frozen again
expect_exit 0 "such a run is trained anew" train again --fresh
same "  also without a warning" "$(grep -cE 'has no column|has a label' "$err" || true)" 0
expect_exit 0 "old tasks without labels and with a new network" \
    train --from runs/small --add-task like --data likes --load embeddings --run-dir taught
check "  learn the source's scores" jq -e '.task_rows.click | .labels == 0 and .scores > 0' taught/result.json
expect_exit 0 "  also where a file chooses what is loaded" \
    train small.yaml --from runs/small --data likes --set hot_start.mode=sparse --run-dir taught-by-file
check "  with the same table" jq -es '.[0].task_rows.click.labels == .[1].task_rows.click.labels' taught{,-by-file}/result.json

check "Python adds the same task" env PYTHONPATH="$TOP/serve/python" PYTHONDONTWRITEBYTECODE=1 MTPS_PROGRAM="$MTPS" \
    python3 -c 'import mtps; mtps.Run("runs/small").add_task("like", "likes", run_dir="python", workers=1)'
same "  and gets the same model" "$(digest python)" "$(digest frozen)"
check "  on its own ranks" test -e python/logs/rank-001.server.log

expect_exit 0 "Python takes any task's name, and thousands of files, but not an empty list" \
    env PYTHONPATH="$TOP/serve/python" PYTHONDONTWRITEBYTECODE=1 MTPS_PROGRAM="$MTPS" python3 -c '
import mtps
from mtps import hot
run, config = mtps.Run("runs/small"), hot.config_of("runs/small", "/")
assert "tasks.likes it" in hot.with_new_tasks(config, run.folder, {"likes it": "like"}, None, {}, {}, False)
assert len(hot.start_keys(config, run.folder, ["a.csv"] * 5000)["data.train.files"]) == 5000
try:
    run.add_task("like", [])
except mtps.Error as error:
    assert error.code == 64
else:
    raise AssertionError("the old rows were learnt")'

# ---- what is loaded ----

train --from runs/small --data new --load embeddings --run-dir embeddings >/dev/null 2>&1
same "--load embeddings leaves the network out" "$(get embeddings hot_start.mode)" '"sparse"'
train --from runs/small/checkpoints/step-* --data new --load network --run-dir network >/dev/null 2>&1
same "--load network leaves the tables out" "$(get network hot_start.exclude)" '["table/*"]'
train small.yaml --from runs/small --run-dir named >/dev/null
train small.yaml --set hot_start.from=runs/small --run-dir set >/dev/null
same "with a file, --from only names the source" "$(digest named)" "$(digest set)"

# ---- old cutoffs that drop all new rows ----

train small.yaml --set 'data.train.where=day < 8' --set 'data.eval={files: train.csv, where: day >= 8 and day < 10}' \
    --set 'data.valid={where: day == 7}' --run-dir cut >/dev/null
expect_error 65 'no row is left' "old cutoffs may drop all new rows" train --from cut --data new
check "  the hint shows them" grep -q 'data.train.where is .day < 8. and data.eval.where is' "$err"
read -ra options < <(sed -n 's/^hint: .*, add //p' "$err")
expect_exit 0 "  and its options work" train --from cut --data new "${options[@]}" --run-dir uncut
same "  without a test on learnt rows" "$(grep -c '^  eval:' uncut/config.yaml || true)" 0
check "  and so does Python's hint" env PYTHONPATH="$TOP/serve/python" PYTHONDONTWRITEBYTECODE=1 MTPS_PROGRAM="$MTPS" python3 -c '
import ast, mtps
try:
    mtps.Run("cut").add_task({"long": "play >= 10"}, "new")
except mtps.Error as error:
    keys = ast.literal_eval(error.hint.partition("pass set=")[2])
mtps.Run("cut").add_task({"long": "play >= 10"}, "new", set=keys)'

# ---- refusals ----

expect_error 64 'holds one that did not begin from' "the source is not trained in place" train small.yaml --from runs/small
expect_error 64 'holds one that did not begin from' "nor is another run continued" train --from named --run-dir set
expect_error 64 "has a task 'click' already" "a task's name must be new" train --from runs/small --add-task click=like
expect_error 64 'expected NAME=LABEL' "an expression needs a name" train --from runs/small --add-task 'like==1'
expect_error 64 'expected NAME=LABEL' "  also with another comparison" train --from runs/small --add-task 'play>=10'
expect_error 64 "^error: --add-task: .*no column 'liked'" "a wrong column is blamed on its option" train --from runs/small --add-task like=liked
rows 7001 7100 >new/3.csv
expect_error 78 'was added' "a further file does not change a finished run" train --from runs/small --add-task like --add-task 'long=play >= 10' --data 'new/*.csv'
check "  and --fresh repeats the hot start" grep -q 'add --fresh to repeat the hot start.*in place)$' "$err"
expect_error 64 'no run directory' "a bundle has no configuration" train --from served/1
expect_error 64 'requires --from' "--add-task needs a source" train small.yaml --add-task like
finish

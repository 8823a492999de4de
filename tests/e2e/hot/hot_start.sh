#!/usr/bin/env bash
# A hot start adds a task as its plan says, and gives the same bits in any layout and after a resume.
# shellcheck disable=SC2046,SC2207 # shape prints several words
. "${TOP:?}/tests/e2e/lib.sh"
. "$TOP/tests/e2e/hot/hot_lib.sh"
old_model ple

# ---- the plan, dry and at the start of a training
expect_exit 0 "a dry run" plan $(shape ple) --from runs/ple --set hot_start.mode=all --json
cp "$out" dry.json
check "leaves no run behind" test ! -e runs/small
expect_exit 0 "(the training)" train planned $(shape ple) --set hot_start.from=runs/ple --set hot_start.mode=all \
    --set train.max_steps=0
check "the run directory holds the same report, and the same decisions about it" python3 -c 'import json, sys
plan, report, run = (json.load(open(path)) for path in sys.argv[1:])
assert plan.pop("decisions")["hot_start.loaded"] == run["decisions"]["hot_start.loaded"]
assert plan.pop("task_rows")["like"]["labels"] == 4000  # a run without steps chooses no rows
assert plan == report' dry.json runs/planned/{hot_start,decisions}.json
expect_exit 0 "as lines" plan $(shape ple) --from runs/ple --set hot_start.mode=all
check "every part is there" grep -q '^initialised  tower/like .* new task$' "$out"
check "with the share of ids" grep -qE '^feature  user +100.00 % of 211 ids  100.00 % of 4000 lookups$' "$out"
expect_exit 0 "(half of the users)" train half $(shape ple) "${old_tasks[@]}" --set train.max_steps=20 \
    --set "data.train={files: [train.csv], where: 'user < \"u2\"'}"
expect_exit 0 "a plan from them" plan $(shape ple) --from runs/half
check "shows what is not covered" grep -qE '^feature  user +[1-9][0-9]?\.[0-9]+ % of 211 ids' "$out"
cp -r runs/half 'odd ${name} "1"'
expect_exit 0 "any name of a folder will do" plan $(shape ple) --from 'odd ${name} "1"'

# ---- the same bits in any layout, also after more steps
hot=($(shape ple) --set hot_start.from=runs/ple --set hot_start.mode=all --set train.max_steps=12
    --set 'hot_start.perturb={table/item: {shrink: 0.9, noise: 0.01}, "expert/*": {shrink: 0.8, noise: 0.02}}'
    --set hot_start.rows.min_count=2)
expect_exit 0 "a hot start in one process" train one "${hot[@]}" --set cluster.threads=1
expect_exit 0 "with four threads" train threads "${hot[@]}" --set cluster.threads=4
expect_exit 0 "on 2 servers and 3 workers" ranks 5 "$MTPS" train -c small.yaml --set data.eval=null \
    --servers 2 --run-dir runs/ranks -q "${hot[@]}"
same "the model is the same" "$(digest runs/one)" "$(digest runs/threads)"
same "everywhere" "$(digest runs/one)" "$(digest runs/ranks)"
expect_exit 0 "without noise" train plain "${hot[@]}" --set hot_start.perturb=null
different "it is another one" "$(digest runs/one)" "$(digest runs/plain)"

# ---- position starts anew, state is kept; a resumed run does not start again
expect_exit 0 "a day of 10 steps" train day "${hot[@]}" --set train.max_steps=10
cp -r runs/ple runs/gone
expect_exit 0 "starts hot, stops after 4 steps" train parts $(shape ple) --set hot_start.from=runs/gone \
    --set hot_start.mode=all --set train.max_steps=4
rm -r runs/gone
expect_exit 0 "and goes on when the source is gone" train parts $(shape ple) --set hot_start.from=runs/gone \
    --set hot_start.mode=all --set train.max_steps=12
expect_exit 0 "(uninterrupted)" train whole $(shape ple) --set hot_start.from=runs/ple --set hot_start.mode=all \
    --set train.max_steps=12
same "with the bits of the uninterrupted one" "$(digest runs/whole)" "$(digest runs/parts)"

# ---- frozen, slowed down, opened on a schedule: kept by a resumed run, in any layout
slow=($(shape ple) --set hot_start.from=runs/ple --set hot_start.mode=all --set hot_start.new_task.only_new=3
    --set hot_start.new_task.ramp=4 --set hot_start.new_task.open=5 --set hot_start.new_task.gate=click
    --set 'hot_start.freeze=[{names: [table/user, tower/finish], until: 8}]' --set 'hot_start.lr_scale={task/click: 0.1}')
expect_exit 0 "a schedule of 12 steps" train slow "${slow[@]}" --set train.max_steps=12
expect_exit 0 "stopped in it" train slow-parts "${slow[@]}" --set train.max_steps=4
expect_exit 0 "and resumed on 2 servers and 2 workers, without the key" ranks 4 "$MTPS" train -c small.yaml --servers 2 \
    --set data.eval=null --run-dir runs/slow-parts -q $(shape ple) --set train.max_steps=12
same "gives the same model" "$(digest runs/slow)" "$(digest runs/slow-parts)"
expect_exit 0 "up to step 3" train slow-3 "${slow[@]}" --set train.max_steps=3
same_scores "the old tasks' scores have not moved" ple slow-3 click finish
expect_exit 0 "a step later" train slow-4 "${slow[@]}" --set train.max_steps=4
differ "they have" ple slow-4 click

expect_exit 0 "a start from the middle of the opening" train slow-on $(shape ple) --set hot_start.from=runs/slow-4 \
    --set hot_start.mode=all --set train.max_steps=6
expect_exit 0 "and one that stops" train slow-on-parts $(shape ple) --set hot_start.from=runs/slow-4 \
    --set hot_start.mode=all --set train.max_steps=2
expect_exit 0 "and resumes" ranks 3 "$MTPS" train -c small.yaml --servers 1 --set data.eval=null \
    --run-dir runs/slow-on-parts -q $(shape ple) --set train.max_steps=6
same "gives the same model" "$(digest runs/slow-on)" "$(digest runs/slow-on-parts)"
finish

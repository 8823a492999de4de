#!/usr/bin/env bash
# After hot_start.rename, a task goes on as it would have under its old name. The argument `all` adds more kinds of models.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"

day() { # NUMBER [AWK]: the program may change a row before it is printed
    awk -v d="$1" 'BEGIN { srand(d); print "ts,user,item,c,l,a"
        for (n = 0; n < 600; n++) { u = int(rand() * 40); i = int(rand() * 30)
            c = rand() < .15 + i / 40; l = c && rand() < .1 + u / 50; a = 1 + i / 5 + rand(); '"${2:-}"'
            printf "%d,u%d,i%d,%d,%d,%.2f\n", 1700006400 + 86400 * d + 140 * n, u, i, c, l, a } }'
}
job() { # TEMPLATE X Y [RENAME]: the template has the tasks X and Y
    {
        echo 'version: 2
cluster: {threads: 1}
data: {train: log, time: ts, user: user}
features: [{names: [user, item]}]
train: {batch_size: 50, lanes: 2, optimizer: {adam: {lr: 0.02}}}'
        sed "s/X/$2/g; s/Y/$3/g" <<<"$1"
        echo "hot_start: {mode: all, rename: {${4:-}}}"
    } >job.yaml
}
night=("$MTPS" retrain -q job.yaml --hot --test test.csv --publish served --runs runs --json --set guard.tolerance=0.5)
arrive() { mv test.csv "log/$(($1 - 1)).csv" && day "$@" >test.csv; } # DAY [AWK]
begin() { # TEMPLATE: the first night, which `restore` returns to
    rm -rf log runs served saved && mkdir log saved
    day 1 >log/1.csv && day 2 >log/2.csv && day 3 >test.csv && job "$1" click like
    expect_exit 0 "a first night" "${night[@]}"
    arrive 4 && cp -a log test.csv runs served saved
}
restore() { rm -rf log runs served && cp -a saved/* .; }
outcome() { # X Y [OPTION...]: the night's exit code, and its metrics and comparison without the names
    local code=0
    "${night[@]}" "${@:3}" >"$out" 2>"$err" || code=$?
    echo "$code $(jq -c --arg x "$1" --arg y "$2" '[.test.eval, .comparison.tasks | .[$x], .[$y]]' "$out" | checksum)"
}
# Two nights give the same with and without the new names. With `stays`, the second night still has the entries.
goes_on() { # SENTENCE TEMPLATE X Y RENAME [stays|goes] [OPTION...]
    local plain
    restore && job "$2" click like
    plain=$(outcome click like "${@:7}" && arrive 5 && outcome click like "${@:7}")
    restore && job "$2" "$3" "$4" "$5"
    same "$1" "$plain" "$(outcome "$3" "$4" "${@:7}" && arrive 5 && { [ "${6:-}" = stays ] || job "$2" "$3" "$4"; } && outcome "$3" "$4" "${@:7}")"
    same "  in nights that are published" "0 0" "$(cut -d' ' -f1 <<<"$plain" | xargs)"
}
rename='task/ctr: task/click' swap='task/click: task/like, task/like: task/click'

funnel='tasks: {X: {label: c}, Y: {label: l, tower: {layers: [4]}}}
model: {type: esmm, funnel: [X, Y], bottom: {layers: [8]}, towers: {layers: [8]}}'
begin "$funnel"
goes_on "a step of a funnel is renamed" "$funnel" ctr like "$rename" goes
goes_on "two tasks swap their names" "$funnel" like click "$swap" stays

restore && job "${funnel/label: c/label: tap}" ctr like "$rename" && sed -i '1s/,c,/,tap,/' log/* test.csv
run "${night[@]}"
same "the label's column may be renamed with its task" 1200 "$(jq '.decisions["rows.skipped"].value' runs/current/decisions.json)"
restore && job "$funnel" click like
run "${night[@]}" --set 'tasks.good.label=a > 4' --set 'hot_start.rename={task/good: task/click}'
same "a task that only borrows another one's weights is new" '0 ["good"]' \
    "$(jq '.decisions["rows.skipped"].value' runs/current/decisions.json) $(jq -c '[.. | .new_tasks? | objects | keys[]]' "$out")"

restore && job "${funnel/label: l/label: c and a > 7.3}" click rare 'task/rare: task/like'
expect_exit 0 "a task for a rarer event may replace an old one" "${night[@]}"
job "${funnel/label: l/label: c and a > 7.3}" click rare && sed -i /^hot_start/d job.yaml && arrive 5
expect_exit 0 "  and the old one's labels do not judge it later" "${night[@]}"
restore && job 'tasks: {X: a}
model: {type: share_bottom, bottom: {layers: [8]}, towers: {layers: [8]}}' spend - 'task/spend: task/click'
expect_exit 0 "an amount may replace a binary task" "$MTPS" train -q job.yaml --run-dir spend --set hot_start.from=runs/served \
    --set hot_start.relearn=true
same "  and gets its loss from the rows" '"mse"' "$("$MTPS" config get spend/config.yaml tasks.spend.loss)"

# Only the earlier tests show that the clicks are lost.
lose_clicks() { day $(($1 - 1)) 'c = l = 0' >"log/$(($1 - 1)).csv" && day "$1" 'c = l = 0' >test.csv; }
restore && job "$funnel" ctr like "$rename" && lose_clicks 4
expect_exit 65 "a renamed task's lost labels are noticed" "${night[@]}"
check "  under its new name" grep -q 'no positive label of task ctr' "$err"
restore && job "$funnel" like click "$swap" && day 4 'c = l = 0' >test.csv && lose_clicks 4 && run "${night[@]}"
day 3 >log/3.csv && day 4 >test.csv
expect_exit 0 "a swap is published after a refused night" "${night[@]}"
same "  and the earlier tests have it once" true "$(jq 'map(.labels | .like > .click) | length > 1 and all' runs/tests)"

restore && job "$funnel" ctr like "$rename"
begun=("$MTPS" train -q job.yaml --run-dir begun --set hot_start.from=runs/served)
skipped_again() { rm -r begun/checkpoints begun/result.json && run "${begun[@]}" && jq '.decisions["rows.skipped"].value' begun/decisions.json; }
run "${begun[@]}"
same "a hot start without a checkpoint skips the same rows again" 1200 "$(skipped_again)"

single='tasks: {X: {label: c}}
model: {type: dnn, bottom: {layers: [8]}}'
follow=("$MTPS" train -q job.yaml --set 'follow={complete: rename, stop_when_idle: 0}' --follow --run-dir job --publish live)
rm -rf log && mkdir log && job "$single" click - && sed -i /^hot_start/d job.yaml
for d in 1 2 3 4 5 6; do day $d >log/$d.csv; done
expect_exit 0 "a job follows a log" "${follow[@]}"
job "$single" ctr - "$rename" && day 7 'c = rand() < .03' >log/7.csv && day 8 >log/8.csv
expect_exit 0 "  and restarts with a renamed task" "${follow[@]}"
same "  whose usual rate its guard still knows" "log/7.csv label_rate" \
    "$(jq -r 'select(.kind == "pass" and .aside) | "\(.files[0].path) \(.rule)"' job/journal/*.jsonl)"
job "${single/label: c/label: a > 7.3}" rare - 'task/rare: task/ctr' && day 9 >log/9.csv
expect_exit 0 "  and then with a task for a rarer event" "${follow[@]}"
same "  which that rate does not judge" log/7.csv "$(jq -r 'select(.kind == "pass" and .aside) | .files[0].path' job/journal/*.jsonl)"

[ "${1:-}" = all ] || { finish; exit; }

begin "$single"
goes_on "the only task is renamed, and still compared" "$single" ctr - "$rename" stays
goes_on "  also together with another seed" "$single" ctr - "$rename" goes --set seed=5
for model in '{type: lr}' '{type: deepfm, bottom: {layers: [8]}}' '{type: ple, members: 2}' '{type: aitm, funnel: [X, Y]}' \
    '{blocks: [{name: bottom, of: [user, item], mlp: {layers: [8]}}, {name: tower, for: [X, Y], of: [bottom], mlp: {layers: [4]}},
        {name: logit, for: tasks, of: [tower/X], mlp: {out: 1}}], output: [logit]}'; do
    template="tasks: {X: {label: c}, Y: {label: l, own_dim: 2}}
model: $model"
    [ "$model" != '{type: lr}' ] || template=${template/, own_dim: 2/}
    begin "$template"
    goes_on "both tasks of ${model:0:20} are renamed" "$template" ctr fav "$rename, task/fav: task/like" stays
done
amount='tasks: {X: c, Y: a}
model: {type: share_bottom, bottom: {layers: [8]}}'
begin "$amount"
goes_on "an amount in a short form is renamed" "$amount" click spend 'task/spend: task/like' stays
goes_on "  while the dense tensors are frozen" "$amount" click spend 'task/spend: task/like' stays --set 'hot_start.lr_scale={task/*: 0}'
# The counts of learnt labels keep a night from training from scratch, once old labels have expired.
begin "$funnel" && job "$funnel" click fav 'task/fav: task/like' && run "${night[@]}"
job "$funnel" click fav && sed -i /^hot_start/d job.yaml && arrive 5
for d in 1 2; do day $d 'l = 0' >log/$d.csv; done
run "${night[@]}"
check "a later night knows which labels a renamed task has had" grep -q 'labels that task fav has learnt are gone' "$err"
feed='tasks: {X: {label: c, retrieve: {item: item, seen: none}}, Y: {label: l, retrieve: {}}}'
begin "$feed"
goes_on "a later retrieval task is renamed" "$feed" click fav 'task/fav: task/like' stays
goes_on "the first retrieval task is renamed" "$feed" ctr like "$rename" stays
finish

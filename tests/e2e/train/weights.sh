#!/usr/bin/env bash
# The metrics of tasks under named scores, and mtps weights. weights.py has the definitions.
. "${TOP:?}/tests/e2e/lib.sh"
reference() { python3 "$TOP/tests/e2e/train/weights.py" "$@"; }
reference write_data
cat >my.yaml <<'YAML'
version: 2
name: my
data: {train: train.csv, valid: {files: [valid.csv]}, eval: eval.csv, group: user}
features: [{name: item}]
tasks:
  click: {label: click}
  like: {label: like, row_weight: w}
  coin: {label: coin}
  watch: {label: watch, loss: mse}
model: {type: lr}
train: {batch_size: 64}
metrics: {top_k: [3]}
ranking:
  scores:
    feed: 'click * pow(like, a) * pow(if(tab == "feed", boost, boost / boost), b)'
    plain: "click * c"
  params: {a: 1, b: 0.5, c: 2}
YAML

# ---- metrics ----

expect_exit 0 "a training with named scores" "$MTPS" train -c my.yaml --json
cp "$out" train.json
for split in valid eval; do
    expect_exit 0 "its predictions for $split.csv" "$MTPS" predict --ckpt runs/my --data $split.csv -o $split.scores.csv
done
expect_exit 0 "it reports the metrics of their definitions" reference check_metrics train.json eval
same "also in metrics.jsonl" "valid eval" "$(grep feed.ndcg@3 runs/my/metrics.jsonl | while read -r line; do json kind <<<"$line"; done | uniq | xargs)"
expect_exit 0 "eval on the validation rows" "$MTPS" eval runs/my --on valid --json
cp "$out" valid.json
expect_exit 0 "reports them too" reference check_metrics valid.json valid
expect_exit 0 "eval by a value that all rows have" "$MTPS" eval runs/my --by 'item >= 0' --json
cp "$out" one.json
same "repeats them in the slice" 1 "$(grep -oE '"feed.gxauc":[0-9.]+' one.json | uniq | wc -l)"
expect_exit 0 "eval on two workers" ranks 3 "$MTPS" eval runs/my --by 'item >= 0' --json
check "gives the same bytes" cmp one.json "$out"
expect_exit 0 "an export" "$MTPS" export --ckpt runs/my -o bundle
expect_exit 0 "predict with the bundle" "$MTPS" predict --bundle bundle -o bundle.csv --json
cp "$out" bundle.json
expect_exit 0 "reports them too" reference check_metrics bundle.json eval
# As floats, these scores would all be equal, or too large. They rise with `click`.
extreme=(--set ranking=null --set 'ranking.scores={boosted: 1e8 + click * c, huge: 1e60 * click}' --set ranking.params.c=1)
for model in --ckpt=runs/my --bundle=bundle; do
    [ "$model" = --bundle=bundle ] && command=(predict -o extreme.csv) || command=(eval)
    expect_exit 0 "extreme scores of $model" "$MTPS" "${command[@]}" "$model" "${extreme[@]}"
    same "are measured before they are rounded" "3 3" \
        "$(grep '^click ' "$out" | grep -oE '(gauc|ndcg@3) [0-9.]+' | sort | uniq -c | awk '{ print $1 }' | xargs)"
done
expect_exit 0 "a search among such scores" \
    "$MTPS" weights runs/my "${extreme[@]}" --score boosted --baseline click --maximize like --range c=1:2 --trials 20
check "finds the order of click in them" grep -qE '^click.gauc +[0-9.]+ \+0.00000 ' "$out"
expect_exit 0 "eval as text" "$MTPS" eval runs/my
check "has them in each task's line" grep -q '^like .* feed.gauc 0.* feed.ndcg@3 0.* plain.gauc 0.* rows' "$out"
expect_exit 0 "eval without groups" "$MTPS" eval runs/my --set data.group=null --set metrics=null
check "has none" test "$(grep -c feed "$out")" = 0
expect_exit 0 "a training in one pass" "$MTPS" train -c my.yaml --run-dir once --set data.one_pass=true \
    --set data.valid=null --set 'data.valid={fraction: 0.2}' --set data.eval=null
check "has them for its validation rows" grep -q '^like .* feed.gauc 0' "$out"
expect_exit 0 "a comparison of weights" "$MTPS" compare -c my.yaml --vary ranking.params.a=0,2 --seeds 1 --out study
check "tells them apart" awk -F, '$(NF - 2) == "like" && $(NF - 1) == "feed.gauc" { v[n++] = $NF }
    END { exit !(n == 2 && v[1] > v[0] + 0.1) }' study/compare.csv
many=$(for i in {1..17}; do printf 's%d: click, ' "$i"; done)
expect_error 64 'ranking.scores: 17 entries, at most 16' "too many scores" "$MTPS" eval runs/my --set ranking=null --set "ranking={scores: {${many%, }}}"

# ---- the search ----

weights() { "$MTPS" weights runs/my --score feed --trials 60 "$@"; }
wish=(--baseline click --maximize like --require 'click>=-0.06' --require 'click.ndcg@3 >= -8%' --range a=0:1 --range b=0:1)
scored() { grep -q 'are now stored' "$err"; }
not_scored() { ! scored; }

expect_exit 0 "a search" weights "${wish[@]}" --json
cp "$out" first.json
check "scores the rows" scored
check "and does not doubt a real gain" test "$(grep -c noise "$err")" = 0
expect_exit 0 "its changes are those of the definitions" reference check_outcomes first.json
expect_exit 0 "its errors are those of resampling the users" reference check_errors first.json
expect_exit 0 "its choice is the best trial after the margins" reference check_choice first.json
expect_exit 0 "its gain holds on other users" reference check_real_gain first.json
expect_exit 0 "its picture has a panel for each constraint" reference check_picture runs/my/weights/feed.svg 2
expect_exit 0 "the same search on three threads" weights "${wish[@]}" --json --set cluster.threads=3
check "uses the stored scores" not_scored
check "and gives the same bytes" cmp first.json "$out"
mv runs/my/weights stored
for when in first second; do
    expect_exit 0 "a $when search on two workers" ranks 3 "$MTPS" weights runs/my --score feed --trials 60 "${wish[@]}" --json
    check "gives the same bytes" cmp first.json "$out"
done
check "and stores the same scores" cmp stored/valid.scores runs/my/weights/valid.scores

expect_exit 0 "the result as text" weights "${wish[@]}"
a=$(sed -n 's/^export .*ranking.params.a=\([^ ]*\) .*/\1/p' "$out")
b=$(sed -n 's/^request .*"b": \([^}]*\)}$/\1/p' "$out")
want=$(awk '$1 == "like.gauc" { printf "%.3f", $8 + $9 }' "$out")
expect_exit 0 "eval with the printed weights" "$MTPS" eval runs/my --set "ranking.params.a=$a" --set "ranking.params.b=$b"
same "shows the printed effect" "$want" "$(awk '$1 == "like" { for (i = 2; i < NF; i++) if ($i == "feed.gauc") printf "%.3f", $(i + 1) }' "$out")"

expect_exit 0 "a search of one parameter without a margin" weights --baseline click --maximize like \
    --require 'click>=-0.06' --range a=0:1 --range b=0 --margin 0 --json
cp "$out" line.json
expect_exit 0 "is as good as a grid" reference check_grid line.json
expect_exit 0 "a search for less of something" weights --minimize watch --require 'like>=-0.1' --require 'click<=0.09' \
    --range a=0.01:10:log --json
cp "$out" less.json
expect_exit 0 "compares with the configured weights" reference check_outcomes less.json
expect_exit 0 "and chooses by the same rule" reference check_choice less.json
expect_exit 0 "a goal that is pure noise" weights --maximize coin --margin 0 --json
cp "$out" noise.json
check "is doubted" grep -q 'gain in coin.gauc may be noise' "$err"
expect_exit 0 "and cross-validation sees through it" reference check_luck noise.json
expect_exit 0 "a range that is too narrow" weights --maximize like --range a=0.1:0.2 --range b=0
check "is pointed out" grep -q 'a=0.2 is at the end of its range' "$err"
expect_error 1 'no weights meet the constraints.*click.gauc.*>= 0.5' "a bound that no weights reach" weights --maximize like --require 'click>=0.5'
check "prints no weights to export" test "$(grep -c ranking.params "$out")" = 0

# ---- stored scores are never stale ----

printf x | dd of=runs/my/weights/valid.scores bs=1 seek=1000 conv=notrunc status=none
expect_exit 0 "a search with a damaged file" weights "${wish[@]}" --json
check "scores again" scored
check "and gives the same bytes" cmp first.json "$out"
expect_exit 0 "other configured weights" weights --maximize like --set ranking.params.a=3
check "need no scoring" not_scored
expect_exit 0 "another input of the score" weights --maximize like --set 'ranking.scores.feed="pow(like, a) * pow(boost, b)"'
check "does" scored
expect_exit 0 "the first score again" weights --maximize like
expect_exit 0 "more training" "$MTPS" train -c my.yaml --set train.epochs=2
expect_exit 0 "and so another checkpoint" weights --maximize like
check "is scored" scored
sed -i '2,40d' valid.csv
expect_exit 0 "other rows" weights --maximize like
check "are scored" scored
expect_exit 0 "a search without evaluation rows" weights --maximize like --set data.eval=null --out other
check "reports the validation rows alone" test "$(grep -c evaluation "$out")" = 0
mv train.csv gone.csv
expect_exit 0 "a search needs no training rows" weights --maximize like --set data.eval=null --out other

# ---- mistakes ----

expect_error 64 'the goal is missing' "no goal" weights
expect_error 64 'only one goal' "two goals" weights --maximize like --minimize coin
expect_error 64 "--maximize: 'lik' is not a task" "a misspelt task" weights --maximize lik
expect_error 64 "'auc' is not a ranking metric" "a metric of all rows" weights --maximize like.auc
expect_error 64 "--require: 'click' is not of the form" "a constraint that the shell has cut" weights --maximize like --require click
expect_error 64 "--baseline: 'x' is not" "an unknown baseline" weights --maximize like --baseline x
expect_error 64 "'z' is not in ranking.params" "an unknown parameter" weights --maximize like --range z=0:1
expect_error 64 'feed does not use c' "a parameter of another score" weights --maximize like --range c=0:1
expect_error 64 'lower end must come first' "a reversed range" weights --maximize like --range a=2:1
expect_error 64 'must begin above 0' "a log range from 0" weights --maximize like --range a=0:1:log
expect_error 64 'is not of the form NAME=' "a range that is no number" weights --maximize like --range a=0:x
expect_error 64 '--score is missing' "two scores" "$MTPS" weights runs/my --maximize like
expect_error 64 'data.valid is not set' "no validation rows" weights --maximize like --set data.valid=null
expect_error 64 'data.group is not set' "no groups" weights --maximize like --set data.group=null --set metrics=null
expect_error 65 'at least 10 groups.*there are 2' "too few groups" weights --maximize like --set data.group=tab
expect_error 73 'my.yaml' "a folder that cannot be made" weights --maximize like --out my.yaml/weights
finish

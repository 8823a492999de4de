#!/usr/bin/env bash
# mtps report writes a page about one run or several. With the argument `browser`, a headless
# browser also renders the pages.
. "${TOP:?}/tests/e2e/lib.sh"
small_data
name='<b>x<!--<script>'
second='runs/</script><script>window.broken=1<' # a folder in the folder '<'
sed "s|^  like:|  \"$name\":|" small.yaml >named.yaml
sed 's/count: 4/count: 2/' named.yaml >two.yaml
options=(--set 'data.valid={fraction: 0.2}' --set 'train.eval_every=8 steps' --set 'log.every=4 steps')
expect_exit 0 "a run with a task of markup" "$MTPS" train -c named.yaml "${options[@]}" --run-dir runs/one
check "leaves its page" grep -q '</html>' runs/one/report.html
expect_exit 0 "another one" "$MTPS" train -c two.yaml "${options[@]}" --set model.members=2 --run-dir "$second"
echo '12:04:31.950 W w00 data     <i>careful</i></script>' >>runs/one/logs/rank-000.worker.log
expect_exit 0 "a run of a few seconds, reported each ten minutes" \
    "$MTPS" train -c small.yaml --run-dir runs/short --set data.eval=null --set train.epochs=60 --set 'log.every=10 min'
check "has curves all the same" test "$(grep -c '"kind":"train"' runs/short/metrics.jsonl)" -ge 3

# ---- what can be wrong
expect_error 64 "no run directory is given" "a page about nothing" "$MTPS" report
expect_error 64 "needs an output file: give -o" "several runs need a name of the page" "$MTPS" report runs/one runs/one
expect_error 66 "runs/none: not a run directory" "a folder that is not there" "$MTPS" report runs/one runs/none -o both.html
check "leaves no page" test ! -e both.html
expect_error 73 "none/page.html" "a page that cannot be written" "$MTPS" report runs/one -o none/page.html

# ---- by an expression
expect_error 64 'nobody' "a column that is not there" "$MTPS" report runs/one --by nobody -o by.html
check "leaves no page either" test ! -e by.html
expect_exit 0 "metrics by two expressions" "$MTPS" report runs/one "$second" --by 'n_items(tags, " ")' --by 'price > 5' -o by.html
"$MTPS" eval --ckpt runs/one --by 'price > 5' --json >by.json 2>/dev/null
auc=$(grep -o '"by":{"[^"]*":{"click":{"auc":0[.][0-9]*' by.json | grep -o '0[.][0-9]*$' | cut -c1-7)
check "are those of eval --by" grep -q "\"price > 5\":{\"[^\"]*\":{\"click\":{\"auc\":$auc" by.html

# ---- the page
rm runs/one/report.html
expect_exit 0 "a page about one run" "$MTPS" report runs/one
same "is in its folder" "page  runs/one/report.html" "$(cat "$out")"
expect_exit 0 "a page about both" "$MTPS" report runs/one "$second" -o both.html
same_count "names end no script" "$(grep -c '</script>' "$TOP/cli/report/run_page.html")" "$(grep -c '</script>' both.html)"

# ---- how good the model is
awk 'BEGIN { srand(1); print "n,user,item,kind,noise,after,click"
    for (n = 0; n < 12000; n++) { item = int(20 * rand()); kind = int(2 * rand()); click = rand() < 0.1 + 0.4 * (item % 2) + 0.3 * kind
        print n "," int(6000 * rand()) "," item "," kind "," int(3 * rand()) "," (rand() < 0.97 ? click : 1 - click) "," click } }' >log.csv
cat >sound.yaml <<'YAML'
version: 2
data: {train: log.csv, holdout: "n >= 8000"}
features: [{names: [item, kind]}]
tasks: {click: {}}
model: {type: mmoe, experts: {count: 2, layers: [8]}, towers: {layers: [8]}}
train: {batch_size: 64}
YAML
expect_exit 0 "a run with a holdout" "$MTPS" train sound.yaml --run-dir sound --json
error=$(json auc_error <"$out")
same "counts its positives" "$(awk -F, 'NR > 8001 { n += $7 } END { print n }' log.csv)" "$(json positives <"$out")"
check "has the standard error of so many rows" awk "BEGIN { exit !($error > 0.006 && $error < 0.009) }"
check "and the first training's gates in its page" grep -q '"held_out":{.*"gates":{"' sound/report.html
expect_exit 0 "eval on two workers" ranks 3 "$MTPS" eval sound --json
same "has the same error" "$error" "$(json auc_error <"$out")"

# Clicks depend on the item's age alone. The other counter has a clock of its own.
awk 'BEGIN { srand(1); print "time,clock,item,shop,price,noise,click"
    for (n = 0; n < 6000; n++) { item = int(n / 20) - int(10 * rand()); t = 1700000000 + 60 * n
        print t "," t ",i" item ",s,1,x," (rand() < 0.7 - (n - 20 * item) / 300) } }' >aging.csv
expect_exit 0 "a run with counters" "$MTPS" train sound.yaml --run-dir aging --set train.optimizer.adam.lr=0.01 \
    --set 'data={train: aging.csv, holdout: "time >= 1700240000", time: time,
        counters: [{name: age, of: item, gives: age}, {name: level, of: shop, mean: price, time: clock}]}' \
    --set 'features=[{names: [price, noise, level]}, {name: is_late, expr: "time > 0"}, {name: ticks, expr: "clock > 0"},
        {name: oldness, kind: dense, expr: "age / 6000 - 1"}]'
expect_exit 0 "its importance" "$MTPS" importance aging --columns --repeats 2 --json
if have python3; then
    check "credits a time with ages alone, and marks what counters read otherwise" python3 -c '
import json, sys
columns = {c["column"]: c for c in json.load(open(sys.argv[1]))["columns"]}
assert columns["time"]["features"] == ["is_late", "oldness"] and columns["time"]["tasks"]["click"]["drop"] > 0.1
assert columns["clock"]["features"] == ["ticks"] and columns["price"]["features"] == ["price"]
assert {name for name, c in columns.items() if c["has_other_uses"]} == {"clock", "item", "shop", "price"}' aging/importance.json
fi

[ "${1:-}" = browser ] || finish
. "$TOP/tests/lib/browser.sh"
{
    sed '/<\/body>/d' both.html
    printf '<script>\n%s\n</script></body></html>\n' "$(cat "$TOP/tests/e2e/train/report_page.js")"
} >page.html
for width in 1200 420; do
    browse "file://$work/page.html" --window-size="$width,900"
    check "no script of the page fails" bash -c '! grep -qiE "uncaught|refused to" "$1"' _ "$err"
    page_verdicts "$width"
done

checks_of() { # RUN: the titles under "What to check"
    browse "file://$work/$1/report.html"
    echo "[$(grep -oP '<strong>\K[^<]*' "$out" | xargs)]"
}
expect_exit 0 "the importance of a sound model" "$MTPS" importance sound
same "leaves nothing to check" "[]" "$(checks_of sound)"
check "its page has the columns" grep -q 'aria-label="Importance by column".*>kind<' "$out"
check "the gates" grep -q '<section id="gates-and-experts">' "$out"
check "the held-out loss on its curve" grep -qE '<output>[^<]*held out 0[.][0-9]+' "$out"
check "and a constant's loss" grep -q "<span class=\"soft\">$(printf %.5f "$(json constant_logloss <sound/result.json)")<" "$out"
expect_exit 0 "it trains on" "$MTPS" train sound.yaml --run-dir sound --set train.epochs=3
same "without overfitting" "[]" "$(checks_of sound)"
check "and its importance is marked as old" grep -q 'measured at step 125, which is not' "$out"
expect_exit 0 "a leak and a useless column" "$MTPS" train sound.yaml --run-dir leak --set 'features=[{names: [item, kind, noise, after]}]'
expect_exit 0 "their importance" "$MTPS" importance leak
same "finds both" "[A column may leak the label. Some columns show no gain in any task.]" "$(checks_of leak)"
check "by name" grep -q 'the column after is shuffled.*<li>noise</li>' "$out"
awk 'NR == 1 || NR > 11000' log.csv >fitted.csv
expect_exit 0 "a calibrated copy" "$MTPS" calibrate leak fitted.csv -o leak-calibrated
expect_exit 0 "its importance" "$MTPS" importance leak-calibrated --columns
browse "file://$work/leak-calibrated/report.html"
check "counts as current" grep -q '<li>noise</li>' "$out"
browse "file://$work/aging/report.html"
check "no column that a counter reads is called useless" grep -q 'without them.</p><ul><li>level, noise</li>' "$out"
sed -i 's/"has_other_uses"/"unknown"/g' aging/importance.json
expect_exit 0 "a result that does not mark them, as in release 0.12.0" "$MTPS" report aging
same "calls none useless" "[]" "$(checks_of aging)"
memorises=(sound.yaml --set 'features=[{names: [item, kind, user]}]' --set train.epochs=6)
expect_exit 0 "too many epochs" "$MTPS" train "${memorises[@]}" --run-dir long
same "are found" "[The model overfits. A baseline is better than the model.]" "$(checks_of long)"
expect_exit 0 "also with validation rows alone" "$MTPS" train "${memorises[@]}" --run-dir valid --set data.holdout=null --set data.valid=0.2
browse "file://$work/valid/report.html"
check "whose loss rises" grep -q 'click: validation logloss rose from' "$out"
error=$(grep -oP 'logloss rose from \K[0-9.]+ at step \S+ to [0-9.]+' "$out" | awk '{ print ($NF - $1) / 1.5 }')
browse_with_error() { # RUN METRIC ERROR: the run's page, as if the metric had this standard error
    sed -E "s/(\"$2_error\":)[0-9.e-]+/\1$3/g" "$1/report.html" >edited.html
    browse "file://$work/edited.html"
}
browse_with_error valid logloss "$error"
check "also by less than two errors" grep -q 'click: validation logloss rose from' "$out"
expect_exit 0 "one column with an AUC near 0.7" "$MTPS" train sound.yaml --run-dir single --set 'features=[item]'
expect_exit 0 "its importance" "$MTPS" importance single
same "is no leak" "[]" "$(checks_of single)"
browse_with_error single auc 0.25
check "unless the test set cannot tell it from one" grep -q 'the column item is shuffled' "$out"
expect_exit 0 "a tiny test set" "$MTPS" train sound.yaml --run-dir tiny --set 'data.holdout=n >= 11900' --set data.group=item
same "is found" "[The test set is too small. Too few groups have different labels.]" "$(checks_of tiny)"

# A feed has a retrieval task beside its ranking tasks, and many metrics.
cat >feed.yaml <<'YAML'
version: 2
data: {train: train.csv, eval: eval.csv, valid: {fraction: 0.2}, group: user, user: user}
features: [{names: [user, item]}]
tasks: {click: {label: click}, like: {label: like}, next: {label: click, retrieve: {item: item}}}
model: {type: dnn, bottom: {layers: [8]}}
ranking: {scores: {feed: click + like}}
metrics: {top_k: [3, 10, 20]}
train: {batch_size: 128, epochs: 2, eval_every: 1 epoch}
YAML
expect_exit 0 "a feed" "$MTPS" train feed.yaml --run-dir runs/feed
{
    sed '/<\/body>/d' runs/feed/report.html
    printf '<script>\n%s\n</script></body></html>\n' "$(cat "$TOP/tests/e2e/train/report_feed.js")"
} >page.html
browse "file://$work/page.html" --window-size=1200,900
page_verdicts 1200

expect_exit 0 "a hot start" "$MTPS" train named.yaml --set hot_start.from=runs/one --set hot_start.mode=sparse \
    --set hot_start.relearn=true --set train.max_steps=2 --set 'tasks.added={label: like}' --run-dir runs/hot
change=$(awk '$5 == "click" && $6 == "auc" && NF == 9 { print $7, $8, $9 }' "$err")
browse "file://$work/runs/hot/report.html"
check "is named with its source and what it loaded" grep -qE \
    'was hot-started from [^ ]*runs/one/checkpoints/step-[0-9]+, in the mode embeddings. It loaded ([1-9]) of \1 embedding tables and 0 of [1-9]' "$out"
same "  and has the terminal's figures from before and after" "$change" \
    "$(sed -E 's/(<[^>]*>)+/ /g' "$out" | grep -oP 'before +after +change .*?click auc \K\S+ \S+ \S+')"

# After an early stop, the page is about the model that was kept.
mkdir early && echo '{"state":"done","step":30}' >early/status.json
echo '{"steps":30,"best_step":10,"stopped_early":true}' >early/result.json
printf '{"kind":"valid","step":%s,"tasks":{"click":{"auc":%s,"rows":9}}}\n' 10 0.81234 20 0.7 30 0.61234 >early/metrics.jsonl
expect_exit 0 "a page about a run that stopped early" "$MTPS" report early
browse "file://$work/early/report.html"
check "names the step that was kept" grep -q 'stopped early at step 30. The model of step 10 ' "$out"
check "and shows its metrics" grep -q '<span>0.81234</span>' "$out"

# A run that never trained a step has a page, too.
mkdir empty && echo '{"state":"failed","step":0,"message":"no <rows>"}' >empty/status.json
expect_exit 0 "a page about a run that failed" "$MTPS" report empty
browse "file://$work/empty/report.html"
check "says why" grep -q 'failed: no &lt;rows&gt;' "$out"
check "without a fault" bash -c '! grep -qi uncaught "$1"' _ "$err"
finish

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
    --set train.max_steps=2 --set 'tasks.added={label: like}' --run-dir runs/hot
change=$(awk '$5 == "click" && $6 == "auc" && NF == 9 { print $7, $8, $9 }' "$err")
browse "file://$work/runs/hot/report.html"
check "is named with its source and what it loaded" grep -qE \
    'was hot-started from [^ ]*runs/one/checkpoints/step-[0-9]+, in the mode sparse. It loaded ([1-9]) of \1 embedding tables and 0 of [1-9]' "$out"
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

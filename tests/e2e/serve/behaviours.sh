#!/usr/bin/env bash
# Several retrieval tasks, on a log whose users view one topic and buy another. unit.retrieval has
# their gradients.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"

expect_exit 0 "a log" ask behaviours.py data
cat >plain.yaml <<'YAML'
version: 2
data: {train: train.csv, eval: test.csv, user: user}
features: [{names: [user, item]}]
tables: {default: {dim: 16}}
tasks:
  next: {label: 'event != "skip"', retrieve: {item: item, negatives: 64, seen: none, user_side: {of: user}}}
metrics: {top_k: [10]}
train: {batch_size: 128, lanes: 2, epochs: 4}
cluster: {threads: 1}
YAML
cat >shop.yaml <<'YAML'
version: 2
include: plain.yaml
features: [{names: [user, item]}, {name: buyer, column: user}]
tasks:
  buy: {label: 'event == "buy"', weight: 0.5, retrieve: {user_side: {of: buyer}}}
  cart: {label: 'event == "cart"', weight: 0.2, retrieve: {}}
ranking: {scores: {feed: next + 2 * buy}}
YAML
train() { "$MTPS" train -c shop.yaml --run-dir "$@"; }
lacks() { [ -s "$2" ] && ! grep -qE "$1" "$2"; } # PATTERN FILE

# ---- what they learn
expect_exit 0 "three tasks train" train run
same "  and a score that favours purchases is warned of only for losing to own items" \
    "1 1" "$(grep -c ' W w00 ' "$err") $(grep -c ' W w00 .*own items' "$err")"
expect_exit 0 "and are exported" "$MTPS" export run -o bundle
expect_exit 0 "the first one alone trains" "$MTPS" train -c plain.yaml --run-dir plain
expect_exit 0 "and is exported" "$MTPS" export plain -o plain-bundle
expect_exit 0 "each recall is that of the lists, and only the behaviours find purchases" ask behaviours.py recalls

# ---- the same scores
expect_exit 0 "the checkpoint scores" "$MTPS" predict run --keep user,item -o scores.csv
ask_server "the library, :rank and :recommend agree with it" bundle behaviours.py scores
expect_exit 0 "the bundle is verified" "$MTPS" verify-export run --bundle bundle
check "  also in its lists" grep -q "lists out of 180 items" "$out"
if python=$(python_with onnxruntime); then
    expect_exit 0 "ONNX Runtime gives the same scores" env MTPS_PYTHON="$python" "$MTPS" verify-export run --bundle bundle --json
    check "  on some rows" grep -qE '"onnx_rows": ?[1-9]' "$out"
else
    skip_cases "the cases that need onnxruntime"
fi

# ---- the same bits, beside a ranking task and with layers
cat >rich.yaml <<'YAML'
version: 2
include: shop.yaml
data: {eval: null}
tasks:
  buy: {retrieve: {temperature: 0.3, user_side: {of: [user, buyer], layers: [12, 16]}}}
  skip: {label: 'event == "skip"'}
model: {type: dnn, bottom: {layers: [8]}}
train: {max_steps: 12}
YAML
rich=("$MTPS" train -c rich.yaml --run-dir)
expect_exit 0 "one thread" "${rich[@]}" one
expect_exit 0 "three threads" "${rich[@]}" three --set cluster.threads=3
expect_exit 0 "three ranks" ranks 3 "${rich[@]}" ranks --servers 1
expect_exit 0 "some steps" "${rich[@]}" resumed --set train.max_steps=5
expect_exit 0 "and the rest" "${rich[@]}" resumed
for run in three ranks resumed; do same "the same model: $run" "$(digest one)" "$(digest $run)"; done
expect_exit 0 "its bundle" "$MTPS" export one -o rich
expect_exit 0 "  is verified" "$MTPS" verify-export one --bundle rich --set data.eval=test.csv

# ---- a later task that asks for the general default, where the first task has another value
for own in temperature=0.1 'user_side={}'; do
    expect_exit 0 "a later task trains with $own" train "own-${own%=*}" --set data.user=user --set train.epochs=1 \
        --set tasks.next.retrieve.temperature=0.2 --set tasks.next.retrieve.user_side.of=buyer --set "tasks.cart.retrieve.$own"
    expect_exit 0 "  and is exported" "$MTPS" export "own-${own%=*}" -o "own-${own%=*}.bundle"
    expect_exit 0 "  with its own scores" "$MTPS" verify-export "own-${own%=*}" --bundle "own-${own%=*}.bundle"
done

# ---- shared keys
expect_error 64 'tasks.cart.retrieve.negatives: all retrieval tasks share' "a later task has no negatives of its own" \
    train refused --set tasks.cart.retrieve.negatives=8
expect_exit 0 "the first task changes them for all, also in a stored configuration" \
    "$MTPS" config check -c run/config.yaml --set tasks.next.retrieve.negatives=8

# ---- other commands
recall_of() { awk -v task="$1" '{ for (i = 1; i < NF; i++) if ($i == task && $(i + 3) == "recall@10") print $(i + 4) }'; }
MTPS_VERBOSE=1 expect_exit 0 "early stopping watches a later task" train stopped --set data.valid.fraction=0.1 \
    --set train.early_stop.task=cart --set 'train.eval_every=21 steps' --set train.early_stop.patience=100
best=$(grep ' valid  ' "$err" | recall_of cart | sort -n | tail -n 1)
expect_exit 0 "  its run is evaluated" "$MTPS" eval stopped --on valid
same "  and has that task's best recall" "$best" "$(recall_of cart <"$out")"
expect_exit 0 "slices are measured" "$MTPS" eval run --by 'event == "buy"'
same_count "  and the slice of all purchases has their recall" 2 "$(recall_of buy <"$out" | uniq -c | awk '{ print $1 }')"
expect_exit 0 "a job is planned" "$MTPS" plan -c shop.yaml
expect_exit 0 "the report is written" "$MTPS" report run -o report.html
expect_exit 0 "two weights are compared" "$MTPS" compare -c shop.yaml --vary tasks.buy.weight=0.1,1 --set train.epochs=1 -o compared
check "  by each task's recall" grep -q 'cart.*recall@10\|recall@10.*cart' "$out"
expect_error 64 'importance measures ranking tasks' "importance needs a ranking task" "$MTPS" importance run
expect_exit 0 "and with one" "$MTPS" importance one --set data.eval=test.csv
check "  it leaves out the retrieval tasks and their biases" lacks 'nan|item_bias' "$out"

# ---- later tasks are added
finds_purchases() { # MODEL: u7 buys the items 75 to 89
    "$MTPS" recommend "$1" -i user.csv --by buy --top-k 3 2>/dev/null | grep -cE '^u7,i(7[5-9]|8[0-9]),'
}
printf 'user\nu7\n' >user.csv
expect_exit 0 "a hot start adds two tasks" train hot --set 'hot_start={from: plain, mode: all}'
same_count "  and finds purchases" 3 "$(finds_purchases hot)"
mkdir log young
grep -v ',buy$' hour0.csv >young/0.csv
cp hour[12].csv young
expect_exit 0 "a job whose first pass has no purchase" train late --follow --set data.train=young \
    --set follow.stop_when_idle=0 --set follow.complete=rename --set follow.pass_rows=2000
check "  says so" grep -q 'task buy: no training row is positive' "$err"
check "  and learns the later ones" grep -qE 'pass 6: .* buy recall@10 0\.[2-9]' "$err"
follow=(--follow --run-dir followed --publish served --set data.train=log --set follow.stop_when_idle=0
    --set follow.complete=rename --set follow.pass_rows=2500 --set ranking=null)
cp hour[01].csv log
expect_exit 0 "a followed job has one task" "$MTPS" train -c plain.yaml "${follow[@]}"
cp hour[2-5].csv log
expect_exit 0 "its new configuration adds two" "$MTPS" train -c shop.yaml "${follow[@]}" --set hot_start.mode=all
check "  a pass logs the recall of each" grep -qE 'pass 6: +next recall@10 .* buy recall@10 0\.[3-9].* cart recall@10 ' "$err"
check "  which is a metric too" grep -q '^mtps_follow_recall{.*task="buy"' followed/metrics.prom
same_count "  and the served version finds purchases" 3 "$(finds_purchases served)"
finish

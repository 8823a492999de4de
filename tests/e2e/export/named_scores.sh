#!/usr/bin/env bash
# Named scores are the same in predict, bundles, Python and the server, and follow their parameters.
# named_scores.py computes them independently. With the argument `runtime`, ONNX Runtime runs the graphs;
# with `browser`, Chromium fills in the server's form.
. "${TOP:?}/tests/e2e/lib.sh"
: "${BUILD:?the build folder}"
need python3
small_data
awk 'BEGIN { print "item,shop,bid"; for (i = 0; i < 80; i++) print "i" i ",s" i % 3 "," i / 8 }' >shops.csv
sed -i 's/^  group: user/&\n  joins: [{files: [shops.csv], key: item}]/' small.yaml
cat >>small.yaml <<'YAML'
ranking:
  scores:
    feed: click * (1 + a * like) * pow(finish, b)
    ads: click * bid * if(shop == "s1", a, 1) / (1 + price)
    watch: finish * length
  params: {a: 8, b: 0.5}
YAML
python=python3
lib=$BUILD/serve/libmtps_infer.so
# shellcheck disable=SC2317 # expect_exit calls it
compare() {
    MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python "$python" -B "$TOP/tests/e2e/export/named_scores.py" "$@"
}
need_library() {
    if nm -D "$lib" | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
}
scores() { "$MTPS" predict -q -i eval.csv "$@" | checksum; }
expect_exit 0 "a model with named scores is trained" "$MTPS" train -c small.yaml
expect_exit 0 "and exported" "$MTPS" export runs/small -o bundle --with-joins

if [ "${1:-}" = runtime ]; then
    python=$(python_with numpy onnxruntime) || skip "no Python has onnxruntime (launch/install.sh extended)"
    # Every operation, on values that include halves, zeros, negative numbers and missing ones.
    forms=('X '{+,-,\*,/,%,==,!=,\<,\<=,\>,\>=,and,or}' Y' 'Y % X' 'Y and X' '-X' 'not X'
        {abs,floor,ceil,round,sqrt,exp,log,log2,log1p,is_missing}'(X)' 'floor(log2(X))' 'exp(100 * X)'
        {pow,min,max,coalesce}'(X, Y)' 'pow(Y, X)' 'min(Y, like, X)' 'clip(X, Y, 3)' 'clip(Y, -1, X)' 'if(X, Y, like)'
        'if(Y > 0, X, 2)' 'X in [0, 2]' 'X not in [0, 2]' 'a + 1' 'bid' 'coalesce(missing, 3)' 'X * X')
    for first in 0 15 30; do # a model has at most 16 scores
        some=
        for i in $(seq "$first" $((first + 14))); do
            form=${forms[i]//X/(price - a * b + 0 * click)}
            some+="s$i: '${form//Y/(length / 2 - 7)}', "
        done
        "$MTPS" export runs/small -o "from$first" --set "ranking.scores={$some}" >/dev/null
        expect_exit 0 "operations from $first on have the same results in ONNX Runtime" \
            env MTPS_PYTHON="$python" "$MTPS" verify-export runs/small --bundle "from$first"
        same "which has computed each, on all rows" 15 "$(sed '1,/^ONNX Runtime, on 1000 rows/d' "$out" | grep -c '^s[0-9]')"
    done
    need_library
    "$MTPS" export runs/small -o onnx --to onnx --version 1 --set ranking.scores.ads=null >/dev/null
    expect_exit 0 "a graph takes other parameters" compare graph onnx/1/model.onnx bundle
    finish
fi

if [ "${1:-}" = browser ]; then
    need_server
    # shellcheck source=tests/lib/browser.sh
    . "$TOP/tests/lib/browser.sh"
    in_background "$MTPS" serve --bundle m=bundle --port 0 --json
    until_true grep -q '"url"' "$out"
    browse "$(json url <"$out")/#m?user=u1&params.a=0&params.b=0"
    check "the form has a field for each parameter" grep -q 'data-name="b"[^>]*placeholder="0.5"' "$out"
    shown() { grep -oP "<td>$1</td><td class=\"score\">\K[^<]*" "$out"; }
    same "and sends their values" "$(shown click)" "$(shown feed)"
    same "a missing score is shown as such" none "$(shown ads)"
    kill "$job"
    wait "$job" || true
    finish
fi

# ---- the configuration
expect_error 64 "small.yaml:[0-9]+:[0-9]+: .*no task, parameter or column 'bid'" "an unknown name ends a run before it trains" \
    "$MTPS" train -c small.yaml --set data.joins=null --run-dir runs/wrong
"$MTPS" train -c small.yaml --run-dir runs/resumed --until 5 --set ranking=null >/dev/null 2>&1 || true
expect_exit 0 "scores can be added on resume" "$MTPS" train -c small.yaml --run-dir runs/resumed --publish published
same "and change no weight" "$(digest runs/small)" "$(digest runs/resumed)"

# ---- predict
expect_exit 0 "predict" "$MTPS" predict runs/small eval.csv -o want.csv
same "writes them after the tasks" click,like,finish,feed,ads,watch "$(head -n 1 want.csv)"
expect_exit 0 "with the values of the formulas" compare file want.csv 8 0.5
want=$(checksum <want.csv)
same "on several ranks too" "$want" "$(ranks 3 "$MTPS" predict -q runs/small eval.csv | checksum)"
other=(--set ranking.params.a=2 --set ranking.params.b=1.3)
"$MTPS" predict -q runs/small eval.csv -o other.csv "${other[@]}" >/dev/null
expect_exit 0 "--set changes the parameters" compare file other.csv 2 1.3
expect_error 64 'ranking.params.c: no score uses' "a misspelt one is refused" "$MTPS" predict runs/small --set ranking.params.c=2
expect_error 64 '[-]-set.*ranking.params.a: expected a finite' "a bad value is blamed on --set" \
    "$MTPS" predict runs/small --set ranking.params.a=nan
cut -d , -f 1-8 eval.csv >short.csv
expect_error 64 '"length" is not in the data' "a file must have the columns" "$MTPS" predict runs/small short.csv
cut -d , -f 1-5,9 eval.csv | sed '2s/[0-9]*$/long/' >bad.csv
for source in --ckpt=runs/small --bundle=bundle; do
    expect_exit 0 "a text that is no number ($source)" "$MTPS" predict "$source" -i bad.csv
    check "leaves that score empty" grep -qE '^0[^,]*,0[^,]*,0[^,]*,0[^,]*,[^,]*,$' <(sed -n 2p "$out")
    same "with a warning" 1 "$(grep -c "ranking.scores.watch: column length: 'long'" "$err")"
done

# ---- bundles
same "a published version has the same scores" "$want" "$(scores --bundle published)"
expect_exit 0 "verify-export compares them" env MTPS_PYTHON=false "$MTPS" verify-export runs/small --bundle bundle
check "bit for bit" grep -q '^ads .*bit-identical' "$out"
"$MTPS" export runs/small -o plain --set ranking=null >/dev/null
check "the card has the formulas" grep -q '^| .watch. | .finish \* length. |' bundle/32/MODEL_CARD.md
new=(--set 'ranking={scores: {x: like * play}}')
same "a bundle takes new scores" "$(scores --ckpt runs/small "${new[@]}")" "$(scores --bundle bundle "${new[@]}")"
expect_exit 0 "and then needs only their columns" "$MTPS" predict --bundle bundle -i short.csv "${new[@]}"
cp -r bundle versions
expect_exit 0 "an export with other parameters" "$MTPS" export runs/small -o versions --with-joins --delta-from versions "${other[@]}"
check "is a new version, without embedding rows" grep -q '^0 of .*versions/33$' "$out"
expect_exit 0 "that verify-export accepts" env MTPS_PYTHON=false "$MTPS" verify-export runs/small --bundle versions
expect_error 64 'an export can change no other' "other keys stay" "$MTPS" export runs/small -o versions --set seed=1
expect_error 64 "no task, parameter or column 'cost'" "an export checks its scores" \
    "$MTPS" export runs/small -o versions --set ranking.scores.x=cost
mv shops.csv away.csv
same "a bundle reads columns from its own side table" "$want" "$(scores --bundle bundle)"
same "and so does the new version" "$(checksum <other.csv)" "$(scores --bundle versions)"
mv away.csv shops.csv

# A pattern must not take a column that only a label and a score read.
pattern=(--set 'features=[{names: ["*"], except: [tags, price, bid]}]' --run-dir runs/pattern)
"$MTPS" train -c small.yaml "${pattern[@]}" --publish pattern >/dev/null 2>&1
same "a model whose features are a pattern" "$(scores --ckpt runs/pattern)" "$(scores --bundle pattern)"
"$MTPS" train -c small.yaml --run-dir runs/funnel --set 'model={type: esmm, funnel: [click, like], towers: {layers: [4]}}' \
    --publish funnel >/dev/null 2>&1
expect_exit 0 "and a funnel" env MTPS_PYTHON=false "$MTPS" verify-export runs/funnel --bundle funnel
run "$MTPS" predict runs/funnel --set 'ranking.scores.x=2 * like|click'
check "whose conditional score is written as a ratio" grep -qF 'write (like / click)' "$err"
"$MTPS" calibrate runs/small eval.csv -o runs/calibrated >/dev/null 2>&1
"$MTPS" predict -q runs/calibrated eval.csv -o calibrated.csv >/dev/null
different "a calibration changes them" "$(cut -d , -f 4 calibrated.csv)" "$(cut -d , -f 4 want.csv)"
expect_exit 0 "because they read the calibrated tasks" compare file calibrated.csv 8 0.5
"$MTPS" export runs/calibrated -o calibrated >/dev/null
same "in a bundle too" "$(checksum <calibrated.csv)" "$(scores --bundle calibrated)"

# ---- graphs
expect_error 64 'ranking.scores.ads: .* uses strings or times' "a graph takes no strings" "$MTPS" export runs/small -o triton --to triton
expect_exit 0 "but the other scores" "$MTPS" export runs/small -o triton --to triton --set ranking.scores.ads=null
same "with optional parameters" 'name: "params/a" data_type: TYPE_FP64 dims: [ 1 ] optional: true' \
    "$(grep -A 3 params/a triton/config.pbtxt | tr -s ' \n' ' ' | sed 's/^ //; s/ $//')"

# ---- the server
need_server
post() { curl -sS -m "$patience" -w ' %{http_code}' -d "$2" "$url$1"; }
for rows in 1 256; do
    in_background "$MTPS" serve --bundle m=bundle --port 0 --json --batch-rows "$rows" --batch-window 50000
    until_true grep -q '"url"' "$out"
    url=$(json url <"$out")
    expect_exit 0 "each request has its own parameters (batches of $rows rows)" compare server "$url"
    [ "$rows" = 1 ] || break
    kill "$job"
    wait "$job" || true
done
check "which has joined requests" test "$(curl -sS "$url/metrics" | awk '/^mtps_batches_total/ { print $2 }')" -lt 48
check "metadata has the scores and parameters" grep -q '"name":"watch".*"params.a":8,"params.b":0.5' <(curl -sS "$url/v2/models/m")
check "in both protocols" grep -q '"watch":{' <(curl -sS "$url/v1/models/m/metadata")
refused() { check "$1 is refused" grep -q "$4.* 400$" <(post "$2" "$3"); }
predict=/v1/models/m:predict
refused "an unknown parameter" $predict '{"instances": [{}], "params": {"c": 1}}' 'c: the model has no such parameter'
refused "an infinite one" $predict '{"instances": [{}], "params": {"a": Infinity}}' 'a: expected a finite number'
refused "one given twice" $predict '{"instances": [{}], "params": {"a": 1, "a": 2}}' 'a: is given twice'
refused "one without its prefix" /v2/models/m/infer '{"parameters": {"a": 1}}' 'params.NAME'
refused "a bad value" $predict '{"instances": [{}, {"length": "x"}]}' 'row 1: ranking.scores.watch: column length'
kill "$job"
wait "$job" || true

need_library
expect_exit 0 "Python has them too" compare library bundle
finish

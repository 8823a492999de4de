#!/usr/bin/env bash
# A calibration gives the same scores in a checkpoint, a bundle, Python and the server, with each kind
# of segment. With the argument `runtime`, ONNX Runtime scores the exported graphs instead.
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/calibration/calibration_lib.sh
. "$TOP/tests/e2e/calibration/calibration_lib.sh"
export PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1 MTPS_INFER_LIBRARY=${BUILD:?}/serve/libmtps_infer.so
drifted_rows 1 4000 0 >train.csv
drifted_rows 2 6000 1 >valid.csv
drifted_rows 3 500 1 | sed '2~50s/,[abc],/,new,/; 3~50s/,[abc],/,,/' >eval.csv

calibrated() { expect_exit 0 "a run: $*" "$MTPS" train -c model.yaml --run-dir "$1" "${@:2}"; }
calibrated overall --set 'calibration={}'
calibrated id --set calibration.by=page --set model.type=esmm --set 'model.funnel=[click, buy]'
calibrated level --set calibration.by=level --set features.level.max_levels=2 --set model.members=2
calibrated band --set calibration.by=band --set 'calibration.tasks=[click]'
calibrated wide --set calibration.by=page --set 'model.wide={features: [page, item], only: [page]}'
runs=(overall id level band wide)

if [ "${1:-}" = runtime ]; then
    python=$(python_with numpy onnxruntime) || skip "no Python has onnxruntime (launch/install.sh extended)"
    for run in "${runs[@]}"; do
        "$MTPS" export $run -o $run/bundle >/dev/null
        expect_exit 0 "ONNX Runtime has the scores of $run" \
            env MTPS_PYTHON="$python" "$MTPS" verify-export --ckpt $run --bundle $run/bundle --json
        check "(on the rows whose ids have embeddings)" test "$(json onnx_rows <"$out")" -gt 450
    done
    finish
fi

for run in "${runs[@]}"; do
    "$MTPS" export $run -o $run/bundle >/dev/null
    same "the bundle of $run has the scores of its checkpoint" \
        "$(scored --ckpt $run eval.csv | checksum)" "$(scored --bundle $run/bundle eval.csv | checksum)"
done
check "a card says which scores are calibrated" grep -q '^| click | calibrated probability' band/bundle/*/MODEL_CARD.md
check "and which are not" grep -q '^| buy | probability' band/bundle/*/MODEL_CARD.md
"$MTPS" export id -o projected --project >/dev/null
expect_exit 0 "a projected bundle is calibrated too" "$MTPS" verify-export --ckpt id --bundle projected
expect_error 64 'calibration.by an id feature cannot be combined' "a graph without ids is refused" "$MTPS" export id -o onnx --to onnx --onnx-rows 0
expect_exit 0 "but one by levels needs no tables" "$MTPS" export level -o onnx --to onnx --onnx-rows 0

printf 'user,item,page,price\nu3,i30,a,2\n' >one.csv
row='{"user": "u3", "item": "i30", "page": "a", "price": 2}'
want=$("$MTPS" predict -q --ckpt band -i one.csv -o - | tail -n 1 | cut -d, -f1)
holds "Python has the calibrated score" "abs($want - $(python3 -c "import mtps_infer
print(mtps_infer.Model('band/bundle').score([$row])[0]['click'])")) < 1e-7"
need_server
in_background "$MTPS" serve --port 0 --json --threads 1 --bundle m=band/bundle
until_true grep -q '"url"' "$out"
holds "and so has the server" \
    "abs($want - $(curl -s -m 60 -d "{\"instances\": [$row]}" "$(json url <"$out")/v1/models/m:predict" | json click)) < 1e-7"
finish

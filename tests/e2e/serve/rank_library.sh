#!/usr/bin/env bash
# Ranking from Python gives the scores of whole rows, in order, for every type of model.
. "${TOP:?}/tests/e2e/lib.sh"
: "${BUILD:?the build folder}"
python=$(python_with numpy pandas || python_with) || skip "Python is not installed"
lib=$BUILD/serve/libmtps_infer.so
if nm -D "$lib" 2>/dev/null | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
# shellcheck source=tests/e2e/serve/rank_data.sh
. "$TOP/tests/e2e/serve/rank_data.sh"
sed '/name: seen/s/pool: mean/pool: {attention: {target: item, layers: [4]}}/' rank.yaml >attention.yaml

bundle() { # NAME CONFIG KEY=VALUE...
    local name=$1 config=$2 set sets=()
    for set in "${@:3}"; do sets+=(--set "$set"); done
    expect_exit 0 "$name trains" "$MTPS" train -c "$config" --run-dir "runs/$name" "${sets[@]}"
    expect_exit 0 "and is exported" "$MTPS" export "runs/$name" -o "bundles/$name" --with-joins
}
for type in lr fm dnn share_bottom mmoe ple; do bundle $type rank.yaml model.type=$type; done
for type in esmm aitm; do bundle $type rank.yaml model.type=$type 'model.funnel=[click, like]'; done
bundle wide_deep attention.yaml model.type=wide_deep 'model.wide.features=[user, item, both, age, kind]'
bundle deepfm rank.yaml model.type=deepfm model.members=2
bundle interactions attention.yaml 'model.interactions=[user, item, seen]'
bundle crossed attention.yaml model.cross.layers=1 model.members=2
for by in day country kind price; do
    bundle "calibrated_by_$by" rank.yaml 'data.valid.files=[train.csv]' calibration.by=$by calibration.min_rows=20
done
towers=(model.type=two_tower 'model.user.layers=[12, 8]' 'model.item.layers=[12, 8]'
    'model.user.features=[user, day, age, seen]' 'model.item.features=[item, author, country, kind, tags, price, both]')
bundle two_tower rank.yaml "${towers[@]}" model.cross.layers=1
sed '/name: \(tags\|price\|both\)/d' rank.yaml >ids.yaml
bundle two_tower_of_ids ids.yaml "${towers[@]}" 'model.item.features=[item, author, country, kind]'
expect_exit 0 "a projected bundle" "$MTPS" export runs/mmoe -o bundles/projected --with-joins --project
expect_exit 0 "a bundle of int8 rows" "$MTPS" export runs/mmoe -o bundles/int8 --with-joins --rows int8
for name in wide_deep deepfm crossed interactions; do
    expect_exit 0 "$name with shared features" "$MTPS" export "runs/$name" -o "shared/$name" --with-joins --shared user,day,age,seen
    expect_exit 0 "keeps its scores" "$MTPS" verify-export --ckpt "runs/$name" --bundle "shared/$name"
done

expect_exit 0 "all bundles rank as they score" env MTPS_INFER_LIBRARY="$lib" PYTHONPATH="$TOP/serve/python" \
    "$python" -B "$TOP/tests/e2e/serve/rank_library.py" bundles/*
report_skips

# Without crosses and named scores, no column is parsed for a candidate whose item is cached.
bundle alone attention.yaml ranking=null 'features=[user, item, {name: seen, split: " ", weight_split: ":", table: item, pool: {attention: {target: item}}}]'
expect_exit 0 "attention over an empty history reads nothing of the request before" \
    env MTPS_INFER_LIBRARY="$lib" PYTHONPATH="$TOP/serve/python" "$python" -B -c '
import mtps_infer
items = [{"item": f"i{i}"} for i in range(40)]
with mtps_infer.Model("bundles/alone") as model:
    want = model.score([{"user": "u5"} | item for item in items])
    model.rank({"user": "u4"}, items, by="click")
    for entry in model.rank({"user": "u5"}, items, by="click"):
        assert abs(entry["scores"]["click"] - want[entry["index"]]["click"]) < 1e-6, entry'
finish

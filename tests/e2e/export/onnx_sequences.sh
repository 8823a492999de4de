#!/usr/bin/env bash
# Models over sequences give their bundle's scores in ONNX Runtime (onnx_sequences.py).
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with numpy onnxruntime) || skip "no Python has onnxruntime (launch/install.sh extended)"
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" 2>/dev/null | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
export MTPS_INFER_LIBRARY=$lib MTPS_PYTHON=$python PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
cd "$work" || exit 1
for model in din bst sasrec pools weights members pooled pooled_parts; do
    expect_exit 0 "$model gives its bundle's scores" "$python" "$TOP/tests/e2e/export/onnx_sequences.py" "$model"
    cat "$out"
done
finish

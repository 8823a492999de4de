#!/usr/bin/env bash
# Tables of vectors, from a side table to a bundle. The argument chooses the cases of vector_tables.py.
. "${TOP:?}/tests/e2e/lib.sh"
need python3
python=python3
case $1 in
training) cases="reference dense_cache layouts limits hot_start new_encoder erasing refusals" ;;
scoring) cases="products kinds bundles new_items feed retrain" ;;
parquet) cases=parquet && python=$(python_with pyarrow numpy) || skip "pyarrow is not installed" ;;
onnx) cases="onnx prepared" && python=$(python_with onnxruntime numpy) || skip "no Python has onnxruntime (launch/install.sh extended)" ;;
requests) cases=requests ;;
esac
case $1 in
onnx | requests)
    # shellcheck source=tests/e2e/serve/asking.sh
    . "$TOP/tests/e2e/serve/asking.sh"
    export MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python
    ;;
esac
for name in ${CASES:-$cases}; do
    mkdir "$name"
    expect_exit 0 "$name" env -C "$name" MTPS_PYTHON="$python" "$python" -B "$TOP/tests/e2e/data/vector_tables.py" "$name"
done
finish

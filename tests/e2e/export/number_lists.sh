#!/usr/bin/env bash
# number_lists.sh [onnxruntime]: `bucketize` on a list gives the model of buckets that are computed beforehand.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pyarrow numpy "$@") || skip "no Python has pyarrow $* (launch/install.sh extended)"
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" 2>/dev/null | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
export MTPS_INFER_LIBRARY=$lib MTPS_PYTHON=$python PYTHONPATH=$TOP/serve/python:$TOP/tests/e2e/serve:$TOP/tests/e2e/replies PYTHONDONTWRITEBYTECODE=1
need_server
cd "$work" || exit 1
expect_exit 0 "every format and route agrees" "$python" "$TOP/tests/e2e/export/number_lists.py" "$@"
finish

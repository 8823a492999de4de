#!/usr/bin/env bash
# A log whose values are wrapped in lists of one gives the draft and the scores of the plain log.
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pyarrow pandas) || skip "no Python has pyarrow and pandas (launch/install.sh test)"
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" 2>/dev/null | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
export MTPS_PROGRAM=$MTPS MTPS_INFER_LIBRARY=$lib MTPS_PYTHON=$python PYTHONPATH=$TOP/serve/python:$TOP/tests/e2e/serve:$TOP/tests/e2e/replies:$TOP/tests/e2e/export PYTHONDONTWRITEBYTECODE=1
need_server
cd "$work" || exit 1
expect_exit 0 "every format and route agrees" "$python" "$TOP/tests/e2e/python/wrapped_values.py"
finish

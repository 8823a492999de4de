#!/usr/bin/env bash
# mtps.Estimator with an eval_set shows why a model is weak, and its calls give each true warning once.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pandas) || skip "no Python has pandas (launch/install.sh test)"
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
export MTPS_PROGRAM=$MTPS MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
mkdir scratch && export TMPDIR=$work/scratch
expect_exit 0 "estimators explain themselves" "$python" "$TOP/tests/e2e/python/diagnosis.py"
check "and leave no temporary file" test -z "$(ls scratch)"
finish

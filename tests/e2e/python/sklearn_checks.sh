#!/usr/bin/env bash
# The estimators pass scikit-learn's check_estimator, apart from a few checks that sklearn_checks.py explains.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
python=$(MTPS_PYTHON=${MTPS_PYTHON:-$TOP/build/python-ml/bin/python} python_with pandas sklearn) ||
    skip "no Python has scikit-learn (launch/install.sh extended)"
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
export MTPS_PROGRAM=$MTPS MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
for name in Estimator Regressor; do
    expect_exit 0 "mtps.$name passes the checks" "$python" "$TOP/tests/e2e/python/sklearn_checks.py" $name
done
finish

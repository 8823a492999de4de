#!/usr/bin/env bash
# The Python packages work with the real scikit-learn, joblib, MLflow, SHAP and polars, as docs/start/python.md shows.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
python=$(MTPS_PYTHON=${MTPS_PYTHON:-$TOP/build/python-ml/bin/python} python_with pandas sklearn joblib mlflow shap polars) ||
    skip "no Python has scikit-learn, joblib, MLflow, SHAP and polars (launch/install.sh extended)"
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
export MTPS_PROGRAM=$MTPS MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
export MLFLOW_DISABLE_TELEMETRY=true DO_NOT_TRACK=true MLFLOW_TRACKING_URI=file://$work/mlruns

rows 1 2000 | cut -d, -f2,3,5-7 | sed '1s/like/buy/' >log.csv
rows 2001 2500 | cut -d, -f2,3,5-7 | sed '1s/like/buy/' >later.csv
rows 2501 3000 | awk -F, -v OFS=, '{ print $2, $3, $5, $6, $7, NR == 1 ? "share" : $6 && substr($3, 2) % 2 }' |
    sed '1s/like/buy/' >latest.csv
awk 'BEGIN { print "item,shop"; for (i = 0; i < 83; i++) print "i" i ",s" i % 7 }' >items.csv
# The page's first example runs with the packages, in tests/e2e/packages.
awk '/^```/ { inside = /^```python/ && n++; next } inside' "$TOP"/docs/start/python{,-recipes}.md >page.py
expect_exit 0 "the page's examples give the right results" "$python" "$TOP/tests/e2e/python/libraries.py"
finish

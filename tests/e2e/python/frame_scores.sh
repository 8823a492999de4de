#!/usr/bin/env bash
# Tables of pandas, pyarrow and polars get the scores that their rows have in a Parquet file.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pandas pyarrow polars || python_with pandas pyarrow) ||
    skip "no Python has pandas and pyarrow (launch/install.sh test)"
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" 2>/dev/null | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
export MTPS_PROGRAM=$MTPS MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
expect_exit 0 "tables score like Parquet files" "$python" "$TOP/tests/e2e/python/frame_scores.py"
finish

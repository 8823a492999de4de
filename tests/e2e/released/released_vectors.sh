#!/usr/bin/env bash
# Scripts for release 0.7.0 that draft with a side table's vectors. The arguments are cases of released_vectors.py.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/serve/asking.sh
. "$TOP/tests/e2e/serve/asking.sh"
export MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python
if [ "$1" = onnx ]; then
    python=$(python_with onnxruntime numpy) || skip "no Python has onnxruntime (launch/install.sh extended)"
fi
expect_exit 0 "$*" "${python:-python3}" -B "$TOP/tests/e2e/released/released_vectors.py" "$@"
finish

#!/usr/bin/env bash
# Random graphs of blocks against finite differences or PyTorch; random_graphs.py has the arguments.
. "${TOP:?}/tests/e2e/lib.sh"
modules=(numpy)
if [[ " $* " == *" --torch "* ]]; then modules+=(torch); fi
if [[ " $* " == *" --onnx "* ]]; then modules+=(onnxruntime); fi
MTPS_PYTHON=$(python_with "${modules[@]}") || skip "no Python has ${modules[*]}"
export MTPS_PYTHON PYTHONDONTWRITEBYTECODE=1 OPENBLAS_NUM_THREADS=1
if [[ $("$MTPS" version) =~ libmicrohttpd\ +none ]]; then
    skip_cases "the cases of :rank, which need the server"
    set -- "$@" --no-server
fi
"$MTPS_PYTHON" "$TOP/tests/e2e/blocks/random_graphs.py" "$@"

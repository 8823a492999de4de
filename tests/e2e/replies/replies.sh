#!/usr/bin/env bash
# A reply of the server depends only on its request and its version, for drawn models.
#
#   replies.sh SEEDS...      each is FIRST..LAST, one seed, or the name of a rare model in drawn_models.py
#       --quick              a request is alone in a newly opened model, which costs less than a new process
#       --valgrind           the server that reloads runs under valgrind
#       --keep DIR           leave the files of each failing seed there
. "${TOP:?}/tests/e2e/lib.sh"
: "${BUILD:?the build folder}"
need python3
need_server
if [[ " $* " == *" --valgrind "* ]]; then need valgrind; fi
# Only the random graphs need NumPy.
python=$(python_with numpy) || python=python3
export PYTHONPATH=$TOP/tests/e2e/combinations:$TOP/tests/e2e/blocks:$TOP/tests/e2e/serve:$TOP/serve/python
export PYTHONDONTWRITEBYTECODE=1 OPENBLAS_NUM_THREADS=1
"$python" "$TOP/tests/e2e/replies/replies.py" "$@"

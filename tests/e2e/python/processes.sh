#!/usr/bin/env bash
# A call of the Python package starts the program seldom, does no work that nobody has asked for, and leaves no process.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
need setpriv
python=$(python_with pandas) || skip "no Python has pandas (launch/install.sh test)"
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
export MTPS_PROGRAM=$MTPS MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
mkdir scratch && export TMPDIR=$work/scratch
cat >counting <<SH
#!/bin/sh
echo "\$1" >>"$work/starts"
exec "$MTPS" "\$@"
SH
chmod +x counting
expect_exit 0 "estimators share, spare and end their processes" "$python" "$TOP/tests/e2e/python/processes.py"

mkdir download && echo "no library" >download/libjansson.so.4
expect_exit 0 "the program loads no library from the current folder" env -C download "$MTPS" --version
finish

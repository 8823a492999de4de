#!/usr/bin/env bash
# An unedited draft of a real log gets only the warnings that it deserves, in the shell and in Python.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pandas) || skip "no Python has pandas (launch/install.sh test)"
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
export MTPS_PROGRAM=$MTPS MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
expect_exit 0 "the days are quiet" "$python" "$TOP/tests/e2e/outcomes/quiet_week.py" "$TOP"/datasets/kuairand-pure/log_standard* \
    --time time_ms --where 'user_id % 64 == 0' --columns user_id video_id time_ms tab is_click long_view \
    --label is_click --added long_view=long_view --nights 2 --folder week \
    --true "does not use the column 'long_view'"
finish

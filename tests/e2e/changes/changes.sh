#!/usr/bin/env bash
# A property test of resumes and hot starts after a change. changes.py lists the changes.
#
#   changes.sh SEEDS... [--keep DIR]
#
# SEEDS is FIRST..LAST or one seed. The files of each failing seed are left in DIR, an absolute path.
. "${TOP:?}/tests/e2e/lib.sh"
need python3
python3 -B "$TOP/tests/e2e/changes/check.py" "$@"

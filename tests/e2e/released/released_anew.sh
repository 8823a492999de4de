#!/usr/bin/env bash
# The configurations and commands of earlier releases still do what they did (released_anew.py).
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/released/released_lib.sh
. "$TOP/tests/e2e/released/released_lib.sh"
unset MTPS_VERBOSE
need zstd
python=$(python_with json) || skip "no Python"
anew=("$python" -B "$TOP/tests/e2e/released/released_anew.py")

for release in 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16; do
    unpack "$release"
    expect_exit 0 "0.$release.0: its stored runs are trained anew" "${anew[@]}" stored "$release"
done
expect_exit 0 "scripts give what the released programs gave" "${anew[@]}" scripts
finish

#!/usr/bin/env bash
# Runs a Python script of this folder, which starts a store of its own (tests/lib/store.py).
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"

python=$(python_with pyarrow) || skip "no Python has pyarrow (launch/install.sh test)"
why=$("$python" "$TOP/tests/lib/store.py" missing)
[ -z "$why" ] || skip "$why"
export PYTHONPATH=$TOP/tests/lib PYTHONDONTWRITEBYTECODE=1
"$python" "$TOP/tests/e2e/objects/$1" "${@:2}"

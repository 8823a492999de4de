#!/usr/bin/env bash
# A hot start that would be worse than a training from scratch gives way to one (give_way.py).
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
expect_exit 0 "a changed model is trained from scratch, unless that would lose something" python3 -B "$TOP/tests/e2e/hot/give_way.py"
finish

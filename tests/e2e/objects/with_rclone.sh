#!/usr/bin/env bash
# Runs a Python script of this folder that needs rclone, but no store except those that it plays itself.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"

PATH=$TOP/build/store-tools/bin:$PATH
need rclone python3
export PYTHONPATH=$TOP/tests/lib PYTHONDONTWRITEBYTECODE=1
python3 "$TOP/tests/e2e/objects/$1" "${@:2}"

#!/usr/bin/env bash
# Runs those checks of check.sh on the emulated card whose names match the patterns in its arguments.
# shellcheck source=tests/e2e/lib.sh
. "$TOP/tests/e2e/lib.sh"

python=$(python_with numpy h5py) || skip "no Python has numpy and h5py"
MTPS_PYTHON=$python "$TOP/tests/gpu/check.sh" "$MTPS" checks --emulator "$BUILD/emulated-card" --jobs 1 \
    --seconds 1500 --only "$@"

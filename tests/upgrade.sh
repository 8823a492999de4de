#!/usr/bin/env bash
# Compares this tree's program with a release, on drawn configurations and seasons:
#
#   tests/upgrade.sh OLD_PROGRAM OLD_PYTHON_FOLDER --configurations 0..99 --seasons 0..9
#
# The two arguments come from a built source tree or an installed wheel. Only keys that the release knows are drawn.
# BUILD names a build with the tests (default: build/release). --help lists the options.
TOP=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
BUILD=$(realpath -m "${BUILD:-$TOP/build/release}")
export TOP BUILD MTPS=${MTPS:-$BUILD/bin/mtps}
caller=$PWD
# shellcheck source=tests/e2e/lib.sh
. "$TOP/tests/e2e/lib.sh"
cd "$caller"

lacks() { echo "error: $1" >&2 && exit 2; }
[ -x "$BUILD/bin/settings_probe" ] || lacks "the draws need settings_probe: cmake --build $BUILD --target settings_probe"
python=$(MTPS_PYTHON=${MTPS_PYTHON:-$TOP/build/python-ml/bin/python} python_with pandas sklearn) ||
    lacks "no Python has pandas and scikit-learn: run launch/install.sh extended, or set MTPS_PYTHON"
export PYTHONPATH=$TOP/tests/e2e/combinations:$TOP/tests/e2e/outcomes/season OMP_NUM_THREADS=1 OPENBLAS_NUM_THREADS=1
"$python" -B "$TOP/tests/upgrade/upgrade.py" "$@"

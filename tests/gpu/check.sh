#!/usr/bin/env bash
# Checks and times mtps on a real card, within eight minutes:
#
#   tests/gpu/check.sh PROGRAM                  all parts
#   tests/gpu/check.sh PROGRAM checks speed     only these; --help describes them
#
# It needs a Python with numpy, h5py, pandas and pyarrow, which MTPS_PYTHON may name. The peers also need torch and jax.
exec "${MTPS_PYTHON:-python3}" -B -u "$(dirname "${BASH_SOURCE[0]}")/check.py" "$@"

#!/usr/bin/env bash
# Drawn jobs against DuckDB (rows), scikit-learn (metrics) or PyTorch (steps):
#
#   oracles.sh rows|metrics|steps FIRST..LAST [--keep FOLDER] [--wrong-rules]
caller=$PWD
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
case ${1:-} in
rows) modules=(duckdb pyarrow sklearn) ;;
metrics) modules=(sklearn) ;;
steps) modules=(torch) ;;
*) echo "error: the first argument must be rows, metrics or steps" >&2 && exit 64 ;;
esac
python=$(python_with pandas h5py "${modules[@]}") || skip "no Python has pandas, h5py and ${modules[*]} (launch/install.sh thorough)"
cd "$caller"
OMP_NUM_THREADS=1 OPENBLAS_NUM_THREADS=1 "$python" -B "$TOP/tests/e2e/oracles/$1.py" "${@:2}"

# docs/train/tables.md extends the reader's own configuration.
# shellcheck shell=bash
before() { own_data; }

after() {
    local python
    python=$(python_with h5py) || { skip_cases "the script that needs h5py" && return; }
    expect_exit 0 "h5py reads the vector that the dump has for each id" \
        env PYTHONPATH="$TOP/serve/python" MTPS_INFER_LIBRARY="$BUILD/serve/libmtps_infer.so" "$python" -B -c '
import csv, numpy, mtps_infer
from read import vectors
rows = list(csv.reader(open("vectors.csv")))[1:]
assert len(rows) == len(vectors) == 83
assert all((vectors[mtps_infer.key(row[0], signed=False)] == numpy.float32(row[3:])).all() for row in rows)'
}

# docs/train/tables.md extends the reader's own configuration.
# shellcheck shell=bash
before() { own_data; }

after() {
    local python
    python=$(python_with h5py) || { skip_cases "the script that needs h5py" && return; }
    expect_exit 0 "h5py reads the vector that the dump has for each id" reads_as_dumped "$python"
    rm -r runs/bounded
    run "$MTPS" train bounded.yaml --set 'data.valid={fraction: 0.2}' --set train.epochs=20 --set 'train.early_stop={patience: 2}'
    local newest=(runs/bounded/checkpoints/step-*)
    different "a run stops after its best checkpoint" "${newest[-1]##*/}" "$(json checkpoint <runs/bounded/checkpoints/best.json)"
    run "$MTPS" ckpt dump runs/bounded --table item --with-ids -o vectors.csv
    expect_exit 0 "  and h5py reads the best one" reads_as_dumped "$python"
}

reads_as_dumped() {
    PYTHONPATH="$TOP/serve/python" MTPS_INFER_LIBRARY="$BUILD/serve/libmtps_infer.so" "$1" -B -c '
import csv, numpy, mtps_infer
from read import vectors
rows = list(csv.reader(open("vectors.csv")))[1:]
assert len(rows) == len(vectors) == 83
assert all((vectors[mtps_infer.key(row[0], signed=False)] == numpy.float32(row[3:])).all() for row in rows)'
}

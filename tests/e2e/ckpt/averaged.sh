#!/usr/bin/env bash
# train.average_weights, against means that NumPy takes of runs without that key (averaged.py).
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with h5py) || skip "no Python with h5py"
expect_exit 0 "scores come from the mean, and training goes on from the raw weights" \
    "$python" -B "$TOP/tests/e2e/ckpt/averaged.py"
finish

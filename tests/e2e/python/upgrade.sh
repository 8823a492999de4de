#!/usr/bin/env bash
# A train() call without run_dir finds the run that it made in an earlier release, and no other call does.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/ckpt/released_lib.sh
. "$TOP/tests/e2e/ckpt/released_lib.sh"
need zstd
python=$(python_with json) || skip "no Python"
export MTPS_PROGRAM=$MTPS PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1

# Each release had its own hash, so any will do.
finds() { # RELEASE NAME...
    unpack "$1"
    for name in "${@:2}"; do printf 0123456789abcdef0123456789abcdef >"runs/$name/call.id"; done
    expect_exit 0 "0.$1.0: calls find the runs ${*:2}" "$python" "$work/finds.py" "${@:2}"
}
cat >"$work/finds.py" <<'PYTHON'
import sys
from mtps import calls
from mtps.config import Setup

for name in sys.argv[1:]:
    found = next(calls.folders(Setup(f"{name}.yaml", {"cluster.threads": 3})))
    assert found == f"runs/{name}", found
    for change in {"seed": 1}, {"train.epochs": 7}, {"train.batch_size": 96}:
        found = next(calls.folders(Setup(f"{name}.yaml", change)))
        assert found == f"runs/{name}-2", (change, found)
PYTHON
finds 4 counted
finds 6 feed
finds 7 auto grown short
finds 8 feed

cd "$work" && small_data
cat >calls.py <<'PYTHON'
import mtps

def train(**changes):
    return mtps.train("small.yaml", set={"train.max_steps": 2, "cluster.threads": 1, **changes}, progress=False).folder

assert train() == "runs/small"
assert train(**{"train.clip_norm": 0}) == "runs/small"
with open("runs/small/call.id", "r+") as file:
    file.write("0" * 32)  # a later release with another key or default
assert train() == "runs/small"
assert train(**{"train.staleness": 1}) == "runs/small-2"
with open("runs/small-2/call.id", "w") as file:
    file.write("0" * 32)
with open("runs/small/call.id", "w") as file:
    file.write("0 0")
assert train() == "runs/small-3", "a call without the key took the run that has set it"
PYTHON
expect_exit 0 "a new default or a written one changes no run's folder" "$python" calls.py
finish

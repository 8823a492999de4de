#!/usr/bin/env bash
# A train() call without run_dir finds its run, also one of an earlier release, and no other call does.
# The runs of that release's comparison open, and a repeated comparison leaves them alone.
#
# ckpt/released/calls.tar.zst, by 0.14.0: job.yaml, the run of mtps.train("job.yaml", set={"cluster.threads": 1}),
# a comparison of two model types, and the scores of the three runs.
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
# shellcheck source=tests/e2e/released/released_lib.sh
. "$TOP/tests/e2e/released/released_lib.sh"
need zstd
python=$(python_with json) || skip "no Python"
export MTPS_PROGRAM=$MTPS PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
unpack calls

cat >calls.py <<'PYTHON'
import mtps

def train(**changes):
    return mtps.train("job.yaml", set={"cluster.threads": 1, **changes}, progress=False).folder

assert train() == "runs/job"
assert train(seed=1) == "runs/job-2"
assert train(seed=1, **{"train.clip_norm": 0}) == "runs/job-2", "a written default made another run"
assert train(**{"train.staleness": 1}) == "runs/job-3"
PYTHON
expect_exit 0 "each call finds its own run" "$python" calls.py
check "  (the stored file has a version)" grep -qx 'version: 2' job.yaml
sed -i '/^version: 2/d' job.yaml
expect_exit 0 "  also if the file lacks it, as a new draft does" "$python" calls.py
scores "  and the stored one keeps its scores" scores/call.csv runs/job log.csv

# That release gave a dict `version: 1`, and stored two ids.
cat >dicts.py <<'PYTHON'
import json, os, pathlib, subprocess, mtps

keys = json.loads(subprocess.check_output([os.environ["MTPS_PROGRAM"], "config", "get", "--written", "-c", "job.yaml"]))

def train(name, **changes):
    return mtps.train({**keys, "name": name, **changes}, set={"cluster.threads": 1}, progress=False).folder

ids = pathlib.Path(train("earlier", version=1), "call.id")
ids.write_text(" ".join(ids.read_text().split()[:2]))
assert train("earlier") == "runs/earlier"
assert [train("today", version=1), train("today")] == ["runs/today", "runs/today-2"]
PYTHON
expect_exit 0 "a dict finds its earlier run, but no run of today with other rules" "$python" dicts.py

stored=(study/cells/*/seed-*)
expect_exit 0 "the comparison is repeated" "$MTPS" compare -c job.yaml --vary model.type=lr,dnn --seeds 1 -o study
for run_dir in "${stored[@]}"; do
    cell=${run_dir#study/cells/}
    scores "  and its stored run $cell keeps its scores" "scores/${cell%%-*}.csv" "$run_dir" log.csv
done
finish

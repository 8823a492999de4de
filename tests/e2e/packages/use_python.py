"""Uses an installed package as docs/start/python.md does, and compares four ways of scoring.

It reads page.py (the page's example) and log.csv, and runs the `mtps` beside this Python.
"""

import json
import re
import runpy
import subprocess
import sys
import urllib.request
from pathlib import Path

import mtps_infer
import numpy as np
import pandas

program = Path(sys.executable).with_name("mtps")

page = runpy.run_path("page.py")
run, rows = page["run"], page["rows"].head(50)
assert "buy" in run._repr_html_(), "the report names the tasks"
assert run.metrics.loc["click", "auc"] > 0.7, run.metrics
scores = run.predict(rows)
assert list(scores.columns) == ["click", "buy"] and scores["click"].nunique() > 10


def check(what, other):
    np.testing.assert_allclose(pandas.DataFrame(other)[scores.columns], scores, atol=1e-6, err_msg=what)


bundle = run.export()
with mtps_infer.Model(bundle) as model:
    inputs = rows[model.inputs]
    check("the library", model.score(inputs))

rows.to_parquet("rows.parquet")
subprocess.run([program, "predict", "--ckpt", run.folder, "--data", "rows.parquet", "-o", "scores.csv"], check=True)
check("the command, from a Parquet file", pandas.read_csv("scores.csv"))

serve = [program, "serve", "--bundle", f"my={bundle}", "--port", "0"]
with subprocess.Popen(serve, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as server:
    try:
        url = next(found[0] for line in server.stdout if (found := re.search(r"http://127[0-9.:]+", line)))
        body = f'{{"instances": {inputs.to_json(orient="records")}}}'.encode()
        request = urllib.request.Request(f"{url}/v1/models/my:predict", body, {"Content-Type": "application/json"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
            check("the server", json.load(answer)["predictions"])
    finally:
        server.terminate()
        server.communicate()
assert server.returncode == 0, f"the server ended with {server.returncode} after SIGTERM"

"""Takes a trained graph through every kind of export, and compares the scores with its checkpoint's.

The folder has rows.csv, the run `one` of one.yaml, and the versions `published` of an equal run.
"""

import contextlib
import csv
import json
import os
import subprocess
import urllib.error
import urllib.request

import numpy as np
from probe import Failed, mtps, train

N_ASKED = 24
USER_COLUMNS = ("user", "city")
# Ranking, --project and --shared sum in another order, and a normalised layer magnifies that.
REORDERED = 1e-5
# A value of an int8 row is off by at most 1/254 of the row's largest. Now and then a graph
# magnifies that for one example, so the median counts.
QUANTISED = 0.01


def write_asked(folder):
    """Writes some rows of one user, as a request to rank has them. The last item is unknown."""
    with (folder / "rows.csv").open() as file:
        rows = list(csv.DictReader(file))[:N_ASKED]
    rows = [{**row, **{name: rows[0][name] for name in USER_COLUMNS}} for row in rows]
    rows[-1]["item"] = "1000"
    with (folder / "asked.csv").open("w") as file:
        writer = csv.DictWriter(file, rows[0].keys())
        writer.writeheader()
        writer.writerows(rows)
    return rows


def table_of(rows, tasks):
    return np.array([[row[task] for task in tasks] for row in rows], dtype=np.float32)


def predict(folder, tasks, *model):
    text = mtps(folder, "predict", *model, "-i", "asked.csv", "-q")
    return table_of(csv.DictReader(text.splitlines()), tasks)


def compare(route, got, want, tolerance=0, summary=np.max):
    error = summary(np.abs(got - want))
    if not error <= tolerance:
        raise Failed(f"the scores of {route} differ by {error:.2g}")


def export(folder, run, name, *options, may_refuse=None):
    done = mtps(folder, "export", run, "-o", name, "-q", *options, may_refuse=may_refuse)
    return done is not None


def export_all(folder, config):
    """Gives each bundle's name, with the run that it is of."""
    bundles = {"bundle": "one", "shared": "one", "int8": "one", "published": "one"}
    export(folder, "one", "bundle")
    export(folder, "one", "shared", "--shared", ",".join(USER_COLUMNS))
    export(folder, "one", "int8", "--rows", "int8")
    export(folder, "one", "onnx", "--to", "onnx")
    if export(folder, "one", "projected", "--project", may_refuse="first dense layer"):
        bundles["projected"] = "one"
    train(folder, "more", {**config, "hot_start": {"from": "one", "relearn": True}})
    export(folder, "one", "delta")
    export(folder, "more", "delta", "--delta-from", "delta")
    return {**bundles, "delta": "more"}


@contextlib.contextmanager
def server(folder, bundles):
    """Gives a function that sends a request."""
    models = [f"--bundle={name}={name}" for name in bundles]
    command = [os.environ["MTPS"], "serve", *models, "--port=0", "--threads=1", "--json", "-q"]
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as process:
        try:
            line = process.stdout.readline()
            if not line:
                raise Failed(f"the server ends with {process.wait()}")
            url = json.loads(line)["url"]
            yield lambda path, body=None: send(url + path, body)
        finally:
            process.terminate()


def send(url, body):
    headers = {"Content-Type": "application/json"}
    request = urllib.request.Request(url, body and json.dumps(body).encode(), headers)
    try:
        with urllib.request.urlopen(request, timeout=150) as answer:
            return json.load(answer)
    except urllib.error.HTTPError as error:
        raise Failed(f"{url} answers {error.code}: {error.read()}") from None
    except OSError as error:
        raise Failed(f"{url} does not answer: {error}") from None


def rank(ask, name, rows, tasks):
    inputs = {tensor["name"] for tensor in ask(f"/v2/models/{name}")["inputs"]}
    user = {column: rows[0][column] for column in inputs.intersection(USER_COLUMNS)}
    candidates = [{c: row[c] for c in inputs - user.keys() if row[c]} for row in rows]
    request = {"user": user, "candidates": candidates, "by": tasks[0]}
    ranking = ask(f"/v1/models/{name}:rank", request)["ranking"]
    ranking.sort(key=lambda entry: entry["index"])
    return table_of([entry["scores"] for entry in ranking], tasks)


def check_exports(folder, config, with_onnx, with_server):
    """Returns the names of the bundles."""
    rows, tasks = write_asked(folder), list(config["tasks"])
    bundles = export_all(folder, config)
    want = {run: predict(folder, tasks, "--ckpt", run) for run in ("one", "more")}
    got = {name: predict(folder, tasks, "--bundle", name) for name in bundles}
    limits = {"shared": [REORDERED], "projected": [REORDERED], "int8": [QUANTISED, np.median]}
    for name, run in bundles.items():
        compare(name, got[name], want[run], *limits.get(name, []))
    report = mtps(folder, "verify-export", "--ckpt", "one", "--bundle", "bundle", "--json")
    if with_onnx and "onnx_rows" not in json.loads(report):
        raise Failed("verify-export has not run ONNX")
    if with_server:
        with server(folder, bundles) as ask:
            for name in bundles:
                compare(f"{name}:rank", rank(ask, name, rows, tasks), got[name], REORDERED)
    return set(bundles)

"""Runs in a copy of stored/readings.tar.zst, which release 0.13.0 has written.

`right` is the bundle of job.yaml, whose run gave scores.csv. The bundles `id`, `filter`, `expr`, `named`, `label`, `weight`
and `present` add such a reader of the counter, and so have learnt 54781 for 54.781. `arrays` and `spaces` are bundles of
lines.yaml, the second with data.values: as_written. `joined-arrays` and `joined-spaces` have those columns in a stored side
table instead, whose item i2 has the city " Bonn ". The run of a bundle NAME, if it is there, is NAME-run.

usage: released_readings.py MTPS
"""

import csv
import io
import json
import pathlib
import subprocess
import sys
import warnings

import mtps_infer

WARNING = "counter idle: release 0.13.0 trained this model"


def mtps(*words, **keys):
    sets = [word for key, value in keys.items() for word in ("--set", f"{key.replace('__', '.')}={json.dumps(value)}")]
    done = subprocess.run([sys.argv[1], *words, *sets], capture_output=True, text=True, check=False)
    assert done.returncode == 0, (words, done.stderr)
    return done


def n_warnings(*words, **keys):
    return mtps(*words, **keys).stderr.count(WARNING)


def scores(text):
    return [float(row["click"]) for row in csv.DictReader(io.StringIO(text))]


def are_close(a, b):
    return all(abs(x - y) <= 1e-6 for x, y in zip(a, b, strict=True))


def score(bundle, *rows):
    with mtps_infer.Model(bundle) as model:
        return [row["click"] for row in model.score(list(rows))]


def new_bundle(name, job, **keys):
    mtps("train", job, "--run-dir", f"{name}-run", **keys)
    mtps("export", f"{name}-run", "-o", name)
    return name


def a_model_that_learnt_the_right_values_keeps_its_scores():
    for model in ("right", "right-run"):
        done = mtps("predict", model, "log.csv", ranking__scores={"worth": "idle + 0"}, data__group="user")
        assert are_close(scores(done.stdout), scores(pathlib.Path("scores.csv").read_text())), model
        assert WARNING not in done.stderr, model


def a_model_that_learnt_the_wrong_values_warns():
    for model in ("id", "filter", "expr", "named", "label", "weight", "present", "id-run"):
        assert n_warnings("predict", model, "log.csv") == 1, model
    assert n_warnings("export", "id-run", "-o", "again") == 1
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        mtps_infer.Model("again").close()
    assert [WARNING in str(warning.message) for warning in caught] == [True]
    assert n_warnings("train", "--from", "id-run", "--run-dir", "hot") == 1
    assert n_warnings("train", "id-run", train__epochs=2) == 1
    assert n_warnings("predict", new_bundle("fresh", "id-run/config.yaml"), "log.csv") == 0


def an_expression_hands_a_counter_on_as_its_number():
    pathlib.Path("points.csv").write_text(pathlib.Path("log.csv").read_text().replace(",", "."))
    keys = {"features": [{"name": "bare", "expr": "idle", "bucketize": 4},
                         {"name": "either", "expr": "coalesce(idle, price)", "kind": "dense", "transform": ["log1p"]}],
            "tasks__click__row_weight": "if(user == 'u1', price, coalesce(idle, price))"}
    mtps("train", "job.yaml", "--run-dir", "commas-run", **keys)
    mtps("export", "commas-run", "-o", "commas", "--without-counters")
    commas = mtps("predict", "commas", "log.csv").stdout
    mtps("train", "job.yaml", "--run-dir", "points", data__train="points.csv", data__decimal="point", **keys)
    assert are_close(scores(commas), scores(mtps("predict", "points", "points.csv").stdout))


def a_request_may_send_a_marker_for_a_counter():
    """Only a computed count of 0 is a value. `price` is a column of the files, which wins over the counter of that name."""
    counters = [{"name": "idle", "of": "user", "gives": "seconds"}, {"name": "seen", "of": "user"}, {"name": "price", "of": "user"}]
    features = [{"names": ["idle", "seen", "price"], "kind": "dense", "default": "mean", "transform": ["standardize"],
                 "missing": ["", "0", "9999", "0,5"]}]
    bundle = new_bundle("markers", "job.yaml", data__counters=counters, features=features)
    for name in ("idle", "seen", "price"):
        missing, zero, *others = score(bundle, *({name: value} for value in (None, 0, 9999, "9999", 0.5)))
        assert others == [missing] * 3, name
        assert (zero != missing) == (name == "seen"), name


def only_a_stored_bundle_reads_requests_for_json_lines_as_csv():
    for bundle, rows, keys in (("arrays", ({"tags": ["-1"]}, {"tags": None}), {"data__match_spelling": True}),
                               ("spaces", ({"city": " Bonn "}, {"city": "Bonn"}), {"data__values": "as_written"})):
        assert len(set(score(bundle, *rows))) == 1, bundle
        new = new_bundle(f"new-{bundle}", "lines.yaml", **keys)
        pathlib.Path("rows.jsonl").write_text("".join(json.dumps({"city": None, "tags": None} | row) + "\n" for row in rows))
        of_run = scores(mtps("predict", f"{new}-run", "rows.jsonl").stdout)
        assert are_close(score(new, *rows), of_run) and not are_close(of_run[:1], of_run[1:]), bundle


def a_stored_bundle_reads_the_sent_columns_of_a_side_table_as_csv():
    assert len(set(score("joined-arrays", {"item": "i1", "tags": ["-1"]}, {"item": "i1", "tags": []}))) == 1
    spaced, plain, stored = score("joined-spaces", *({"item": "i2", "city": city} for city in (" Bonn ", "Bonn", None)))
    assert spaced == plain != stored


a_model_that_learnt_the_right_values_keeps_its_scores()
a_model_that_learnt_the_wrong_values_warns()
an_expression_hands_a_counter_on_as_its_number()
a_request_may_send_a_marker_for_a_counter()
only_a_stored_bundle_reads_requests_for_json_lines_as_csv()
a_stored_bundle_reads_the_sent_columns_of_a_side_table_as_csv()

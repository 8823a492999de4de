"""The cases of estimator.sh."""

import os
import pickle
import re
import subprocess
import uuid
import warnings

import mtps
import numpy as np
import pandas as pd
from refusal import refuses

BIG = 2**62  # a float cannot tell the ids above it apart
FAST = {"cluster.threads": 1, "train.epochs": 2}
rows, later = (pd.read_csv(name) for name in ("train.csv", "eval.csv"))
for table in rows, later:
    table["item"] = table.item.str[1:].astype(int) + BIG
X, X_later = (table[["user", "item", "price"]] for table in (rows, later))
shops = pd.DataFrame({"item": BIG + np.arange(83), "shop": pd.Categorical(np.arange(83) % 7 * 1.5)})


def config(**more):
    return {
        "version": 2,
        "features": [{"names": ["user", "item"]}, {"name": "price", "kind": "dense", "transform": ["standardize"]}],
        "model": {"type": "mmoe", "experts": {"count": 2, "layers": [16]}, "towers": {"layers": [8]}},
        "train": {"batch_size": 64, "epochs": 2, "optimizer": {"adam": {"lr": 0.01}}},
        "cluster": {"threads": 1},
        **more,
    }


def close(a, b):
    np.testing.assert_allclose(np.asarray(a, float), np.asarray(b, float), atol=1e-6, rtol=1e-6)


def auc(labels, scores):
    labels, scores = np.asarray(labels), np.asarray(scores)
    return (scores[labels == 1][:, None] > scores[labels == 0]).mean()


def test_it_is_the_model_of_train():
    tasks = {"tap": {"label": "click"}, "like": {"label": "like"}}
    run = mtps.train(config(tasks=tasks), rows, progress=False)
    model = mtps.Estimator(config(tasks=tasks)).fit(X, rows[["like", "click"]])
    assert model.tasks_ == ["like", "tap"] and os.listdir("runs") == ["model"]
    want = run.predict(later)[["like", "tap"]]
    close(model.predict_proba(later), want)
    assert (model.predict(X_later) == (want > 0.5).to_numpy()).all()
    unnamed = mtps.Estimator(config(tasks=tasks)).fit(X, rows[["click", "like"]].to_numpy())
    close(unnamed.predict_proba(later), want[["tap", "like"]])
    return run, model


def test_rows_in_any_form(run, model):
    some = X_later[:4].astype(object)
    some.loc[1, "item"] = None
    records = [{name: value for name, value in row.items() if value is not None} for row in some.to_dict("records")]
    want = run.predict(some.astype({"item": "Int64", "price": float}))
    assert run.predict(records).equals(want) and run.predict(records[0]).equals(want[:1])
    assert run.predict(some.iloc[2]).to_numpy().tolist() == want[2:3].to_numpy().tolist()
    assert run.predict(records, keep="item").item[0] == str(some.item[0])
    for form in records, some, some.to_numpy(), some.to_numpy().tolist():
        close(model.predict_proba(form), want[["like", "tap"]])
    close(model.predict_proba(records[1]), want[["like", "tap"]][1:2])
    close(model.predict_proba(later.iloc[0]), want[["like", "tap"]][:1])
    assert model.predict_proba(X[:0]).shape == model.predict_proba([]).shape == (0, 2)
    refuses(mtps.Error, "X has no column 'price'", model.predict, X[["user", "item"]])
    refuses(mtps.Error, "X has no column 'user'", model.predict, {"usr": "u1"})
    refuses(TypeError, "pandas.DataFrame(columns)", run.predict, {"user": ["u1", "u2"]})
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        row = dict(records[0], price=float(BIG))
        model.predict(row)
        model.predict(dict(row, item=7.0))
        for rounded in dict(row, item=float(row["item"])), X_later.astype({"item": float}):
            refuses(UserWarning, "'item' has ids above 2**53", model.predict, rounded)


def test_kinds_of_labels():
    words = rows.click.map({0: "no", 1: "yes"}).where(rows.index % 9 > 0).rename("was it clicked?")
    one = mtps.Estimator(config()).fit(X, words)
    assert list(one.classes_) == ["no", "yes"] and one.predict_proba(X_later).shape == (1000, 2)
    assert (one.predict(X_later) == later.click.map({0: "no", 1: "yes"})).mean() > 0.8
    assert auc(later.click, one.predict_proba(X_later)[:, 1]) > 0.9

    mixed = mtps.Estimator(config()).fit(X, {"click": rows.click * 2 - 1, "third": rows.length / 3})
    got = mixed.predict(X_later)
    assert set(got[:, 0]) == {-1, 1} and abs(got[:, 1].mean() - later.length.mean() / 3) < 0.5

    fit = mtps.Estimator(config()).fit
    refuses(ValueError, "has 211 classes", fit, X, rows.user)
    refuses(ValueError, "X has 4000 rows, but the label click has 1000", fit, X, later.click)
    refuses(mtps.Error, "user is for drafting", mtps.Estimator(config(), user="user").fit, X, rows.click)
    refuses(mtps.Error, "has not been fitted", mtps.Estimator().predict, X)


def test_side_tables_as_frames():
    shops.to_csv("shops.csv", index=False)
    scores = []
    for files in "shops.csv", shops, shops.to_dict("records"):
        joined = config(tasks=["click"], features=[{"name": "shop"}], data={"joins": [{"files": files, "key": "item"}]})
        scores.append(mtps.train(joined, rows, progress=False).predict(later))
    assert scores[0].click.nunique() == 7 and scores[0].equals(scores[1]) and scores[0].equals(scores[2])


def test_a_draft_outlives_its_folder_and_gets_tasks():
    model = mtps.Estimator(join={"item": shops}, quick=True, set=FAST).fit(X, rows.click)
    assert not re.search("eval:|holdout:|where:", model.config_.text), "it learns all rows"
    assert model.model_.features([{"item": BIG + 1}])[0]["shop"]["value"] == "1.5"
    before, saved = model.predict_proba(X_later)[:, 1], pickle.dumps(model)
    os.mkdir("elsewhere")
    os.chdir("elsewhere")
    model = pickle.loads(saved)
    both = model.add_task(X, rows.like)
    assert both.tasks_ == ["click", "like"] and model.tasks_ == ["click"]
    close(both.predict_proba(X_later)[:, 0], before)
    assert auc(later.like, both.predict_proba(X_later)[:, 1]) > 0.8

    three = both.add_task(X_later, later[["length", "click", "like"]])
    assert three.tasks_ == ["click", "like", "length"] and three.predict(X)[:, 2].mean() > 5
    assert abs(three.predict_proba(X_later)[:, 0] - before).max() > 1e-3, "the old tasks have learnt the new rows"
    refuses(mtps.Error, "no label is new", model.add_task, X, rows.click)
    os.chdir("..")


def test_a_linear_model_gets_a_task():
    model = mtps.Estimator(config(model="lr", features=["user", "item"])).fit(X, rows.click)
    scores = model.add_task(X, rows.like).predict_proba(X_later)
    assert abs(scores[:, 0] - model.predict_proba(X_later)[:, 1]).max() < 0.02
    assert auc(later.like, scores[:, 1]) > 0.8


def test_counters_and_a_calibration():
    counters = [{"name": "rate", "of": "item", "mean": "click"}]
    data = {"time": "time", "holdout": "newest(time, 0.1)", "counters": counters, "valid": 0.3}
    counted = config(data=data, features=[{"name": "rate", "kind": "dense"}], calibration={})
    old, new = (
        table[["item"]].assign(time=1_700_000_000 + 60 * (first + table.index))
        for table, first in ((rows, 0), (later, 4000))
    )
    model = pickle.loads(pickle.dumps(mtps.Estimator(counted).fit(old, rows.click)))
    assert auc(later.click, model.predict_proba(new)[:, 1]) > 0.7, "the counters' states come with the model"
    before = model.predict_proba(new)[:, 1]
    added = pickle.loads(pickle.dumps(model)).add_task(new, later.like)
    assert abs(added.predict_proba(new)[:, 0] - before).max() < 1e-6, "the new label alone keeps the calibration"
    assert model.add_task(new, later[["click", "like"]]).tasks_ == ["click", "like"]

    model = mtps.Estimator(config(calibration={})).fit(X, rows.click, eval_set=[(X_later, later.click)])
    moved = model.add_task(X_later, later.like).predict_proba(X)[:, 0] - model.predict_proba(X)[:, 1]
    assert abs(moved).max() < 1e-6, "also one that was fitted on eval_set"


def test_a_run_gets_a_task():
    base = mtps.train("small.yaml", set={"cluster.threads": 1}, progress=False)
    keys = "cluster.threads=1", "tasks.long={label: play > 20}", f"hot_start={{from: {base.folder}, mode: all}}"
    command = [os.environ["MTPS_PROGRAM"], "train", "-q", "small.yaml", "--run-dir=by-hand"]
    subprocess.run([*command, *(f"--set={key}" for key in keys)], check=True)
    want = mtps.Run("by-hand").predict()
    os.chdir("elsewhere")
    added = base.add_task({"long": "play > 20"}, progress=False)
    assert added.predict().equals(want)
    assert base.add_task("long=play > 20", progress=False).folder == added.folder
    refuses(mtps.Error, "has a task 'like' already", base.add_task, "like")
    refuses(mtps.Error, "no column 'lenght'", base.add_task, "lenght", progress=False)
    refuses(mtps.Error, '"tags" is not in the data', base.add_task, "length", rows.drop(columns="tags"), progress=False)
    os.chdir("..")
    restarting = base.add_task({"long": "play > 20"}, set={"train.epochs": 2}, run_dir="restarting", progress=False)
    restarting.add_task({"short": "play < 5"}, set={"train.epochs": 1.5}, run_dir="going-on", progress=False)
    for run, restarts in ("restarting", True), ("going-on", False):
        with open(f"{run}/config.yaml") as config:
            assert ("each_epoch: true" in config.read()) == restarts


def test_a_feed_keeps_the_types_of_ids():
    events = rows[rows.click == 1].assign(user=rows.user.str[1:], time=1_700_000_000 + 60 * rows.index.to_series())
    feed = mtps.Estimator(user="user", item="item", time="time", quick=True, set=FAST).fit(
        events[["user", "item", "time"]]
    )
    feed = pickle.loads(pickle.dumps(feed))
    lists = feed.recommend(["4", "9"], 3)
    assert list(lists.user) == ["4"] * 3 + ["9"] * 3 and list(lists["rank"]) == [1, 2, 3] * 2
    assert lists.item.dtype == np.int64 and len(lists.merge(shops)) == 6
    assert [str(item) for item in lists.item[:3]] == [item["id"] for item in feed.model_.recommend("4", 3)]
    assert feed.recommend(pd.DataFrame({"user": ["4", "9"], "unused": 1}), 3).equals(lists)
    newer = events[["user", "item", "time"]][:200].assign(item=lambda rows: rows.item + 83, time=1_800_000_000)
    assert len(feed.partial_fit(newer).recommend("4", 200, keep_seen=True)) > 83, "the catalogue has old and new items"
    events = events[["user", "item", "time"]][:400]
    events = events.assign(item=[uuid.UUID(int=int(item) << 60) for item in events.item])
    lists = feed.fit(events).recommend(nobody := uuid.UUID(int=1), 3)
    assert list(lists.user) == [nobody] * 3 and lists.item.isin(events.item).all()


test_rows_in_any_form(*test_it_is_the_model_of_train())
test_kinds_of_labels()
test_side_tables_as_frames()
test_a_draft_outlives_its_folder_and_gets_tasks()
test_a_linear_model_gets_a_task()
test_counters_and_a_calibration()
test_a_run_gets_a_task()
test_a_feed_keeps_the_types_of_ids()

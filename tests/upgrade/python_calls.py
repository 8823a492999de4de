"""Steps of configurations.py that use the Python packages, with the names, types and habits that scripts have."""

import functools
import importlib
import pickle
from pathlib import Path

import numpy as np
import pandas as pd
from sklearn.ensemble import BaggingClassifier
from sklearn.model_selection import cross_val_score

INPUTS = ["user", "item", "page", "price"]
TABLES = {
    "named": lambda X: X,
    "categories": lambda X: X.astype({"item": "category", "page": "category"}),
    "odd names": lambda X: X.rename(columns={"page": "première page", "price": "price ($)"}),
    "numbered": lambda X: pd.DataFrame(TABLES["array"](X)),
    "array": lambda X: np.column_stack([X["item"].str[1:].astype(int), X["price"]]),
}
LABELS = {
    "one": lambda rows: rows["click"],
    "several": lambda rows: rows[["click", "like", "play"]],
    "odd names": lambda rows: rows[["click", "like"]].set_axis(["geöffnet", "is liked?"], axis=1),
    "words": lambda rows: np.where(rows["click"], "yes", "no"),
    "gaps": lambda rows: rows[["click", "play"]].mask(rows[["play"]].to_numpy() > [[30, 25]]),
    "ratio": lambda rows: (rows["play"] / (rows.index % 200)).rename("ratio"),  # a few are infinite
}
CHEAP = {"cluster.threads": 1, "train.epochs": 1}


def in_python(script):
    """Makes a step of script(user, dice, mtps)."""
    @functools.wraps(script)
    def step(t, dice):
        t.record.python(lambda: script(t, dice, importlib.import_module("mtps")))
    return step


def note_table(t, name, function):
    """The values are kept as texts, in which NaN equals itself."""
    if (result := t.record.call(name, function)) is not None:
        table = pd.DataFrame(result)
        t.record.note("type", f"{type(result).__name__} {list(table.columns)}")
        t.record.note("scores", {column: tuple(map(str, values)) for column, values in table.items()})


def day_of(t, day):
    return pd.DataFrame(t.log.day(day)).astype({"ts": int, "price": float, "click": int, "like": int, "play": float, "share": int})


@in_python
def library(t, dice, _):
    if not (model := t.record.call("open", lambda: importlib.import_module("mtps_infer").Model("whole.bundle"))):
        return
    rows = [{name: value for name, value in row.items() if value and name in model.inputs} for row in t.asked_rows[:40]]
    shared = dice.choice([{"user"}, {"user", "ts", "page", "seen"}])
    user = {name: value for name, value in rows[1].items() if name in shared}
    candidates = [{name: value for name, value in row.items() if name not in shared} for row in rows]
    note_table(t, "score", lambda: model.score(rows))
    note_table(t, "rank", lambda: pd.json_normalize(model.rank(user, candidates, by="click")))


@in_python
def python_run(t, _, mtps):
    keys = {"cluster.threads": 1}
    if run := t.record.call("train", lambda: mtps.train(t.config, set=keys, progress=False)):
        t.record.note_run(str(run.folder))
        note_table(t, "predict", lambda: run.predict(day_of(t, 6)))
        note_table(t, "evaluate", lambda: run.evaluate("later.csv"))
        note_table(t, "embeddings", lambda: run.embeddings("item", ["i1", "i2", "unknown"]))
        t.record.note("folder", t.record.call("train", lambda: str(mtps.train(t.config, set=keys, progress=False).folder)))


@in_python
def fit(t, dice, mtps):
    table, labels = dice.choice(list(TABLES)), dice.choice(list(LABELS))
    keys = CHEAP | dice.choice([{}, {"seed": 3}])
    joins = table in ("named", "categories") and dice.random() < 0.6
    t.record.drawn.update(table=table, labels=labels, set=keys, joins=joins)
    rows, asked = day_of(t, 1), TABLES[table](day_of(t, 6)[INPUTS][:60])
    model = mtps.Estimator(quick=True, set=keys, join={"item": pd.read_csv("items/1.csv")} if joins else ())
    if t.record.call("fit", lambda: model.fit(TABLES[table](rows[INPUTS]), LABELS[labels](rows), run_dir="fitted")):
        t.record.note("tasks", " ".join(model.tasks_))
        t.record.note_run("fitted")
        note_table(t, "predict", lambda: model.predict(asked))
        note_table(t, "predict_proba", lambda: model.predict_proba(asked))
        note_table(t, "Model.score", lambda: model.model_.score([{}]))
        note_table(t, "Run.predict", lambda: mtps.Run("fitted").predict(asked))
        Path("model.pickle").write_bytes(pickle.dumps((model, t.record.drawn)))


def bagged(t, model, X, y):
    """Fits an ensemble of one estimator, and notes the settings that it has drafted."""
    bagging = BaggingClassifier(model.set_params(join=()), 1, random_state=0).fit(X, y)
    Path("bagged").mkdir()
    bagging.estimators_[0].config_.save("bagged/config.yaml")
    t.record.note_settings("bagged")
    return bagging


@in_python
def fit_on(t, dice, _):
    """A later script loads the estimator, and trains it further or gives it to a tool of scikit-learn."""
    if not (loaded := t.record.call("load", lambda: pickle.loads(Path("model.pickle").read_bytes()))):
        return
    (model, drawn), rows = loaded, day_of(t, 2)
    X, y = TABLES[drawn["table"]](rows[INPUTS]), LABELS[drawn["labels"]](rows)
    numbers = TABLES["array"](rows)
    uses = {
        "partial_fit": lambda: model.partial_fit(X, y).predict_proba(X[:60]),
        "add_task": lambda: model.add_task(X, rows["share"]).predict_proba(X[:60]),
        "cross_val_score": lambda: cross_val_score(model, X, rows["click"], cv=2, error_score="raise"),
        "bagging": lambda: bagged(t, model, numbers, rows["click"]).predict_proba(numbers[:60]),
    }
    use = dice.choice(list(uses))
    t.record.drawn.update(drawn)
    note_table(t, use, uses[use])

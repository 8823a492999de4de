"""Runs the examples of docs/start/python.md (page.py), and checks their results. See libraries.sh."""

import runpy
import shutil
import subprocess
import sys

import mtps
import numpy as np
import polars
import sklearn
from sklearn.base import clone, is_classifier
from sklearn.metrics import r2_score, roc_auc_score
from sklearn.model_selection import GridSearchCV, KFold, cross_val_predict, cross_val_score
from sklearn.pipeline import make_pipeline

page = runpy.run_path("page.py")
model, X, y, later = (page[name] for name in ("model", "X", "y", "later"))
scores = model.predict_proba(X)
SMALL = {"features": ["user", "item"], "model": "lr", "train": {"batch_size": 32}, "cluster": {"threads": 1}}


def test_scikit_learn():
    assert page["aucs"].min() > 0.8, page["aucs"]
    truth = later[["click", "buy"]]
    assert abs(model.score(later, truth[["buy", "click"]]) - roc_auc_score(truth, model.predict_proba(later))) < 1e-12
    twin = clone(model)
    assert is_classifier(twin) and not hasattr(twin, "model_") and twin.join["item"].equals(model.join["item"])

    # cross_val_predict passes the labels as an array, and a scorer picks the columns of probabilities itself.
    small, folds = mtps.Estimator(SMALL), KFold(2)
    for labels in y, y.click:
        predicted = cross_val_predict(small, X, labels, cv=folds, method="predict_proba")
        predicted = predicted if labels.ndim == 2 else predicted[:, 1]
        want = [roc_auc_score(labels.iloc[test], predicted[test]) for _, test in folds.split(X)]
        np.testing.assert_allclose(cross_val_score(small, X, labels, cv=folds, scoring="roc_auc"), want, atol=0.01)
    known = X.dropna()
    amount = small.fit(known, known.price / 2)
    assert not is_classifier(amount)
    assert amount.score(known, known.price / 2) == r2_score(known.price / 2, amount.predict(known)) > 0.2

    # A classifier's folds would be stratified, and here nearly every value is a class of its own.
    cents = (known.price * 100).astype(int) * 100 + np.arange(len(known)) % 100
    assert cross_val_score(mtps.Regressor(SMALL, set={"train.epochs": 5}), known, cents, cv=2).min() > 0.5


def test_metadata_routing():
    weights = 1 + 4 * (X.index.to_numpy() % 2)
    want = mtps.Estimator(SMALL).fit(X, y.click, weights)
    with sklearn.config_context(enable_metadata_routing=True):
        plain = make_pipeline(mtps.Estimator(SMALL)).fit(X, y.click)
        assert plain.score(X, y.click) != want.score(X, y.click)
        asking = mtps.Estimator(SMALL).set_fit_request(sample_weight=True).set_score_request(sample_weight=True)
        pipeline = make_pipeline(sklearn.clone(asking)).fit(X, y.click, sample_weight=weights)
        assert pipeline.score(X, y.click) == want.score(X, y.click)
        assert pipeline.score(X, y.click, sample_weight=weights) == want.score(X, y.click, weights)


def test_saved_models():
    assert (page["loaded"].predict(X) == scores).all(), "MLflow"
    assert page["wider"].tasks_ == ["click", "buy", "share"]
    assert abs(page["wider"].predict_proba(X)[:, :2] - scores).max() > 0.01, "the old tasks have learnt too"
    shutil.rmtree(".cache")
    code = "import joblib, numpy, pandas; numpy.save('there', joblib.load('model.joblib').predict_proba(pandas.read_csv('log.csv')))"
    subprocess.run([sys.executable, "-c", code], check=True)
    assert (np.load("there.npy") == scores).all(), "joblib"


def test_shap():
    shares = page["shares"]
    assert shares.shape == (3, 2), "for each column and label"
    np.testing.assert_allclose(shares.sum(axis=0) + page["explainer"].expected_value, scores[0], atol=1e-6)
    assert abs(shares[:2, 0]).sum() > abs(shares[2, 0]), "clicks depend on the user and the item, not on the price"


def test_polars():
    lazy = polars.scan_csv("log.csv")
    labels = lazy.select("click", "buy")
    own = mtps.Estimator(SMALL).fit(lazy.select("user", "item"), labels)
    want = mtps.Estimator(SMALL).fit(X, y).predict_proba(X)
    assert (own.predict_proba(lazy) == want).all()
    assert own.model_.score(lazy.select("user", "item").head(1))[0]["buy"] == want[0, 1]

    def train(rows, items):
        joins = [{"files": items, "key": "item"}]
        config = {**SMALL, "features": ["user", "shop"], "tasks": ["click"], "data": {"joins": joins}}
        return mtps.train(config, rows, progress=False).predict(rows)

    assert train(lazy, polars.scan_csv("items.csv")).equals(train("log.csv", "items.csv"))


def test_a_search_varies_the_model_and_the_epochs():
    grid, valid = {"model": ["lr", "ple"], "epochs": np.array([1, 3])}, [(later, later.click)]
    with sklearn.config_context(enable_metadata_routing=True):
        asking = mtps.Estimator(SMALL).set_fit_request(eval_set=True)
        search = GridSearchCV(asking, grid, cv=2, error_score="raise").fit(X, y.click, eval_set=valid)
    assert len({*search.cv_results_["mean_test_score"]}) == 4
    assert search.best_estimator_.feature_importances_[2] == 0, "the model does not read the price"


test_a_search_varies_the_model_and_the_epochs()
test_scikit_learn()
test_metadata_routing()
test_saved_models()
test_shap()
test_polars()

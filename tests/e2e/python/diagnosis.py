"""The cases of diagnosis.sh."""

import ast
import os
import pickle
import shutil
import subprocess

import mtps
import numpy as np
import pandas as pd
from refusal import heard, refuses

random = np.random.default_rng(1)
ONE_THREAD = {"cluster.threads": 1}


def config(features, **more):
    train = {"batch_size": 32, "optimizer": {"adam": {"lr": 0.01}}}
    model = {"type": "share_bottom", "bottom": {"layers": [16]}, "towers": {"layers": []}}
    return {"version": 2, "features": features, "model": model, "train": train, "cluster": {"threads": 1}, **more}


def log(n, first_video=0):
    """Odd videos are clicked, cheap ones are bought, and the visit says nothing but can be memorised."""
    video, price = first_video + random.integers(20, size=n), random.random(n)
    X = pd.DataFrame({"visit": [f"visit-{i}" for i in random.integers(1000, size=n)], "video": video, "price": price})
    click = np.where(random.random(n) < 0.2 + 0.6 * (video % 2), "yes", "no")
    return X, pd.DataFrame({"click": click, "buy": 1 * (random.random(n) > price)})


def auc(is_positive, scores):
    is_positive = np.asarray(is_positive, dtype=bool)
    return (1 + np.sign(scores[is_positive][:, None] - scores[~is_positive]).mean()) / 2


def moved(model):
    shutil.rmtree(".cache")
    return pickle.loads(pickle.dumps(model))


def with_warnings(call, *arguments, **options):
    with heard() as said:
        return call(*arguments, **options), said.getvalue().splitlines()


def test_an_eval_set_stops_and_explains_the_training():
    (X, y), (X2, y2) = log(1500), log(1500)
    prices = [{"name": name, "column": "price", "kind": "dense"} for name in ("a", "b", "c")]
    model = mtps.Estimator(config([*prices, {"names": ["video", "visit"]}]), model="ple", epochs=20)
    assert not hasattr(model, "feature_importances_")
    model = moved(model.fit(X, y, np.ones(len(X)), eval_set=[(X2[X.columns[::-1]], y2[["buy", "click"]])]))
    assert mtps.config.settings_of(model.config_, "model.type") == "ple" and b"visit-" not in pickle.dumps(model)

    def mean_auc(rows):
        scores = model.predict_proba(rows)
        return (auc(y2.click == "yes", scores[:, 0]) + auc(y2.buy, scores[:, 1])) / 2

    curves, best = pd.DataFrame(model.evals_result_["valid_0"]), model.best_score_["valid_0"]
    assert list(curves.epoch) == list(range(1, len(curves) + 1)) and model.best_iteration_ < len(curves) < 20
    assert (curves["click.logloss"] + curves["buy.logloss"]).argmin() + 1 == model.best_iteration_ == best["epoch"]
    assert abs((best["click.auc"] + best["buy.auc"]) / 2 - mean_auc(X2)) < 1e-4
    assert best["buy.positives"] == y2.buy.sum() and 0.005 < best["buy.auc_error"] < 0.02
    drops = [mean_auc(X2) - mean_auc(X2.assign(**{name: random.permutation(X2[name])})) for name in X]
    np.testing.assert_allclose(model.feature_importances_, drops, atol=0.025)
    assert min(drops[1:]) > 0.1

    assert with_warnings(model.partial_fit, X2, y2, sample_weight=1)[1] == [], "the eval_set holds for one call"
    assert mtps.config.settings_of(model.config_, "train.epochs") == best["epoch"]
    assert model.evals_result_ == {} and not hasattr(model, "feature_importances_")


def test_class_weights_name_the_metric_that_stops_the_training():
    (X, y), (X2, y2) = log(300), log(300)
    y, y2 = (pd.DataFrame({"amount": 5 * rows.price, "buy": own.buy}) for rows, own in ((X, y), (X2, y2)))

    def fit(weights, keys=None):
        model = mtps.Estimator(config(["video", "price"]), epochs=3, set=keys)
        said = with_warnings(model.fit, X, y, weights, eval_set=[(X2, y2)])[1]
        return model, [line for line in said if "early stopping follows" in line]

    (advice,) = fit(1 + 9 * y.buy)[1]
    assert "follows the logloss" in advice
    model, said = fit(1 + 9 * y.buy, ast.literal_eval(advice.partition("set=")[2]))
    assert not said and model.best_score_["valid_0"]["buy.auc"] == max(model.evals_result_["valid_0"]["buy.auc"])
    assert not fit(2)[1], "equal weights change no loss"


def test_unusable_arguments():
    (X, y), (X2, y2) = log(50), log(50)
    for text, pairs in {
        "but has 2": [(X2, y2)] * 2,
        "but has 0": [(X, y), (X.copy(), y)],
        "eval_set: X has no column 'price'": [(X2[["visit", "video"]], y2)],
        "eval_set: X has 50 rows, but the label click has 9": (X2, y2[:9]),
        "eval_set: y: row 0: the label click is 'maybe'": [(X2, y2.assign(click="maybe"))],
        "eval_set: y has the labels click, like": [(X2, y2.rename(columns={"buy": "like"}))],
        "where fit() has them": [(X2, None)],
    }.items():
        refuses(ValueError, text, mtps.Estimator().fit, X, y, eval_set=pairs)
    refuses(TypeError, "a list with one pair", mtps.Estimator().fit, X, y, eval_set=X2)
    refuses(mtps.Error, "epochs is 2, but set has", mtps.Estimator(epochs=2, set={"train.epochs": 3}).fit, X, y)


def test_counters_keep_no_validation_label():
    X, y = log(900)
    X, y = X[["video"]].assign(time=1_700_000_000 + X.index), y.click
    data = {"time": "time", "counters": [{"name": "rate", "of": "video", "mean": "click"}]}
    counted = config([{"name": "rate", "kind": "dense"}], data=data)
    plain = mtps.Estimator(counted).fit(X[:600], y[:600])
    model = moved(mtps.Estimator(counted).fit(X[:600], y[:600], eval_set=[(X[600:], y[600:])]))
    assert (model.predict_proba(X[600:]) == plain.predict_proba(X[600:])).all()
    scores = model.predict_proba(X.assign(click=y)[600:], continue_counters=True)[:, 1]
    assert abs(model.evals_result_["valid_0"]["auc"][-1] - auc(y[600:] == "yes", scores)) < 1e-4
    assert model.feature_importances_[0] > 0.15


def test_embeddings_of_a_column():
    (X, y), (X2, y2) = log(300), log(300, 10)
    model = mtps.Estimator(config([{"name": "shown", "column": "video", "table": "videos"}]))
    model.fit(X[["video"]], y, run_dir="embedded")
    assert model.embeddings("video").equals(mtps.Run("embedded").embeddings("videos"))
    _, said = with_warnings(model.partial_fit, X2[["video"]], y2.click)
    assert said == ["partial_fit: the rows have no labels of buy, so only other tasks learn them"], said
    both = model.embeddings("video")
    assert sorted(map(int, both.index)) == list(range(30))
    model = moved(model)
    refuses(mtps.Error, "pass ids=", model.embeddings, "video")
    refuses(mtps.Error, "no embeddings for 'price'", model.embeddings, "price", [1])
    assert (model.embeddings("video", [23, 2]).to_numpy() == both.loc[["23", "2"]].to_numpy()).all()
    some, (said,) = with_warnings(model.embeddings, "video", data=X)
    assert len(some) == 20 and "--" not in said


def test_a_drafted_regression_gets_a_task():
    (X, y), (X2, y2) = log(3000), log(600)
    model = mtps.Estimator(quick=True, epochs=2, set=ONE_THREAD).fit(X, {"watch": X.price + random.random(len(X))})
    assert "metric: rmse" in model.config_.text and len(model.evals_result_["valid_0"]["rmse"]) == 2
    wider, said = with_warnings(model.add_task, X, y.buy)
    assert said == [], said
    scores = wider.predict_proba(X2)
    assert abs(scores[:, 0] - model.predict(X2)).max() < 1e-6 and auc(y2.buy, scores[:, 1]) > 0.7
    assert model.add_task(X2, {"watch": X2.price, "buy": y2.buy}).tasks_ == ["watch", "buy"]


def test_a_warning_comes_once_without_temporary_files():
    X, y = log(300)
    joins = [{"files": pd.DataFrame({"video": [-1], "shop": ["a"]}), "key": "video"}]
    own = config([{"names": ["video", "shop"]}], model={"interactions": ["video", "shop"]}, data={"joins": joins})
    _, said = with_warnings(mtps.Estimator(own, model="lr").fit, X[["video"]], y.buy)
    assert len(said) == len({*said}) == 3 and said[0].startswith("model.interactions has no effect"), said
    assert "X: only 0 of 300 rows have a matching video in the side table;" in said[1], said


def test_keys_for_later_calls_and_other_variants_get_no_warning():
    X, y = log(300)
    own = config([{"name": "video"}], tasks={"buy": {"label": "buy"}})
    later = {"tables.default.evict.unseen_days": 3, "train.continued_epochs": 1}
    said = with_warnings(mtps.Estimator(own, set=later).fit, X[["video"]], y.buy)[1]
    rows, sizes = X[["video"]].assign(buy=y.buy), {"model.type": "lr", "model.experts.count": 2, "tables.default.dim": 2}
    said += with_warnings(lambda: mtps.compare(own, {"model.type": ["mmoe"]}, rows, rows, set=sizes, progress=False))[1]
    assert not [text for text in said if "no effect" in text or "does not use" in text], said


class WithOwnParameters(mtps.Estimator):
    def __init__(self, config=None, model="ranker-v2", epochs=7):
        self.model, self.epochs = model, epochs
        super().__init__(config)


class WithOwnResults(mtps.Estimator):
    epochs = property(lambda self: 7)

    def fit(self, *rows, **options):
        super().fit(*rows, **options)
        self.model, self.feature_importances_, self.best_score_ = "ranker-v2", [1], 0.5
        return self


class PassingOn(mtps.Estimator):
    def __init__(self, config=None, epochs=None):
        super().__init__(config, epochs=epochs)


def test_a_subclass_keeps_its_own_attributes():
    (X, y), own = log(100), config(["video"])
    X, y = X[["video"]], y.buy
    wanted = mtps.Estimator(own).fit(X[:50], y[:50]).partial_fit(X[50:], y[50:]).predict_proba(X)
    for kind in WithOwnParameters, WithOwnResults:
        model = moved(kind(own).fit(X[:50], y[:50]))
        model.set_params(**model.get_params()).partial_fit(X[50:], y[50:])
        assert (model.model, model.epochs) == ("ranker-v2", 7) and (model.predict_proba(X) == wanted).all()
    assert (model.feature_importances_, model.best_score_) == ([1], 0.5)
    assert mtps.config.settings_of(PassingOn(own).set_params(epochs=2).fit(X, y).config_, "train.epochs") == 2


def test_the_version_is_the_programs():
    assert mtps.__version__ == subprocess.check_output([os.environ["MTPS_PROGRAM"], "--version"], text=True).split()[1]


test_a_subclass_keeps_its_own_attributes()
test_unusable_arguments()
test_embeddings_of_a_column()
test_a_drafted_regression_gets_a_task()
test_a_warning_comes_once_without_temporary_files()
test_keys_for_later_calls_and_other_variants_get_no_warning()
test_the_version_is_the_programs()
test_an_eval_set_stops_and_explains_the_training()
test_counters_keep_no_validation_label()

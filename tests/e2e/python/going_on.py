"""The cases of going_on.sh."""

import enum
import json
import os
import pathlib
import pickle
import shutil
import subprocess
import warnings

import mtps
import mtps_infer
import numpy as np
import pandas as pd
from refusal import heard, refuses

random = np.random.default_rng(1)
videos = pd.DataFrame({"video": np.arange(600), "length": random.uniform(5, 200, 600).round(1)})
QUICK = {"cluster.threads": 1, "train.epochs": 2}


def config(features, **more):
    train = {"batch_size": 32, "optimizer": {"adam": {"lr": 0.01}}}
    model = {"type": "share_bottom", "bottom": {"layers": [16]}, "towers": {"layers": []}}
    return {"version": 2, "features": features, "model": model, "train": train, "cluster": {"threads": 1}, **more}


def day(first, last, n=2000):
    """Odd videos are clicked, and short ones are finished."""
    video = random.integers(first, last, n)
    click, finish = (random.random(n) < p for p in (0.1 + 0.8 * (video % 2), 1 - videos.length.to_numpy()[video] / 205))
    return pd.DataFrame({"video": video, "click": 1 * click, "finish": 1 * finish})


def auc(labels, scores):
    labels = np.asarray(labels)
    return (scores[labels == 1][:, None] > scores[labels == 0]).mean()


def moved(model):
    """The model as another machine gets it, without the cache."""
    saved = pickle.dumps(model)
    shutil.rmtree(".cache")
    return pickle.loads(saved)


def program(*words):
    subprocess.run([os.environ["MTPS_PROGRAM"], *words], check=True, stdout=subprocess.DEVNULL)


def knows_its_rows(run):
    table = json.loads(pathlib.Path(run, "result.json").read_text())["task_rows"]
    return any(task["labels"] == 0 and task["skipped"] > 0 for task in table.values())


def test_its_temporary_folders_close_no_run():
    rows = day(0, 20, 200)
    model = mtps.Estimator(config(["video"])).fit(rows[["video"]], rows.click, run_dir="modes/first")
    model.partial_fit(rows[["video"]][:100], rows.click[:100], run_dir="modes/next")
    assert os.stat("modes/next").st_mode == os.stat("modes").st_mode


def test_it_learns_the_next_day_as_the_command_does():
    days = [day(first, first + 20) for first in (0, 20)]
    words = [rows.click.map({0: "no", 1: "yes"}) for rows in days]
    model = moved(mtps.Estimator(config(["video"])).partial_fit(days[0][["video"]], words[0], classes=["no", "yes"]))
    first, all_videos = model.export("bundles"), videos[["video"]][:40]
    days[1].to_csv("day.csv", index=False)
    program("train", "-q", model.save_checkpoint("start", "day.csv"), "--run-dir=by-hand")
    assert model.save_checkpoint("start", "day.csv") == "start/config.yaml", "a cell can run again"
    refuses(mtps.Error, "has other contents", model.save_checkpoint, "start", "other.csv")

    before = model.predict_proba(all_videos)
    refuses(ValueError, "but the model predicts click", model.partial_fit, days[1][["video"]], days[1].finish)
    refuses(mtps.Error, "no side table with the key", lambda: model.partial_fit(days[1], join={"video": videos}))
    assert (model.predict_proba(all_videos) == before).all()
    assert model.partial_fit(days[1].assign(click=words[1])) is model
    assert list(model.predict(all_videos)) == ["no", "yes"] * 20, "it knows both days"
    scores = model.predict_proba(all_videos)[:, 1]
    np.testing.assert_allclose(scores, mtps.Run("by-hand").predict(all_videos).click, atol=1e-6)

    second = model.export("bundles")
    assert model.export("bundles") == second != first and len(os.listdir("bundles")) == 2
    assert [row["click"] for row in mtps_infer.Model("bundles").score(all_videos)] == list(scores)
    mtps.train("start/config.yaml", set={"name": "shop"}, run_dir="shop").export("shop-bundles")
    refuses(mtps.Error, "serves the model shop", model.export, "shop-bundles")
    program("forget", "by-hand", f"--id=video={days[1].video.iloc[0]}")
    mtps.Run("by-hand").export("bundles")
    refuses(mtps.Error, "ids of video that were erased", model.export, "bundles")


def test_partial_fit_repeats_only_if_no_row_is_new():
    old, new = day(0, 20), day(20, 40)
    model = mtps.Estimator(config(["video"])).fit(old[["video"]], old.click)
    before = model.predict_proba(old)
    with warnings.catch_warnings(record=True) as said:
        warnings.simplefilter("always")
        model.partial_fit(old[["video"]], old.click)
    (text,) = (str(warning.message) for warning in said)
    assert "no row is new" in text and (model.predict_proba(old) != before).any(), text
    part = old.sample(frac=0.6, random_state=1)
    with warnings.catch_warnings(record=True) as said:
        warnings.simplefilter("always")
        moved(model).partial_fit(part[["video"]], part.click)
    both = pd.concat([old, new])
    model.partial_fit(both[["video"]], both.click, run_dir="grown")
    learnt = json.loads(pathlib.Path("grown/result.json").read_text())["task_rows"]["click"]
    assert len(new) <= learnt["labels"] < 1.1 * len(new), learnt


def test_todays_side_tables():
    old, later, new = day(0, 300), day(200, 400), day(400, 600)

    def joined(table):
        return config([{"name": "length", "bucketize": 8}], data={"joins": [{"files": table, "key": "video"}]})

    def knows_new_videos(model):
        return auc(new.finish, model.predict_proba(new)[:, 0 if len(model.tasks_) > 1 else 1]) > 0.7

    model = mtps.Estimator(joined(videos[:300])).fit(old[["video"]], old.finish)
    assert not knows_new_videos(model)
    today = moved(model).set_params(config=joined(videos))
    assert auc(new.finish, today.predict_proba(new, continue_counters=True)[:, 1]) > 0.7
    wider = today.add_task(later[["video"]], later.click, run_dir="wider")
    assert knows_new_videos(wider)
    today.add_task(later[["video"]], later[["finish", "click"]], run_dir="labelled")
    assert not knows_its_rows("labelled"), "these rows are only as many as the learnt ones"
    today.add_task(old[["video"]], old[["finish", "click"]], run_dir="again")
    assert knows_its_rows("again")
    indexed = {"video": videos.set_index("video")}
    model = moved(moved(model).partial_fit(later[["video"]], later.finish.to_numpy(), join=indexed))
    assert knows_new_videos(model)
    later.to_csv("later.csv", index=False)
    path = model.save_checkpoint("joined", "later.csv", set={"hot_start.relearn": True})
    shutil.rmtree(".cache")
    program("train", "-q", path, "--run-dir=joined-run")
    assert auc(new.finish, mtps.Run("joined-run").predict(new).finish.to_numpy()) > 0.7, "the table has come along"


def test_weights_and_seeds():
    rows = day(0, 20, 4000)
    X, evens = rows[["video"]], videos[["video"]][:20:2]
    # The odds of an even video are 1 to 9, so a weight of 9 makes them even.
    model = mtps.Estimator(config(["video"])).fit(X, rows[["click"]].assign(ms=rows.video * 1000.0), 1 + 8 * rows.click)
    assert abs(model.predict_proba(evens)[:, 0].mean() - 0.5) < 0.1 and model.predict(evens)[-1, 1] > 10000
    assert (model.predict(evens, continue_counters=True) == model.predict(evens)).all(), "scoring needs no weights"
    rows = day(0, 20, 4000)
    model.partial_fit(rows[["video"]], rows.click)
    assert abs(model.predict_proba(evens)[:, 0].mean() - 0.1) < 0.06, "weights hold for one call"
    refuses(ValueError, "row 0: the weight is -1", model.partial_fit, X, rows.click, None, -np.ones(len(X)))

    def scores(**options):
        return mtps.Estimator(config(["video"]), **options).fit(X[:300], rows.click[:300]).predict_proba(evens).tolist()

    assert scores(random_state=1) == scores(set={"seed": 1}) != scores(random_state=np.random.RandomState(0))


def test_a_draft_of_ordinary_frames():
    rows, Plan = day(0, 300), enum.Enum("Plan", {"FREE": "free", "PAID": "paid"})
    X = rows[["video"]].assign(
        band=pd.cut(videos.length[rows.video].to_numpy(), [10, 50, 100, 200]),  # the shortest videos have none
        plan=[Plan.PAID if video % 2 else Plan.FREE for video in rows.video],
        is_followed=rows.click.where(random.random(len(rows)) < 0.5, 0) | (random.random(len(rows)) < 0.2),
        tags=[{f"t{video % 5}", f"t{video % 7}", f"t{video % 11}"} for video in rows.video],
        site="web",
    )
    y = pd.DataFrame({"完播": rows.finish, "点赞": rows.click, "पसंद": 1 - rows.click, "7d-shared": 1 - rows.finish})
    with warnings.catch_warnings(record=True) as said:
        warnings.simplefilter("always")
        model = mtps.Estimator(join={"video": videos[:300].assign(shop="a")}, quick=True, set=QUICK).fit(X, y)
    (text,) = (str(warning.message) for warning in said)
    assert "'site' (constant" in text and "'shop' (constant" in text and "'video'" not in text, text
    assert ("'is_followed' (its name suggests" in text) != ("is_followed" in model.model_.inputs), text
    assert model.tasks_ == list(y) and auc(y["点赞"], model.predict_proba(X)[:, 1]) > 0.8
    for form in X[["band", "plan", "tags"]], X[["band", "plan"]].dropna():
        assert not any(row[name]["unknown"] for row in model.model_.features(form) for name in form)

    new = day(300, 600)
    model = moved(model).set_params(join={"video": videos}, set={**QUICK, "train.batch_size": 50})
    model.partial_fit(X.assign(video=new.video), {"完播": new.finish})
    assert model.model_.features([{"video": 599}])[0]["length"]["missing"] is False
    assert "batch_size: 50" in model.config_.text


def test_a_placeholder_with_the_weight_0_is_no_class():
    rows, weights = day(0, 20, 600), 1.0 * (np.arange(600) % 3 > 0)
    X, y = rows[["video"]], rows.click.where(weights > 0, -1)
    model = mtps.Estimator(quick=True).fit(X, y, weights)
    assert list(model.classes_) == [0, 1] and "loss: mse" not in model.config_.text
    model.partial_fit(X.assign(video=(X.video + 2) % 20), y, sample_weight=weights)
    assert auc(rows.click, model.predict_proba(X)[:, 1]) > 0.7
    assert "loss: mse" not in mtps.Estimator(label="click", quick=True).fit(X.assign(click=y), None, weights).config_.text


def test_every_training_names_unused_columns():
    rows = day(0, 20, 200).assign(id=1, site="web", trust=2, visitor=np.arange(200) % 9, slot=np.arange(200) % 3)
    X, tasks = rows.drop(columns=["click", "finish"]), {"click": {"label": "click", "row_weight": "trust"}}
    data = {"group": "visitor", "train": {"where": "site == 'web'"}}
    slot = {"name": "slot", "kind": "one_hot", "training_only": True}
    model = mtps.Estimator(config(["video", slot], data=data, tasks=tasks))

    def unused_by(call, *arguments):
        with warnings.catch_warnings(record=True) as said:
            warnings.simplefilter("always")
            call(*arguments)
        assert all(warning.filename == __file__ for warning in said)
        texts = [str(warning.message) for warning in said if "does not use" in str(warning.message)]
        return [name for text in texts for name in text.split("'")[1::2]]

    assert unused_by(model.fit, X, rows.click) == ["id"]
    with heard() as said:
        model.partial_fit(X.drop(columns="id"), rows.click)
    assert "does not use" not in said.getvalue(), said.getvalue()
    assert "to learn each row once, pass only new rows" in said.getvalue(), said.getvalue()
    assert unused_by(model.partial_fit, rows.assign(price=3)) == ["finish", "id", "price"]
    assert unused_by(model.partial_fit, [rows[:100], rows[100:].assign(price=3)]) == ["finish", "id", "price"]
    assert unused_by(model.add_task, rows.assign(price=3), rows.finish) == ["id", "price"]


def test_a_result_of_a_retrained_source_is_called_out_of_date():
    rows = pd.DataFrame({"video": np.arange(200) % 20, "click": np.arange(200) % 2})
    job = config([{"name": "video"}], tasks={"click": {"label": "click"}})
    for n in (100, 200):
        mtps.train(job, rows[:n], run_dir="source", fresh=True, progress=False)
        with heard() as said:
            mtps.train(job, rows, set={"hot_start.from": "source"}, run_dir="stale", progress=False)
        assert ("out of date; add fresh=True to train again\n" in said.getvalue()) == (n == 200), said.getvalue()


def test_the_offered_hot_start_has_its_resize():
    rows = pd.DataFrame({"video": np.arange(200) % 20, "click": np.arange(200) % 2})
    job = config([{"name": "video"}], tasks={"click": {"label": "click"}})
    mtps.train(job, rows, run_dir="my run", progress=False)
    offer = 'my run", "hot_start.resize": "pad"}'
    refuses(mtps.Error, offer, mtps.train, job, rows, set={"tables.default.dim": 40}, run_dir="my run", progress=False)


def test_advice_fits_the_caller():
    rows = day(0, 20, 100)
    X = rows[["video"]].assign(copy=rows.click)

    def said_by(call, *arguments, **options):
        with heard() as said:
            call(*arguments, **options)
        assert "--" not in said.getvalue(), said.getvalue()
        return said.getvalue()

    assert "pass eval=FILE" in said_by(mtps.init, rows, "click", quick=True, progress=False)
    said = said_by(mtps.Estimator(quick=True, set=QUICK).fit, X, rows.click)
    assert "eval" not in said and "ids=... keeps it" in said, said
    genres = rows.assign(click=[f"g{video % 3}" for video in rows.video])
    refuses(mtps.Error, "use each_class=True for", mtps.init, genres, "click")
    refuses(mtps.Error, "use mtps.init(each_class=True) for", mtps.Estimator(label="click").fit, genres)
    refuses(mtps.Error, "ids: the data has no column '--ids'", mtps.init, rows, "click", ids="--ids")
    refuses(mtps.Error, "; the table has the columns video", mtps.init, rows, "click", drop="vide")
    assert "next: pass the draft to mtps.train()" in said_by(mtps.init, rows, "click", quick=True)
    many = pd.concat([rows] * 20)
    said = said_by(mtps.Estimator(config(["video"])).fit, many[["video"]], many.click, 1 + 9 * many.click)
    assert "sample_weight moves the mean label" in said, said

    model = mtps.Estimator(config(["video", "finish"]))
    words = rows.click.map({0: "no", 1: "yes"})[rows.click == 0]
    refuses(ValueError, "only one class", model.partial_fit, rows[rows.click == 0], words, ["no", "yes"])
    model.fit(rows[["video", "finish"]], rows.click)
    lacking = "X has no column 'finish'"
    refuses(mtps.Error, lacking, model.partial_fit, X, rows.click)
    refuses(mtps.Error, lacking, model.add_task, X, {"like": rows.click})
    refuses(mtps.Error, lacking, model.predict, X, continue_counters=True)


def test_doubtful_arguments_get_a_warning():
    rows = day(0, 20, 600)

    def scores(gap, **seeds):
        y = pd.DataFrame({"click": rows.click, "ratio": rows.video / 7}, dtype=float)
        y.loc[3] = gap
        return mtps.Estimator(config(["video"]), **seeds).fit(rows[["video"]], y).predict_proba(rows).tolist()

    with warnings.catch_warnings(record=True) as said:
        warnings.simplefilter("always")
        assert scores(np.inf, set={"seed": 3}, random_state=4) == scores(np.nan, random_state=3)
    for text in "row 3: the label ratio is infinite", "random_state is not used":
        assert any(text in str(warning.message) for warning in said)


def test_numbered_columns_keep_their_names():
    rows = day(0, 20, 600)
    X = pd.DataFrame(np.column_stack([rows.video, rows.video % 3]))
    model = mtps.Estimator(quick=True, set=QUICK).fit(X, rows.click, run_dir="numbered")
    assert list(model.feature_names_in_) == ["0", "1"]
    scores = model.predict_proba(X)
    for form in X.to_numpy(), X[[1, 0]], X.assign(click=rows.click), X.rename(columns=str).to_dict("records"):
        assert (model.predict_proba(form) == scores).all()
    run = mtps.Run("numbered")
    for form in X, X.rename(columns=str), X.add_prefix("x"):
        assert abs(run.predict(form).click - scores[:, 1]).max() < 1e-6
    assert run.evaluate(X.assign(click=rows.click)).rows["click"] == len(X)
    assert [row["click"] for row in model.model_.score(X.rename(columns=str))] == list(scores[:, 1])
    assert list(model.add_task(X[[1, 0]], rows.finish).feature_names_in_) == ["0", "1"]
    for form, keys in (X.rename(columns=str), {}), (X, {"features": [{"names": ["0", "1"]}]}):
        assert list(mtps.Estimator(quick=True, set={**QUICK, **keys}).fit(form, rows.click).model_.inputs) == ["0", "1"]


def test_a_regressor_keeps_two_values():
    rows = day(0, 20)
    model = mtps.Regressor(quick=True, set=QUICK).fit(rows[["video"]], 10 + 10 * rows.click)
    np.testing.assert_allclose(model.predict(videos[["video"]][:20]).reshape(-1, 2).mean(axis=0), [11, 19], atol=1)
    assert not hasattr(model, "predict_proba")


def test_a_hot_start_names_an_absent_feature():
    data = {"train": {"files": ["old.parquet"]}}
    rows = day(0, 20, 200).assign(tab=1)
    rows.to_parquet("old.parquet")
    rows.drop(columns="tab").to_parquet("new.parquet")
    old = mtps.train(config(["video", "tab"], data=data, tasks={"click": {"label": "click"}}), run_dir="with-tab")
    keys = {"hot_start.from": old.folder, "hot_start.mode": "all", "data.optional_columns": ["tab"]}
    mtps.train("with-tab/config.yaml", "new.parquet", set=keys, run_dir="without-tab", progress=False)
    assert any("has no column 'tab'" in log.read_text() for log in pathlib.Path("without-tab/logs").iterdir())


def test_counters_that_go_on():
    def log(first):
        """Each hour has two videos of its own, of which one is good."""
        time = first + 30 * np.arange(2400)
        side = random.integers(2, size=len(time))
        click = random.random(len(time)) < 0.1 + 0.8 * side
        return pd.DataFrame({"video": time // 3600 * 2 + side, "time": time, "click": np.where(click, "yes", "no")})

    counters = [{"name": "rate", "of": "video", "mean": "click", "half_life": "1 h"}]
    data = {"time": "time", "counters": counters, "eval_counters": "continued"}
    old, new = log(1_700_000_000), log(1_700_072_000)
    model = mtps.Estimator(config([{"name": "rate", "kind": "dense"}], data=data))
    model.fit(old[["video", "time"]], old.click, run_dir="counted")
    want = mtps.Run("counted").predict(new.assign(click=1 * (new.click == "yes"))).click
    model = moved(model)
    with warnings.catch_warnings(record=True) as said:
        warnings.simplefilter("always")
        assert auc(new.click == "yes", model.predict_proba(new)[:, 1]) < 0.6
    assert "continue_counters=True" in str(said[0].message) and "--" not in str(said[0].message)
    scores = model.predict_proba(new, continue_counters=True)[:, 1]
    assert abs(scores - want).max() < 1e-7 and auc(new.click == "yes", scores) > 0.8


test_its_temporary_folders_close_no_run()
test_it_learns_the_next_day_as_the_command_does()
test_partial_fit_repeats_only_if_no_row_is_new()
test_todays_side_tables()
test_weights_and_seeds()
test_a_draft_of_ordinary_frames()
test_every_training_names_unused_columns()
test_a_result_of_a_retrained_source_is_called_out_of_date()
test_the_offered_hot_start_has_its_resize()
test_advice_fits_the_caller()
test_doubtful_arguments_get_a_warning()
test_numbered_columns_keep_their_names()
test_a_regressor_keeps_two_values()
test_a_placeholder_with_the_weight_0_is_no_class()
test_counters_that_go_on()
test_a_hot_start_names_an_absent_feature()

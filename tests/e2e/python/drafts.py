"""The cases of drafts.sh."""

import ast
import json
import os
import pathlib
import re
import warnings
from unittest import mock

import mtps
import numpy as np
import pandas as pd
from mtps import splits
from mtps.config import Setup, overridden
from refusal import heard, refuses

random = np.random.default_rng(1)
QUICK = {"cluster.threads": 1, "train.epochs": 1, "model.members": 1}


def rows(n):
    user, item = random.integers(200, size=(2, n))
    click, like = (1 * (random.random(n) < 0.2 + 0.5 * (x % 2)) for x in (item, user))
    return pd.DataFrame({"user_id": user, "item_id": item, "price": random.random(n), "click": click, "like": like})


def learnt(folder):
    return json.loads(pathlib.Path(folder, "decisions.json").read_text())["decisions"]["rows.trained"]["value"]


def warned(text, call):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        result = call()
    assert any(text in str(w.message) for w in caught), text
    return result


def said_by(call, *arguments, **options):
    """The result of the call, and its messages."""
    with heard() as said:
        return call(*arguments, **options), said.getvalue()


def advised_keys(said):
    (line,) = (line for line in said.splitlines() if "pass set=" in line)
    return ast.literal_eval(line.partition("pass set=")[2])


def with_split(condition, header=""):
    """A small configuration. The condition has {} in place of its operator."""
    first.to_csv("first.csv", index=False)
    return mtps.Config(f"""{header}
version: 2
data:
  train: {{files: first.csv, where: "{condition.format("!=")}"}}
  eval: {{files: first.csv, where: "{condition.format("==")}"}}
  group: user_id
features: [{{names: [user_id, item_id]}}]
tasks: {{click: {{label: click}}}}
model: lr
cluster: {{threads: 1}}
""")


BY_GROUP, BY_ROW = "hash(user_id) % 10 {} 0", "hash(concat(user_id, item_id)) % 10 {} 0"
first, train, test, valid = rows(1000), rows(800), rows(300), rows(200)
draft = mtps.init(first, ["click", "like"], quick=True, progress=False)
HEADER = draft.text.splitlines()[0]
options = {"set": QUICK, "progress": False}


def test_passed_rows_replace_the_split():
    run = mtps.train(draft, train, test, valid=valid, run_dir="whole", **options)
    assert (learnt("whole"), run.metrics["rows"].min(), run.history["valid.click.rows"].max()) == (800, 300, 200)
    run = mtps.train(draft, run_dir="own", **options).add_task({"both": "click * like"}, train, test, valid=valid, **options)
    assert (learnt(run.folder), len(run.predict())) == (800, 300)
    study = mtps.compare(draft, {}, train, test, valid=valid, **options)
    assert (learnt(study.run(0).folder), study.run(0).metrics["rows"].min()) == (800, 300)
    keys = {**QUICK, "data.valid": None, "train.early_stop": None}
    model = mtps.Estimator(draft, set=keys).fit(train, run_dir="fitted")
    assert learnt("fitted") == 800
    assert 40 < mtps.Run("fitted").metrics["rows"].min() < 120
    assert "hash(" not in model.partial_fit(test).config_.text
    mtps.Estimator(draft, set={**keys, "data.holdout": None}).fit(train, run_dir="once")
    assert (learnt("once"), os.path.exists("once/holdout")) == (800, False)


def test_which_filters_go():
    def removed(config=draft, keys=None, **sources):
        words = splits.for_run(Setup(config, keys, **sources), "absent", False, None)
        return [word.split(".")[1] for word in words[1::2]]

    draft.save("saved.yaml")
    assert removed("saved.yaml", {"data.eval.files": test}) == ["eval"]
    assert removed(train=pd.concat([first, train])) == []
    assert removed(train=[train, test], eval=test) == []
    assert removed(keys={"data.eval.where": "hash(concat(price)) % 10 == 0"}, eval=test) == []
    assert removed(mtps.Config(draft.text.replace("% 10 == 0", "% 10 == 0 and price > 0")), eval=test) == []
    assert removed(mtps.Config(draft.text.replace("fraction: 0.1", "where: price > 0.9")), valid=valid) == ["valid"]


def test_a_split_of_the_callers_stays_or_is_named():
    for config, goes, is_named in (
        (with_split(BY_GROUP), False, False),
        (with_split(BY_GROUP, HEADER), True, False),
        (with_split(BY_ROW), True, True),
        (with_split(BY_ROW, HEADER), True, False),
        (with_split(f"({BY_ROW})"), False, False),
    ):
        config.save("split.yaml")
        both, alone = Setup("split.yaml", None, train=train, eval=test), Setup(config, None, train=train)
        for words, said in (
            said_by(splits.for_run, both, "absent", False, None),
            said_by(splits.for_comparison, both, "absent"),
            said_by(splits.for_run, alone, "absent", False, splits.for_estimator(alone, False)),
        ):
            assert (bool(words), "data.train.where and data.eval.where" in said) == (goes, is_named), config


def test_a_derived_call_drops_the_split_or_the_program_warns():
    for condition, stays in (BY_GROUP, True), (BY_ROW, False):
        run = mtps.train(with_split(condition), progress=False)
        added, said = said_by(run.add_task, "like", train, test, progress=False)
        assert (added.metrics["rows"].min() < 300, learnt(added.folder) < 800, "split" in said) == (stays,) * 3, said


def test_a_kept_run_without_a_test_says_so():
    model = mtps.Estimator(with_split(BY_GROUP, HEADER)).fit(first)
    keys = advised_keys(said_by(model.partial_fit, test, run_dir="untested")[1])
    assert "no test" not in said_by(model.partial_fit, train, set=keys, run_dir="tested")[1]
    assert 40 < mtps.Run("tested").metrics["rows"].min() < 120
    assert "hash(" not in model.partial_fit(valid).config_.text


def test_an_added_task_is_published_only_on_request():
    def versions():
        return sum(name.isdecimal() for name in os.listdir("served"))

    config, keys = with_split(BY_ROW), {"follow.publish": "served"}
    run = mtps.Run(mtps.train(config, set=keys, progress=False).folder)
    assert advised_keys(said_by(run.add_task, "like", train, progress=False)[1]) == keys
    assert versions() == 1
    assert "not published" not in said_by(run.add_task, "like", train, set=keys, progress=False)[1]
    assert versions() == 2
    mtps.Estimator(config, set=keys).fit(first).add_task(train, label="like")
    assert versions() == 4


def test_only_the_callers_keys_count_as_cancelled():
    def cancelled(changes, **sources):
        with warnings.catch_warnings(record=True) as caught:
            warnings.simplefilter("always")
            said = said_by(Setup, with_split(BY_ROW), changes, **sources)[1]
        return set(re.findall(r"earlier option for (\S+);", said + "".join(str(w.message) for w in caught)))

    assert not cancelled({"data.eval": {"files": test}}, eval="other.jsonl")
    own = {"train.epochs": 2, "train": {"lanes": 1}}
    assert cancelled(overridden({"train.batch_size": 8}, own)) == {"train.epochs"}


def test_begun_runs_keep_their_training_rows():
    with mock.patch.object(splits, "_replaced", return_value={}):
        run = mtps.train(draft, train, test, **options)
        study = mtps.compare(draft, {}, train, test, out="begun", **options)
    scores = run.predict(test)
    again = warned("data.train.where", lambda: mtps.train(draft, train, test, **options))
    assert again.folder == run.folder
    assert again.predict().equals(scores)
    later = warned("another out", lambda: mtps.compare(draft, {}, train, test, out="begun", **options))
    assert later.run(0).folder == study.run(0).folder


def test_an_estimator_keeps_the_draft_of_its_run():
    X, y = train[["user_id", "item_id", "price"]], train.click

    def fit(y=y, keys=None, **params):
        model = mtps.Estimator(quick=True, set={**QUICK, "features.user_id": None, **(keys or {})}, **params)
        return model.fit(X, y, 1 + X.price, run_dir="kept").predict_proba(X).tolist()

    def other_calls_are_refused():
        for change in {"y": 1 - y}, {"ids": ["price"]}, {"random_state": 7}:
            assert refuses(mtps.Error, "", fit, **change).code == 78, change

    with mock.patch.dict(os.environ, MTPS_PROGRAM="./older"):
        scores = fit()
    assert "dim: 5" in pathlib.Path("kept/config.yaml").read_text()
    other_calls_are_refused()
    assert fit() == scores
    steps = mtps.Run("kept").status["step"]
    fit(keys={"train.epochs": 2})
    assert mtps.Run("kept").status["step"] == 2 * steps


def test_another_spelling_of_the_file_keeps_the_draft():
    train.to_csv("spelt.csv", index=False)

    def fit(path):
        mtps.Estimator(label="click", quick=True, set=QUICK).fit(path, run_dir="spelt")

    with mock.patch.dict(os.environ, MTPS_PROGRAM="./older"):
        fit("spelt.csv")
    fit(os.path.abspath("spelt.csv"))
    assert "dim: 5" in pathlib.Path("spelt/config.yaml").read_text()


def test_dropped_columns_are_not_read():
    table = first.assign(**{"shelf, row": pd.Categorical(first["item_id"] % 5)})
    without = mtps.init(table, "click", drop=["shelf, row", "price"], quick=True, progress=False)
    keys = "".join(line for line in without.text.splitlines() if "#" not in line)
    assert "item_id" in keys and "price" not in keys and "shelf" not in keys
    refuses(mtps.Error, "drop: the data has no column 'cost'", lambda: mtps.init(table, "click", drop="cost"))


def test_a_comparison_names_the_key_for_validation_rows():
    bare = mtps.Config("features: [item_id]\ntasks: [click]\nmodel: lr\n")
    refuses(mtps.Error, 'pass set={"data.valid.fraction": 0.1}', lambda: mtps.compare(bare, {}, train, on="valid"))
    mtps.compare(bare, {}, train, on="valid", set={"data.valid.fraction": 0.1}, out="validated", progress=False)


test_dropped_columns_are_not_read()
test_a_comparison_names_the_key_for_validation_rows()
test_passed_rows_replace_the_split()
test_which_filters_go()
test_a_split_of_the_callers_stays_or_is_named()
test_a_derived_call_drops_the_split_or_the_program_warns()
test_a_kept_run_without_a_test_says_so()
test_an_added_task_is_published_only_on_request()
test_only_the_callers_keys_count_as_cancelled()
test_begun_runs_keep_their_training_rows()
test_an_estimator_keeps_the_draft_of_its_run()

"""The cases of pickles.sh."""

import copy
import multiprocessing
import os
import pickle
import shutil
from concurrent.futures import ProcessPoolExecutor

import mtps
import mtps_infer
from refusal import refuses

ROWS = [{"user": f"u{i}", "item": f"i{i * 7}", "tags": ["t1", f"t{i}"], "price": i, "day": 3} for i in range(10)]


def again(value):
    return pickle.loads(pickle.dumps(value))


def test_a_model_outlives_its_files(pool):
    for folder in "deltas", "published":
        model = mtps_infer.Model(folder, mmap=folder == "published")
        scores = model.score(ROWS)
        shutil.rmtree(folder)
        assert pool.submit(model.score, ROWS).result() == scores, folder
        twice = again(again(model))
        assert twice.score(ROWS) == scores and twice.info == model.info, folder


def test_errors_cross_processes(pool, run):
    error = pool.submit(run.model().score, [{}, {"price": "abc"}]).exception()
    assert isinstance(error, mtps_infer.Error) and (error.status, error.row) == (65, 1), repr(error)


def test_a_copy_keeps_the_options(bundle):
    exact, rounded = mtps_infer.Model(bundle), mtps_infer.Model(bundle, precision="bf16")
    assert again(rounded).score(ROWS) == rounded.score(ROWS) != exact.score(ROWS)
    other = copy.copy(exact)
    scores = exact.score(ROWS)
    exact.close()
    assert other.score(ROWS) == scores
    refuses(ValueError, "the model is closed", pickle.dumps, exact)


def test_a_closed_model_holds_no_file(bundle):
    before = len(os.listdir("/proc/self/fd"))
    with mtps_infer.Model(bundle) as _model:
        pass
    assert len(os.listdir("/proc/self/fd")) == before


def test_a_pickle_never_has_another_model(bundle, other):
    shutil.copy(f"{bundle}/model.mtps", "own.mtps")
    model = mtps_infer.Model("own.mtps")
    scores = model.score(ROWS)
    os.replace(shutil.copy(f"{other}/model.mtps", "new.mtps"), "own.mtps")
    assert again(model).score(ROWS) == scores
    model = mtps_infer.Model("own.mtps")
    shutil.copy(f"{bundle}/model.mtps", "own.mtps")
    refuses(mtps_infer.Error, "own.mtps has been overwritten", pickle.dumps, model)


def train(**changes):
    return mtps.train("small.yaml", set={"train.max_steps": 6, **changes}, run_dir="run", fresh=True, progress=False)


def test_a_pickled_run_notices_another_model(run):
    scores, model, kept = run.predict(ROWS), run.model(), again(run)
    copies = copy.copy(run), copy.deepcopy(run)
    assert kept.predict(ROWS).equals(scores)
    train(**{"checkpoint.keep": 2})
    assert kept.predict(ROWS).equals(scores), "the same training gives the same model"
    for change in {"ranking.scores": {"twice": "2 * click"}}, {"seed": 8}:
        train(**change)
        assert refuses(mtps.Error, "holds another model", kept.predict, ROWS).code == 78
    for use in lambda: kept.metrics, kept.export, kept.model, kept._repr_html_, again(kept).evaluate:
        refuses(mtps.Error, "holds another model", use)
    assert not run.predict(ROWS).equals(scores), "a run that was not pickled follows its folder"
    assert all(other.predict(ROWS).equals(run.predict(ROWS)) for other in copies), "and so does its copy"

    # What release 0.8.0 has pickled.
    old = mtps.Run.__new__(mtps.Run)
    old.__setstate__({"folder": "run", "_home": os.getcwd(), "_path": os.path.abspath("run")})
    assert old.predict(ROWS).equals(run.predict(ROWS))

    shutil.rmtree("run")
    assert refuses(mtps.Error, "is gone", kept.predict, ROWS).code == 66
    served = again(model).score(ROWS)
    assert max(abs(row[task] - scores[task][i]) for i, row in enumerate(served) for task in scores) < 1e-7


if __name__ == "__main__":
    run = train()
    bundle = run.export()
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
        test_a_model_outlives_its_files(pool)
        test_errors_cross_processes(pool, run)
    test_a_copy_keeps_the_options(bundle)
    test_a_closed_model_holds_no_file(bundle)
    test_a_pickle_never_has_another_model(bundle, mtps.Run("chain").export())
    test_a_pickled_run_notices_another_model(run)

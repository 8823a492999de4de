#!/usr/bin/env bash
# mtps.compare() of a run's hot starts, Study.best, and add_task(load=).
# shellcheck source=tests/e2e/lib.sh
. "${TOP:?}/tests/e2e/lib.sh"
python=$(python_with pandas) || skip "no Python has pandas (launch/install.sh test)"
lib=${BUILD:?the build folder}/serve/libmtps_infer.so
if nm -D "$lib" | contains -E '__(asan|tsan)_init'; then skip "the library needs a sanitizer's runtime"; fi
export MTPS_PROGRAM=$MTPS MTPS_INFER_LIBRARY=$lib PYTHONPATH=$TOP/serve/python PYTHONDONTWRITEBYTECODE=1
rows 1 3000 >old.csv
rows 3001 4000 >new.csv
rows 4001 5000 >test.csv
cat >starts.py <<'PY'
import os
import warnings

import mtps
import mtps_infer
import pandas

warnings.simplefilter("error", UserWarning)
old, new, test = (pandas.read_csv(f"{name}.csv") for name in ("old", "new", "test"))
config = {
    "name": "job", "features": ["user", "item"], "tasks": ["click"], "cluster": {"threads": 1},
    "model": {"type": "mmoe", "experts": {"count": 2, "layers": [8]}}, "train": {"batch_size": 64},
}
base = mtps.train(config, old, test, progress=False)
study = mtps.compare(base, add_task={"liked": "like"}, train=new, metric="logloss", progress=False)
loads = list(study.runs["load"])
assert loads == ["none", "embeddings", "embeddings+experts", "all", "none on old+new", "all on old+new"], loads
assert study.folder == os.path.join("runs", "job-compare"), study.folder

alone = base.add_task({"liked": "like"}, new, load="embeddings+experts", progress=False)
assert alone.predict(test).equals(study.run(2).predict(test))
assert not alone.predict(test).equals(study.run(3).predict(test))

losses = study.runs[["click.logloss", "liked.logloss"]]
assert study.best.folder == study.run((1 - losses.min() / losses).sum(axis=1).idxmin()).folder
served = mtps_infer.Model(study.best.export("bundles/my")).score(test[["user", "item"]])
assert abs(pandas.DataFrame(served).to_numpy() - study.best.predict(test).to_numpy()).max() < 1e-5

two = mtps.compare(base.folder, add_task="like", train="new.csv", eval="test.csv", load=["none", "all"], out="two", progress=False)
assert list(two.runs["load"]) == ["none", "all"]

warnings.simplefilter("ignore")
fitted = mtps.Estimator(config={key: config[key] for key in config if key != "tasks"} | {"tasks": {"click": "click"}})
added = fitted.fit(old).add_task(new, label="like", load="embeddings", run_dir="fresh-network")
with open("fresh-network/hot_start.json") as plan:
    assert '"mode": "sparse"' in plan.read()
PY
expect_exit 0 "the starts from Python" "$python" starts.py
finish

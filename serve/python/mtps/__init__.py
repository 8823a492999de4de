"""Train multi-task recommendation models from Python, by running the mtps program.

    import pandas, mtps

    rows = pandas.read_csv("log.csv")
    run = mtps.train(mtps.init(rows, label=["click", "buy"]))
    run.metrics                       # one row per task: auc, logloss, pcoc (calibration), ...
    run                               # in a notebook: shows the report with curves and calibration
    run.predict(rows)                 # one column per task

    model = mtps.Estimator().fit(X, y)    # the same for scikit-learn; the result can be pickled

Every data argument accepts a pandas, polars or pyarrow table, dicts as rows, or the path of a file.
docs/reference/values.md explains how ids, numbers, times, lists and missing values are interpreted.
Tables are copied to .cache/mtps/frames, which you can delete when no run needs them.

The package runs the program named by MTPS_PROGRAM, else the one that came with it in the wheel,
else the `mtps` found in PATH.
"""

from mtps.config import Config, init
from mtps.estimator import Estimator, Regressor
from mtps.program import Error
from mtps.run import Run, train
from mtps.study import Study, compare

__version__ = "0.17.0"
__all__ = ["Config", "Error", "Estimator", "Regressor", "Run", "Study", "compare", "init", "train"]

"""init(), train() and mtps_infer.Model behind the interface of scikit-learn, which need not be installed."""

from __future__ import annotations

import contextlib
import inspect
import json
import os
import uuid
import warnings
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Optional, Union

from mtps import hot, labels, models, tables
from mtps.config import Config, ConfigLike, Data, Joins, Label, Texts
from mtps.config import arguments, init, joined, paths, settings_of, with_files
from mtps.program import Error, call, import_pandas
from mtps.run import train
from mtps.tables import Table
from mtps_infer import _files, _foreign

if TYPE_CHECKING:
    import numpy
    import pandas

Folder = Union[str, "os.PathLike[str]", None]
Classes = dict[str, Optional[list[Any]]]  # by task; None for an amount
_DRAFTING = ("user", "item", "group", "time", "ids", "join", "quick")  # the parameters that go to init()
_ANY_TASK = "any-task"


class Estimator:
    """A model of one or several labels. Once fitted, it holds all that it needs, and can be pickled.

    config: as for train(); by default fit() drafts one with init()
    label: without y, the labels in X, as for init(); with y, the names of its columns
    user, item, group, time, ids, join, quick: as for init(), so they do not go with config
    set: overrides of configuration keys, such as {"train.epochs": 3}
    progress: False shows only warnings

    fit() sets tasks_ (the names of the predicted columns), classes_, feature_names_in_, n_features_in_,
    config_ (a Config with all keys) and model_ (an mtps_infer.Model)."""

    def __init__(
        self,
        config: Optional[ConfigLike] = None,
        *,
        label: Optional[Label] = None,
        user: Optional[str] = None,
        item: Optional[str] = None,
        group: Optional[str] = None,
        time: Optional[str] = None,
        ids: Texts = (),
        join: Joins = (),
        quick: bool = False,
        set: Optional[Mapping[str, Any]] = None,
        progress: Optional[bool] = False,
    ) -> None:
        self.config, self.label, self.set, self.progress = config, label, set, progress
        self.user, self.item, self.group, self.time = user, item, group, time
        self.ids, self.join, self.quick = ids, join, quick

    # ---- training ----

    def fit(self, X: Data, y: Any = None, *, run_dir: Folder = None) -> Estimator:
        """Trains on the rows of X, and returns this estimator.

        y: a column, a table, a dict of columns or an array. A missing label trains only the other tasks.
            Without y, X has the labels, and may also be a path.
        run_dir: keeps the run there, with its report; by default it is temporary"""
        rows = _training_rows(X, y)
        configured = self._configured_tasks()
        tasks = {} if y is not None or self.label is None or self.config is None else hot.tasks_of(self.label)
        labelled = rows
        classes: Classes = {}
        if y is not None:
            labelled, tasks, classes = _with_labels(rows, y, self.label, configured, {})
        config: ConfigLike
        if self.config is None:
            config, changes = self._draft(labelled, tasks or self.label)
        else:
            config = self.config
            changes = {f"tasks.{name}{'.label' * (name in configured)}": label for name, label in tasks.items()}
        self._train(config, {"train": labelled}, {**changes, **(self.set or {})}, classes, run_dir)
        self._remember_columns(rows)
        return self

    def add_task(
        self,
        X: Data,
        y: Any = None,
        *,
        label: Optional[Label] = None,
        set: Optional[Mapping[str, Any]] = None,
        run_dir: Folder = None,
    ) -> Estimator:
        """Returns a new estimator that starts from this one's weights, and also predicts the new labels.

        y, label: the new labels, as for fit(). The old tasks learn too if X or y has their labels.
            Otherwise their weights are frozen.
        set: overrides of configuration keys for this training"""
        self._require_fit()
        old = self._labels
        labelled = rows = _training_rows(X, y, self._columns)
        classes: Classes = {}
        if y is None:
            tasks = hot.tasks_of(label or ())
        else:
            if label is None and labels.split(y)[0] is None:
                raise Error("add_task: y has no name", "name the new task, as in label='like'")
            labelled, tasks, classes = _with_labels(rows, y, label, old, self._classes)
            tasks = {name: column for name, column in tasks.items() if name not in old}
        # The model may come from another folder, whose cache had the copies of its side tables.
        with_files([self.config, self.set])
        joined(self.join)
        added = type(self)(**self.get_params())
        if self.label is not None:
            added.label = {**{name: old[name] for name in self.tasks_ if old[name]}, **tasks}
        with _files.scratch() as start:
            _files.write(start, self._checkpoint)
            sources, changes = hot.train_arguments(self.config_, start, tasks, labelled, eval=None, valid=None)
            changes.update(set or {})
            added._train(self.config_, sources, changes, {**self._classes, **classes}, run_dir, [*self.tasks_, *tasks])
        added._remember_columns(rows, self)
        return added

    def _configured_tasks(self) -> dict[str, Optional[str]]:
        """The label of each task in the configuration, which may have none."""
        if self.config is None:
            return {}
        for name in _DRAFTING:
            if getattr(self, name):
                raise Error(
                    f"Estimator: {name} is for drafting a configuration, but config is given", "write it in config"
                )
        # The program reads no configuration without data and a task.
        complete = {"data.train.files": ["rows.csv"], f"tasks.{_ANY_TASK}": {"label": "1", "loss": "bce"}}
        try:
            tasks = json.loads(call(["config", "get", "tasks", "--written", *arguments(self.config, complete, {})]))
        except Error:  # it may need the tasks of y, and training reports any other fault
            return {}
        return {name: task.get("label") for name, task in tasks.items() if name != _ANY_TASK}

    def _draft(self, rows: Data, label: Optional[Label]) -> tuple[Config, dict[str, Any]]:
        """A draft, and the keys that remove its test rows, because the caller of fit() has set those aside already."""
        draft = init(rows, label, progress=self.progress, **{name: getattr(self, name) for name in _DRAFTING})
        is_split = settings_of(draft, "data.eval") is not None
        return draft, dict.fromkeys(("data.eval", "data.train.where") if is_split else ("data.holdout",))

    def _train(
        self,
        config: ConfigLike,
        sources: Mapping[str, Data],
        changes: Mapping[str, Any],
        classes: Classes,
        run_dir: Folder,
        order: Sequence[str] = (),
    ) -> None:
        with _files.scratch() as scratch:
            run = train(
                config, **sources, set=changes, run_dir=run_dir or os.path.join(scratch, "run"), progress=self.progress
            )
            model, whole = run.model(), hot.config_of(run.folder, os.getcwd())
            self._checkpoint = _read_folder(models.checkpoint_of(run.folder))
        self.model_, self.config_ = model, whole
        self._labels = {name: task.get("label") for name, task in settings_of(whole, "tasks").items()}
        self.tasks_: list[str] = list(order or classes or model.tasks)
        self._classes: Classes = {}
        for name in self.tasks_:
            own = classes.get(name, [0, 1])
            is_amount = name not in model.probability_tasks and own == [0, 1]  # the configuration has chosen its loss
            self._classes[name] = None if is_amount else own

    def _remember_columns(self, rows: Data, before: Optional[Estimator] = None) -> None:
        import numpy as np

        names = rows.columns if isinstance(rows, Table) else self.model_.inputs
        self._columns: list[str] = list(before._columns if before else names)
        self.feature_names_in_, self.n_features_in_ = np.array(self._columns, dtype=object), len(self._columns)
        self._id_types: dict[str, type] = dict(before._id_types) if before else {}
        if isinstance(rows, Table):
            self._warn_of_rounded_ids(self._inputs(rows))
            self._id_types.update({name: _id_type(rows[name]) for name in self.model_.inputs if name in names})

    # ---- scoring ----

    def predict(self, X: Data) -> numpy.ndarray:
        """The likelier class or the amount for each row, in a column for each of tasks_ if there are several."""
        import numpy as np

        scores, columns = self._scores(X), []
        for i, classes in enumerate(self._classes.values()):
            columns.append(scores[:, i] if classes is None else np.array(classes)[(scores[:, i] > 0.5).astype(int)])
        return columns[0] if len(columns) == 1 else _side_by_side(columns)

    def predict_proba(self, X: Data) -> numpy.ndarray:
        """For one label, the probabilities of its two classes_. For several, a column for each of tasks_,
        with the probability of its positive class, or with the amount if it has no classes."""
        import numpy as np

        scores = self._scores(X)
        if not any(self._classes.values()):
            raise Error(f"predict_proba: no label has classes: {', '.join(self.tasks_)}", "predict() gives amounts")
        return np.hstack([1 - scores, scores]) if len(self.tasks_) == 1 else scores

    def score(self, X: Data, y: Any = None) -> float:
        """The mean over the labels of scikit-learn's AUC, or its R² for an amount. Missing labels are left out."""
        from sklearn.metrics import r2_score, roc_auc_score

        X = tables.as_table(X)
        scores, results = self._scores(X), []
        for i, (name, values) in enumerate(zip(self.tasks_, self._true_labels(X, y))):  # noqa: B905 (Python 3.9)
            truth = labels.encode(name, values, self._classes[name]).to_numpy()
            known = truth == truth
            results.append((roc_auc_score if self._classes[name] else r2_score)(truth[known], scores[known, i]))
        return float(sum(results) / len(results))

    def recommend(self, users: Any, top_k: int = 20, **options: Any) -> pandas.DataFrame:
        """A row for each user and recommended item, best first, with the ids in the types that fit() has seen.

        users: an id, a row, or a list or table of these
        options: those of mtps_infer.Model.recommend()"""
        self._require_fit()
        model, users = self.model_, tables.as_table(users)
        if tables.is_table(users):
            table = self._inputs(tables.columns_of(users))
            self._warn_of_rounded_ids(table)
            columns = dict(_foreign._columns(table))
            users = [dict(zip(columns, row)) for row in zip(*columns.values())]  # noqa: B905 (Python 3.9)
        elif isinstance(users, uuid.UUID) or not isinstance(users := _foreign._python(users), (list, tuple, range)):
            users = [users]
        user, item = (model._wide.names[max(place, 0)] for place in (model._user_place, model._item_place))
        if any(map(_is_rounded, users)):
            _warn_of_rounding(user)
        rows = []
        for one in users:
            for rank, found in enumerate(model.recommend(one, top_k, **options), 1):
                own = one.get(user) if isinstance(one, Mapping) else one
                rows.append((own, _typed(found["id"], self._id_types.get(item, str)), rank, *found["scores"].values()))
        frame = import_pandas().DataFrame(
            rows, columns=[user, item, "rank", *model.tasks, *model.named_scores], dtype=object
        )
        return frame.infer_objects()

    def _scores(self, X: Data) -> numpy.ndarray:
        import numpy as np

        self._require_fit()
        table = _table(X, self._columns)
        rows: Any = self._inputs(table)
        # A dict may leave out an input, but beside an unknown name that input is probably misspelt.
        if not tables.are_rows(X) or {*table.columns} - {*self._columns, *self.tasks_, *rows.columns}:
            for name in self.model_.inputs:
                if not any(_holds(column, name) for column in rows.columns):
                    hint = "check the spelling, or add it with missing values"
                    raise Error(f"X has no column '{name}', which the model reads", hint, 65)
        self._warn_of_rounded_ids(rows)
        if not rows.columns:
            rows = [{}] * (1 if tables.is_row(X) else len(X))
        scores = [[row[name] for name in self.tasks_] for row in self.model_.score(rows)]
        return np.array(scores, dtype=float).reshape(-1, len(self.tasks_))

    def _inputs(self, table: Table) -> Table:
        """The columns that the model reads."""
        inputs = [*self.model_.inputs, *self.model_.optional_inputs]
        return table.select(column for column in table.columns if any(_holds(column, name) for name in inputs))

    def _warn_of_rounded_ids(self, inputs: Table) -> None:
        for name in inputs.columns:
            if name in self.model_._wide.numbers or name in self.model_._times:
                continue
            if _has_rounded_value(inputs[name]):
                _warn_of_rounding(name)

    def _true_labels(self, X: Data, y: Any) -> list[list[Any]]:
        """The values of each of tasks_."""
        own = [self._labels[name] for name in self.tasks_]
        if y is None:
            table = _table(X, self._columns)
            for column in own:
                if column not in table.columns:
                    raise Error(f"score: the label '{column}' is not a column of X", "pass the labels as y")
            y = table.select(own)
        names, columns = labels.split(y)
        if len(columns) != len(own):
            raise ValueError(f"y has {len(columns)} labels, but the model predicts {', '.join(self.tasks_)}")
        if names is None or len(own) == 1:
            return columns
        places = {key: i for i, name in enumerate(names) for key in (name, labels.task_name(name))}
        found = [places.get(name, places.get(column)) for name, column in zip(self.tasks_, own)]  # noqa: B905 (Python 3.9)
        if None in found:
            raise ValueError(f"y has the labels {', '.join(names)}, but the model predicts {', '.join(self.tasks_)}")
        return [columns[i] for i in found if i is not None]

    # ---- what scikit-learn asks of an estimator ----

    @property
    def classes_(self) -> Any:
        """The two classes of the label, or a row with those of each label. An amount has none."""
        import numpy as np

        classes = [np.array(own or []) for own in self._classes.values()]
        if len(classes) == 1:
            return classes[0]
        return _side_by_side(classes).T if all(self._classes.values()) else classes

    @classmethod
    def _defaults(cls) -> dict[str, Any]:
        return {name: parameter.default for name, parameter in inspect.signature(cls).parameters.items()}

    def get_params(self, deep: bool = True) -> dict[str, Any]:
        return {name: getattr(self, name) for name in self._defaults()}

    def set_params(self, **params: Any) -> Estimator:
        for name in params.keys() - self._defaults().keys():
            raise ValueError(
                f"Estimator has no parameter {name}; a key of the configuration goes into set={{KEY: VALUE}}"
            )
        vars(self).update(params)
        return self

    def __repr__(self) -> str:
        changed = {
            name: getattr(self, name) for name, usual in self._defaults().items() if getattr(self, name) is not usual
        }
        shown = {
            name: text if len(text := repr(value)) <= 60 and "\n" not in text else "..."
            for name, value in changed.items()
        }
        return f"mtps.Estimator({', '.join(f'{name}={text}' for name, text in shown.items())})"

    def __sklearn_is_fitted__(self) -> bool:
        return hasattr(self, "model_")

    def _require_fit(self) -> None:
        if not self.__sklearn_is_fitted__():
            raise Error("the estimator has not been fitted", "call fit() first")

    @property
    def _estimator_type(self) -> str:
        return "regressor" if self.__sklearn_is_fitted__() and not any(self._classes.values()) else "classifier"

    def __sklearn_tags__(self) -> Any:
        from sklearn import utils

        is_classifier = self._estimator_type == "classifier"
        return utils.Tags(
            estimator_type=self._estimator_type,
            target_tags=utils.TargetTags(required=False, multi_output=True),
            classifier_tags=utils.ClassifierTags(multi_class=False, multi_label=True) if is_classifier else None,
            regressor_tags=None if is_classifier else utils.RegressorTags(),
            input_tags=utils.InputTags(categorical=True, string=True, dict=True, allow_nan=True),
        )


def _table(X: Data, names: Sequence[str] = ()) -> Table:
    """names: those of an array's columns; by default x0, x1, ..."""
    import numpy as np

    X = tables.as_table(X)
    if tables.is_table(X):
        return tables.columns_of(X)
    if isinstance(X, (str, os.PathLike)) or hasattr(X, "toarray"):
        raise TypeError(f"X must be a table, rows or a dense array, not {type(X).__name__}")
    array = X if isinstance(X, np.ndarray) else np.array(X, dtype=object)
    if array.shape == (0,):
        array = array.reshape(0, len(names))
    if array.ndim != 2 or (names and array.shape[1] != len(names)):
        raise ValueError(f"X has the shape {array.shape}, but must be (rows, {len(names) or 'columns'})")
    series = import_pandas().Series
    return Table(
        {name: series(array[:, i]) for i, name in enumerate(names or [f"x{i}" for i in range(array.shape[1])])}
    )


def _training_rows(X: Data, y: Any, names: Sequence[str] = ()) -> Data:
    """A Table, or paths if X has the labels."""
    X = tables.as_table(X)
    parts = X if isinstance(X, (list, tuple)) else [X]
    if (
        y is None
        and not tables.is_table(X)
        and all(isinstance(p, (str, os.PathLike)) or tables.is_table(p) for p in parts)
    ):
        return paths(X)
    return _table(X, names)


def _with_labels(
    rows: Table, y: Any, label: Optional[Label], configured: Mapping[str, Optional[str]], known: Classes
) -> tuple[Table, dict[str, str], Classes]:
    """The rows with a column for each label, the column of each task, and its classes."""
    names, columns = labels.split(y)
    if label is not None:
        wanted = list(hot.tasks_of(label))
        if len(wanted) != len(columns):
            raise ValueError(f"label names {len(wanted)} labels, but y has {len(columns)}")
        names = names if names and sorted(names) == sorted(wanted) else wanted
    elif names is None and configured:
        if len(configured) != len(columns):
            raise ValueError(
                f"y has {len(columns)} labels without names for the tasks {', '.join(configured)}; pass label"
            )
        names = list(configured)
    elif names is None:
        stem = "y"
        while any(name.rstrip("0123456789") == stem for name in rows.columns):
            stem += "_"
        names = [stem] if len(columns) == 1 else [f"{stem}{i}" for i in range(len(columns))]
    by_label = {column: task for task, column in reversed(list(configured.items()))}
    tasks, encoded = {}, {}
    classes: Classes = {}
    for name, values in zip(names, columns):  # noqa: B905 (Python 3.9)
        task = name if name in configured else by_label.get(name, labels.task_name(name))
        if len(values) != len(rows):
            raise ValueError(f"X has {len(rows)} rows, but the label {name} has {len(values)}")
        if task in tasks:
            raise ValueError(f"y has several labels for the task {task}")
        # Counters may read the configured column too.
        written = configured.get(task) or ""
        tasks[task] = written if written.isidentifier() or written == name else task
        classes[task] = known[task] if task in known else labels.classes_of(name, values)
        encoded[tasks[task]] = labels.encode(name, values, classes[task])
    features = rows.select(column for column in rows.columns if column not in names)
    return features.with_columns(encoded), tasks, classes


def _holds(column: str, name: str) -> bool:
    """The column `user` may be a struct with the input `user.age`."""
    return name == column or name.startswith(column + ".")


def _side_by_side(columns: Sequence[numpy.ndarray]) -> numpy.ndarray:
    import numpy as np

    has_texts = any(column.dtype.kind not in "biuf" for column in columns)  # numpy would make texts of all
    return np.column_stack([column.astype(object) if has_texts else column for column in columns])


def _id_type(column: Any) -> type:
    """The type of a column's first value that is not missing."""
    for first in range(0, len(column), 1024):
        for value in _foreign._column_values(tables.rows_of(column, first, 1024)):
            if isinstance(value, uuid.UUID):
                return uuid.UUID
            if not _foreign._is_missing(value := _foreign._python(value)):
                kind: type = type(value)
                return kind if kind in (int, float) else str
    return str


def _is_rounded(value: Any) -> bool:
    """From 2**53 on, several whole numbers share one float."""
    return isinstance(value, float) and 2**53 <= abs(value) <= 2**64


def _has_rounded_value(column: Any) -> bool:
    kind = str(column.type if hasattr(column, "to_pylist") else column.dtype).lower()
    if not kind.startswith(("float", "double", "object")):
        return False
    parts = (tables.rows_of(column, first, 65536) for first in range(0, len(column), 65536))
    return any(any(map(_is_rounded, _foreign._column_values(part))) for part in parts)


def _warn_of_rounding(name: str) -> None:
    warnings.warn(
        f"the column '{name}' has ids above 2**53 as floats, which have lost their last digits and name other ids; "
        "keep them as integers, as X.iloc[[i]] and X.astype(object) do, unlike X.iloc[i] and X.values",
        stacklevel=2,
    )


def _typed(text: str, kind: type) -> Any:
    with contextlib.suppress(ValueError):  # a side table may have added an id of another kind
        return kind(text)
    return text


def _read_folder(folder: str) -> dict[str, bytes]:
    contents = {}
    for name in os.listdir(folder):
        with open(os.path.join(folder, name), "rb") as file:
            contents[name] = file.read()
    return contents

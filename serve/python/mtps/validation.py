"""Makes the `eval_set` of Estimator.fit() the validation rows of its run, and reads what they say about the model."""

from __future__ import annotations

import json
import math
import warnings
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple, Optional

from mtps import importance, inputs, labels, notices
from mtps.config import ConfigLike, Data, arguments, assign, find, paths, source_keys
from mtps.program import call, without_warnings
from mtps.run import Run
from mtps.tables import Table

Keys = Mapping[str, Any]
_VALID, _STOP = "data.valid", "train.early_stop"
# With these arguments, a checkpoint needs no validation files, and its counters do not see their labels.
WITHOUT_ROWS = (*assign(_VALID, None), *assign(_STOP, None))


class EvalSet(NamedTuple):
    name: str  # in evals_result_
    rows: Data
    y: Any


class Plan(NamedTuple):
    """How a training uses an eval_set."""

    name: str
    files: list[str]
    changes: Keys  # all overrides of the training
    replaced: Keys  # the configuration's own values, which later trainings get back


class Findings(NamedTuple):
    """What the validation rows have shown, by their name."""

    curves: dict[str, dict[str, list[float]]]
    best: dict[str, dict[str, float]]
    best_iteration: int = 0
    drops: Optional[Mapping[str, float]] = None  # the importance of each column
    has_eval_set: bool = False


# ---- the argument ----


def chosen(eval_set: Any, X: Data) -> Optional[EvalSet]:
    """The one pair that validates. Scripts for LightGBM often list the training rows X too."""
    if eval_set is None or (isinstance(eval_set, (list, tuple)) and not eval_set):
        return None
    pairs = [eval_set] if isinstance(eval_set, tuple) and not isinstance(eval_set[0], tuple) else eval_set
    if not isinstance(pairs, (list, tuple)) or not all(isinstance(p, (list, tuple)) and len(p) == 2 for p in pairs):
        raise TypeError("eval_set must be a list with one pair, as in [(X2, y2)], or [(X2, None)] if X2 has the labels")
    others = [EvalSet(f"valid_{i}", *pair) for i, pair in enumerate(pairs) if len(pairs) == 1 or not _is(pair[0], X)]
    if len(others) != 1:
        raise ValueError(
            f"eval_set must have one pair of other rows than X, but has {len(others)}; score() measures any rows"
        )
    if len(pairs) > 1:
        text = f"eval_set: the training rows are not measured, so evals_result_ has only '{others[0].name}'"
        warnings.warn(text, stacklevel=4)
    return others[0]


def _is(rows: Data, X: Data) -> bool:
    """An expression such as train[columns] makes a new table each time."""
    if rows is X or type(rows) is not type(X):
        return rows is X
    if hasattr(X, "tobytes"):  # numpy
        return bool(rows.shape == X.shape and rows.tobytes() == X.tobytes())
    return hasattr(X, "equals") and bool(X.equals(rows))


def labelled(given: EvalSet, rows: Data, y: Any, tasks: Mapping[str, str], classes: labels.Classes) -> EvalSet:
    """The pair's rows in the form of the training's `rows`, with their labels encoded as those of `y` are."""
    if (y is None) != (given.y is None):
        raise ValueError("eval_set must have its labels where fit() has them: in y, or in X with None for y")
    names = rows.columns if isinstance(rows, Table) else []
    try:
        own = inputs.training_rows(given.rows, given.y, names)
        if not len(own):
            raise ValueError("X has no rows")
        label_names = [] if y is None else labels.split(y)[0] or []
        present = {*(own.columns if isinstance(own, Table) else names), *label_names}
        for name in names:
            if name not in present:
                raise ValueError(f"X has no column '{name}', which the training rows have")
        if y is not None:
            own = labels.attach_known(own, _of_tasks(given.y, label_names, list(tasks)), tasks, classes)
    except ValueError as why:
        raise ValueError(f"eval_set: {why}") from None
    return EvalSet(given.name, own, None)


def _of_tasks(y: Any, training_names: Sequence[str], tasks: Sequence[str]) -> dict[str, list[Any]]:
    """The values of each task. `training_names` are those of the training's y, whose order the tasks have."""
    names, columns = labels.split(y)
    if len(columns) != len(tasks):
        raise ValueError(f"y has {len(columns)} labels, but the training has {', '.join(tasks)}")
    for known in training_names, tasks:
        if names and sorted(names) == sorted(known):
            return {task: columns[names.index(known[i])] for i, task in enumerate(tasks)}
    if names and len(training_names) > 1:
        raise ValueError(f"y has the labels {', '.join(names)}, but the training has {', '.join(training_names)}")
    return dict(zip(tasks, columns))  # noqa: B905 (Python 3.9)


# ---- the training ----


def plan(given: EvalSet, config: ConfigLike, changes: Keys, rows: Data, weight_column: Optional[str]) -> Plan:
    """given: the result of labelled(). Each of its rows has the weight 1."""
    train, own = paths(rows), given.rows
    if weight_column and not isinstance(own, Table):
        raise TypeError("with sample_weight, eval_set needs its rows as a table")
    files = paths(inputs.with_column(own, weight_column, [1.0] * len(own)) if weight_column else own, [])
    notices.name([_VALID, *files], "eval_set")

    def read(keys: Keys, *options: str) -> Any:
        words = ["config", "get", *options, *arguments(config, keys, {"train": train})]
        return json.loads(call(words, reword=without_warnings))

    keys: dict[str, Any] = {**_without(changes, _VALID), _VALID: None, **source_keys(_VALID, files)}
    settings, written = read(keys), read({**_without(changes, _STOP), _STOP: None}, "--written")
    replaced = {_VALID: find(written, _VALID)}
    replaced[_STOP] = find(settings, _STOP) if replaced[_VALID] else None
    if not find(settings, _STOP) and _STOP not in changes:
        keys[_STOP] = _early_stop(settings)
    is_chosen = f"{_STOP}.metric" in changes or "metric" in (changes.get(_STOP) or ())
    if weight_column and rows[weight_column].nunique() > 1 and not is_chosen:
        _warn_of_unweighted_loss(find(settings, _STOP) or keys.get(_STOP) or {})
    return Plan(given.name, files, keys, replaced)


def _without(keys: Keys, section: str) -> dict[str, Any]:
    return {key: value for key, value in keys.items() if not f"{key}.".startswith(f"{section}.")}


def ranking_tasks(settings: Keys) -> dict[str, Any]:
    return {name: task for name, task in settings["tasks"].items() if "retrieve" not in task}


def _early_stop(settings: Keys) -> dict[str, Any]:
    """The rule of drafts. A long training gets more patience, because its learning rates fall late."""
    tasks, epochs = ranking_tasks(settings), settings["train"]["epochs"]
    stop: dict[str, Any] = {"patience": 2 + (0 if isinstance(epochs, str) else int(epochs) // 4)}
    if not tasks:  # the program's default suits retrieval
        return stop
    binary = [name for name, task in tasks.items() if task["loss"] == "bce"]
    watched = binary or list(tasks)
    stop["task"] = "mean" if len(watched) == len(settings["tasks"]) else watched[0]
    # A loss over lists gives up some log loss for the order.
    is_ordered = any(tasks[name].get("list_weight") for name in watched)
    return {**stop, "metric": "rmse" if not binary else "auc" if is_ordered else "logloss"}


def _warn_of_unweighted_loss(stop: Keys) -> None:
    """Weights move the scores away from the mean label. The plain loss then falls as the model memorises the rows."""
    if of_order := {"logloss": "auc", "rmse": "xauc"}.get(stop.get("metric", "")):
        keys = {_STOP: {**stop, "metric": of_order}}
        notices.say(
            f"eval_set: early stopping follows the {stop['metric']} without sample_weight, which can keep an overfitted "
            f"epoch if the weights depend on the labels; to stop by the {of_order}, pass set={keys}"
        )


def later_keys(used: Plan, run: Run) -> dict[str, Any]:
    """The keys of later trainings, which lack the eval_set. If nothing stops them, they get the epochs that were best."""
    result = run._read("result.json")
    if used.replaced[_STOP] or not 0 < result.get("best_step", 0) < result["steps"] or result["epochs"] <= 1:
        return dict(used.replaced)
    return {**used.replaced, "train.epochs": math.ceil(_epoch(result, result["best_step"]))}


# ---- the results ----


def _epoch(result: Keys, step: int) -> float:
    return float(round(step * (result.get("epochs") or 0) / (result.get("steps") or 1), 3))


def _flat(tasks: Keys, statistics: Sequence[Keys] = ()) -> dict[str, float]:
    """The figures by TASK.METRIC, or by METRIC if there is only one task."""
    more = {entry["task"]: _without(entry, "task") for entry in statistics}
    tasks = {task: dict(sorted({**own, **more.get(task, {})}.items())) for task, own in tasks.items()}
    return {
        f"{task}.{name}" if len(tasks) > 1 else name: value for task, own in tasks.items() for name, value in own.items()
    }


def findings(
    run: Run, checkpoint: Mapping[str, bytes], used: Optional[Plan], settings: Keys, progress: Optional[bool]
) -> Findings:
    """Without an eval_set, this only reads the log of the run, which may have validation rows of its own."""
    result, name = run._read("result.json"), used.name if used else "valid_0"
    lines = {line["step"]: line for line in run._lines() if line["kind"] == "valid"}  # a resumed run repeats steps
    if not (steps := sorted(lines)):
        return Findings({}, {}, has_eval_set=bool(used))
    points = [{"epoch": _epoch(result, step), **_flat(lines[step]["tasks"])} for step in steps]
    metrics = dict.fromkeys(metric for point in points for metric in point)
    curves = {metric: [point.get(metric, math.nan) for point in points] for metric in metrics}
    kept = steps.index(result["best_step"] if result.get("best_step") in lines else steps[-1])
    line = lines[steps[kept]]
    best = {"epoch": curves["epoch"][kept], **_flat(line["tasks"], line.get("task_statistics", ()))}
    tasks = list(ranking_tasks(settings)) if used else []
    if unmeasured := [task for task in tasks if not line["tasks"].get(task, {}).keys() & {"auc", "xauc"}]:
        notices.say(f"eval_set: no two labels of {', '.join(unmeasured)} differ, so they give no AUC and no importances")
    drops = importance.Drops(checkpoint, WITHOUT_ROWS, used.files, settings, tasks, progress) if used and tasks else None
    return Findings({name: curves}, {name: best}, kept + 1, drops, bool(used))

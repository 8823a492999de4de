"""Turns the `y` of scikit-learn into columns of numbers, and remembers the classes that they stand for."""

from __future__ import annotations

import math
import numbers
import re
import warnings
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Optional

from mtps import hot, tables
from mtps.config import Label
from mtps.program import DataError, import_pandas
from mtps.tables import Table
from mtps_infer import _foreign

Classes = dict[str, Optional[list[Any]]]  # by task; None for a regression task
Labels = Mapping[str, Optional[str]]  # the `label` of each task, which may have none
_INFINITE = {math.inf, -math.inf}
_RESERVED = ("mean", "shared")  # no task may have these names


def split(y: Any) -> tuple[Optional[list[str]], list[list[Any]]]:
    """The names of the labels, or None if they have none, and the values of each."""
    import numpy as np

    if isinstance(y, Mapping):
        return [str(name) for name in y], [_values(column) for column in y.values()]
    y = tables.as_table(y)
    if tables.is_table(y):
        names = tables.names_of(y)
        return (names if all(isinstance(name, str) for name in names) else None), [_values(y[name]) for name in names]
    if isinstance(y, str):
        raise TypeError(f"y must have the labels' values; to name a column of X, pass label={y!r}")
    if hasattr(y, "to_list") or hasattr(y, "to_pylist"):
        name = getattr(y, "name", None)
        return ([name] if name and isinstance(name, str) else None), [_values(y)]
    array = np.asarray(y, dtype=object)
    if array.ndim not in (1, 2):
        raise ValueError(f"y must have one or two dimensions, but has {array.ndim}")
    return None, [_values(column) for column in np.atleast_2d(array.T)]


def _values(column: Any) -> list[Any]:
    is_typed = hasattr(column, "to_list") or hasattr(column, "to_pylist")
    values = _foreign._column_values(column) if is_typed else list(column)
    if {*map(type, values)} <= {bool, int, float, str, type(None)}:
        return [value if value == value else None for value in values]  # noqa: PLR0124 (NaN)
    values = values if is_typed else list(map(_foreign._python, values))
    return [None if _foreign._is_missing(value) else value for value in map(_unwrapped, values)]


def _unwrapped(value: Any) -> Any:
    """A list of one label stands for that label, and an empty one for none."""
    if type(value).__name__ not in ("list", "ndarray"):
        return value
    items = _foreign._python(value)
    if not isinstance(items, list):
        return items
    if len(items) > 1:
        raise ValueError(f"y: a label must be one value, but a row has the list {items}")
    return _foreign._python(items[0]) if items else None


def task_name(column: str) -> str:
    name = "".join(c if re.fullmatch(hot.NAME, c) else "_" for c in column)
    return f"{name}_task" if name in _RESERVED else name


def task_of(name: str, labels: Labels) -> Optional[str]:
    """The existing task that a column of y stands for."""
    by_label = [task for task, label in labels.items() if label == name]
    return next((task for task in (name, *by_label, task_name(name)) if task in labels), None)


def column_of(label: Optional[str]) -> Optional[str]:
    """The column that a label names, or None for another expression."""
    found = re.fullmatch(rf"({hot.NAME})|`([^`]+)`", label) if isinstance(label, str) else None  # it may be 1
    return found[1] or found[2] if found else None


def classes_of(name: str, values: Sequence[Any]) -> Optional[list[Any]]:
    """The negative and the positive class, or None for a regression task."""
    found = {*values} - {None, *_INFINITE}
    if not found:
        raise ValueError(f"y: the label {name} has no values")
    if found <= {0, 1}:
        return [False, True] if all(isinstance(value, bool) for value in found) else [0, 1]
    if all(isinstance(value, numbers.Number) for value in found):
        return sorted(found) if len(found) == 2 and all(value % 1 == 0 for value in found) else None
    if len(found) == 1:
        raise ValueError(f"y: the label {name} has only one class, {found.pop()!r}; fit on rows that have both")
    if len(found) != 2:
        raise ValueError(
            f"y: the label {name} must have two classes or be a number, but has {len(found)} classes;"
            " pandas.get_dummies(y) makes a label of each class"
        )
    return sorted(found, key=str)


def _without_infinite(name: str, values: Sequence[Any]) -> Sequence[Any]:
    if _INFINITE.isdisjoint(values):
        return values
    rows = [row for row, value in enumerate(values) if value in _INFINITE]
    text = f"y: row {rows[0]}: the label {name} is infinite"
    if len(rows) == len(values):
        raise ValueError(f"{text}, as in all other rows")
    warnings.warn(f"{text}; {len(rows)} of its {len(values)} values are, and count as missing", stacklevel=2)
    return [None if value in _INFINITE else value for value in values]


def encode(name: str, values: Sequence[Any], classes: Optional[Sequence[Any]]) -> Any:
    """A column of floats, with NaN for a missing label."""
    import numpy as np

    values = _without_infinite(name, values)
    if classes is not None:
        codes = {None: None, classes[0]: 0, classes[1]: 1}
        if others := {*values} - codes.keys():
            row, value = next((row, value) for row, value in enumerate(values) if value in others)
            raise ValueError(f"y: row {row}: the label {name} is {value!r}, but its classes are {list(classes)}")
        values = list(map(codes.__getitem__, values))
    return import_pandas().Series(np.array(values, dtype=float))


def without_placeholders(values: Sequence[Any], classes: Optional[Sequence[Any]], weights: Any) -> Sequence[Any]:
    """Makes a value with the weight 0 missing, unless it is a valid label, which counters may read."""
    if weights is None or len(weights) != len(values) or weights.all():
        return values

    def is_valid(value: Any) -> bool:
        return value in classes if classes else isinstance(value, numbers.Number) and value not in _INFINITE

    return [value if weight or is_valid(value) else None for value, weight in zip(values, weights)]  # noqa: B905


def _telling(values: Sequence[Any], weights: Any) -> Sequence[Any]:
    """The values that decide a label's classes: those with a weight, if they differ."""
    if weights is None:
        return values
    weighted = [value for value, weight in zip(values, weights) if weight]  # noqa: B905 (Python 3.9)
    return weighted if len({*weighted} - {None}) > 1 else values


def masked(rows: Table, columns: Iterable[str], weights: Any) -> Table:
    """The rows without the values of these columns that have the weight 0."""
    return rows.with_columns({name: rows[name].where(weights > 0) for name in columns if name in rows.columns})


def _encode_for(rows: Table, name: str, values: Sequence[Any], classes: Optional[Sequence[Any]]) -> Any:
    if len(values) != len(rows):
        raise ValueError(f"X has {len(rows)} rows, but the label {name} has {len(values)}")
    return encode(name, values, classes)


def _names_for(
    rows: Table, names: Optional[list[str]], n: int, label: Optional[Label], configured: Labels
) -> list[str]:
    """The names of the n columns of y, which has `names` itself."""
    if label is not None:
        wanted = list(hot.tasks_of(label))
        if len(wanted) != n:
            raise ValueError(f"label names {len(wanted)} labels, but y has {n}")
        return names if names and sorted(names) == sorted(wanted) else wanted
    if names is not None:
        return names
    if configured:
        if len(configured) != n:
            raise ValueError(f"y has {n} labels without names for the tasks {', '.join(configured)}; pass label")
        return list(configured)
    stem = "y"
    while any(name.rstrip("0123456789") == stem for name in rows.columns):
        stem += "_"
    return [stem] if n == 1 else [f"{stem}{i}" for i in range(n)]


def attach(
    rows: Table,
    y: Any,
    label: Optional[Label],
    configured: Labels,
    known: Classes,
    choose: Callable[[str, Sequence[Any]], Optional[list[Any]]],
    weights: Any,
) -> tuple[Table, dict[str, str], Classes]:
    """The rows with a column for each label, the column of each task, and its classes.

    choose: gives the classes of a label that is not among the known ones, as classes_of() does"""
    given, columns = split(y)
    names = _names_for(rows, given, len(columns), label, configured)
    tasks, encoded = {}, {}
    classes: Classes = {}
    for name, values in zip(names, columns):  # noqa: B905 (Python 3.9)
        task = task_of(name, configured) or task_name(name)
        if task in tasks:
            raise ValueError(f"y has several labels for the task {task}; rename one of them")
        # Counters may read the configured column too.
        written = configured.get(task) or ""
        tasks[task] = written if written.isidentifier() or written == name else task
        classes[task] = known[task] if task in known else choose(name, _telling(values, weights))
        encoded[tasks[task]] = _encode_for(
            rows, name, without_placeholders(values, classes[task], weights), classes[task]
        )
    features = rows.select(column for column in rows.columns if column not in names)
    return features.with_columns(encoded), tasks, classes


def match(y: Any, labels: Labels, by_position: bool) -> dict[str, list[Any]]:
    """The values of those of a fitted model's tasks that y has.

    by_position: columns with unknown names stand for the tasks in their order"""
    names, columns = split(y)
    found = [task_of(name, labels) for name in names] if names else [None]
    tasks = list(dict.fromkeys(task for task in found if task is not None))
    if len(tasks) == len(columns):
        return dict(zip(tasks, columns))  # noqa: B905 (Python 3.9)
    if names is None or (by_position and not tasks):
        if len(columns) != len(labels):
            raise ValueError(f"y has {len(columns)} labels, but the model predicts {', '.join(labels)}")
        return dict(zip(labels, columns))  # noqa: B905 (Python 3.9)
    raise ValueError(
        f"y has the labels {', '.join(names)}, but the model predicts {', '.join(labels)}; add_task() adds a label"
    )


def attach_known(rows: Table, given: Mapping[str, Sequence[Any]], labels: Labels, classes: Classes) -> Table:
    """The rows with the labels of a fitted model, as its training had them: the given values of some tasks,
    and for the others the rows' own column, if they have one."""
    encoded = {}
    for task, label in labels.items():
        column, own = column_of(label), classes[task]
        if task in given and column is None:
            raise ValueError(f"y: the task {task} learns from '{label}'; pass the columns of that label in X, and no y")
        if column is None:
            continue
        names = [column] if column in rows.columns else [name for name in rows.columns if task_name(name) == column]
        if task in given:
            encoded[column] = _encode_for(rows, task, given[task], own)
        elif names and own not in (None, [0, 1]) and {*(values := _values(rows[names[0]]))} <= {None, *(own or ())}:
            encoded[column] = encode(names[0], values, own)
        elif names:
            encoded[column] = rows[names[0]]
    return rows.with_columns(encoded)


def require_two_values(rows: Table, columns: Iterable[str], weights: Any) -> None:
    """weights: an array with one for each row, or None"""
    for name in columns:
        if (rows[name] if weights is None else rows[name][weights > 0]).nunique() < 2:
            among = "" if weights is None else " among the rows with a weight"
            raise DataError(f"y: the label {name} has only one class or value{among}", "fit on more rows", 65)

"""Turns the `y` of scikit-learn into columns of numbers, and remembers the classes that they stand for."""

from __future__ import annotations

import numbers
import re
from collections.abc import Mapping, Sequence
from typing import Any, Optional

from mtps import tables
from mtps.program import import_pandas
from mtps_infer import _foreign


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
    values = _foreign._column_values(column) if is_typed else map(_foreign._python, column)
    return [None if _foreign._is_missing(value) else value for value in values]


def task_name(column: str) -> str:
    return re.sub(r"[^\w-]", "_", column, flags=re.ASCII)


def classes_of(name: str, values: Sequence[Any]) -> Optional[list[Any]]:
    """The negative and the positive class, or None for an amount."""
    found = {value for value in values if value is not None}
    if not found:
        raise ValueError(f"y: the label {name} has no values")
    if found <= {0, 1}:
        return [False, True] if all(isinstance(value, bool) for value in found) else [0, 1]
    if all(isinstance(value, numbers.Number) for value in found):
        return sorted(found) if len(found) == 2 and all(value % 1 == 0 for value in found) else None
    if len(found) != 2:
        raise ValueError(
            f"y: the label {name} must have two classes or be a number, but has {len(found)} classes;"
            " pandas.get_dummies(y) makes a label of each class"
        )
    return sorted(found, key=str)


def encode(name: str, values: Sequence[Any], classes: Optional[Sequence[Any]]) -> Any:
    """A column of floats, with NaN for a missing label."""
    if classes is not None:
        codes = {None: None, classes[0]: 0, classes[1]: 1}
        for row, value in enumerate(values):
            if value not in codes:
                raise ValueError(f"y: row {row}: the label {name} is {value!r}, but its classes are {list(classes)}")
        values = [codes[value] for value in values]
    return import_pandas().Series(values, dtype=float)

"""Turns the `X` and `sample_weight` of scikit-learn into tables, and keeps the types of their ids."""

from __future__ import annotations

import contextlib
import os
import uuid
import warnings
from collections.abc import Iterable, Sequence
from typing import Any, Optional

from mtps import tables
from mtps.config import Data, paths
from mtps.program import Error, import_pandas
from mtps.tables import Table
from mtps_infer import _columns, _foreign


def table(X: Data, names: Sequence[str] = ()) -> Table:
    """names: those of an array's columns; by default x0, x1, ...

    scikit-learn's checks of an estimator look for the wording of these messages."""
    import numpy as np

    X = tables.as_table(X)
    if tables.is_table(X):
        own = tables.columns_of(X)
        if list(names) != array_names(len(names)):
            return own
        # The numbered columns of a frame stand for those of an array, in any order.
        lacking = {name[1:]: name for name in names if name not in own.columns}
        return Table({lacking.get(name, name): own[name] for name in own.columns}) if lacking else own
    if hasattr(X, "toarray"):
        raise TypeError("X must be a table, rows or a dense array, not a sparse one; pass ids as they are, not one-hot")
    if isinstance(X, (str, os.PathLike)):
        raise TypeError(f"X must be a table, rows or a dense array, not {type(X).__name__}")
    array = X if isinstance(X, np.ndarray) else np.array(X, dtype=object)
    if array.shape == (0,):
        array = array.reshape(0, len(names))
    if array.dtype.kind == "c":
        raise ValueError("X: Complex data not supported")
    if array.ndim != 2:
        raise ValueError(f"X has the shape {array.shape}. Reshape your data to (rows, {len(names) or 'columns'})")
    if names and array.shape[1] != len(names):
        raise ValueError(f"X has {array.shape[1]} features, but Estimator is expecting {len(names)} features as input")
    if not array.shape[1]:
        raise ValueError(f"X has 0 feature(s) (shape={array.shape}) while a minimum of 1 is required.")
    series = import_pandas().Series
    return Table({name: series(array[:, i]) for i, name in enumerate(names or array_names(array.shape[1]))})


def array_names(n: int) -> list[str]:
    return [f"x{i}" for i in range(n)]


def is_frame_of_array(X: Data) -> bool:
    """Whether its columns have only numbers for names, as those of pandas.DataFrame(array) do."""
    return hasattr(X, "iloc") and X.ndim == 2 and list(X.columns) == list(range(X.shape[1]))


def training_rows(X: Data, y: Any, names: Sequence[str] = ()) -> Data:
    """A Table, or paths if X has the labels."""
    X = tables.as_table(X)
    parts = X if isinstance(X, (list, tuple)) else [X]
    if (
        y is None
        and not tables.is_table(X)
        and all(isinstance(p, (str, os.PathLike)) or tables.is_table(p) for p in parts)
    ):
        return paths(X)
    return table(X, names)


def weights(sample_weight: Any, rows: Data) -> Any:
    """An array with a weight for each row, or None."""
    import numpy as np

    if sample_weight is None:
        return None
    if not isinstance(rows, Table):
        raise TypeError(
            "sample_weight needs X as a table; for files, name a column in set={'tasks.TASK.row_weight': ...}"
        )
    values = np.asarray(sample_weight, dtype=float)
    values = values if values.ndim else np.full(len(rows), values)
    if values.shape != (len(rows),):
        raise ValueError(f"sample_weight has the shape {values.shape}, but X has {len(rows)} rows")
    for row in np.flatnonzero(~(np.isfinite(values) & (values >= 0))):
        raise ValueError(f"sample_weight: row {row}: the weight is {values[row]}, but must be a number of at least 0")
    if not values.any():
        raise ValueError("sample_weight: all weights are zero")
    return values


def with_column(rows: Table, name: str, values: Any) -> Table:
    return rows.with_columns({name: import_pandas().Series(values)})


def with_weights(rows: Data, weights: Any) -> tuple[Data, Optional[str]]:
    """The rows with a column of the weights, if there are any, and its name."""
    if weights is None:
        return rows, None
    column = "sample_weight"
    while column in rows.columns:
        column += "_"
    return with_column(rows, column, weights), column


def holders(names: Iterable[str]) -> set[str]:
    """All columns for which holds() is true with one of the names."""
    return {name[:end] for name in names for end, letter in enumerate(name + ".") if letter == "."}


def holds(column: str, name: str) -> bool:
    """The column `user` may be a struct with the input `user.age`."""
    return name == column or name.startswith(column + ".")


def require(rows: Table, names: Sequence[str]) -> None:
    """Raises an error unless the rows have these inputs of a model."""
    present = {*rows.columns}
    for name in names:
        if name not in present and not any(holds(column, name) for column in rows.columns):
            hint = "check the spelling, or add it with missing values"
            raise Error(f"X has no column '{name}', which the model reads", hint, 65) from None


def id_type(column: Any) -> type:
    """The type of a column's first value that is not missing."""
    for first in (0, *range(1, len(column), 1024)):  # the first value usually tells
        for value in _foreign._column_values(tables.rows_of(column, first, 1024 if first else 1)):
            if isinstance(value, uuid.UUID):
                return uuid.UUID
            if not _foreign._is_missing(value := _foreign._python(value)):
                kind: type = type(value)
                return kind if kind in (int, float) else str
    return str


def is_rounded(value: Any) -> bool:
    """From 2**53 on, several whole numbers share one float."""
    return isinstance(value, float) and 2**53 <= abs(value) <= 2**64


def has_rounded_value(column: Any) -> bool:
    kind = str(column.type if hasattr(column, "to_pylist") else column.dtype).lower()
    if not kind.startswith(("float", "double", "object")):
        return False
    values = {"": _columns.unwrapped(column)}
    parts = (_columns.batch(values, first, 65536).children[0] for first in range(0, len(column), 65536))
    return any(map(_has_rounded_float, parts))


def _has_rounded_float(column: Any) -> bool:
    import numpy as np

    if column.format not in ("f", "g"):
        return column.format == "+ud" and any(map(_has_rounded_float, column.children))
    sizes = np.abs(np.frombuffer(column.values, "d" if column.format == "g" else "f"))
    return any(map(is_rounded, sizes[sizes >= 2.0**53].tolist()))


def warn_of_rounding(name: str) -> None:
    warnings.warn(
        f"the column '{name}' has ids above 2**53 as floats, which have lost their last digits and name other ids; "
        "keep them as integers, as X.iloc[[i]] and X.astype(object) do, unlike X.iloc[i] and X.values",
        stacklevel=2,
    )


def typed(text: str, kind: type) -> Any:
    with contextlib.suppress(ValueError):  # a side table may have added an id of another kind
        return kind(text)
    return text

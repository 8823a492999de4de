"""Turns the tables, arrays and scalars of numpy, pandas, polars and pyarrow into plain Python values.

They are recognised by their members, so that none of these packages is needed."""

import datetime
import enum
import struct
from collections import Counter
from typing import Any


def _is_lazy(table: Any) -> bool:
    return type(table).__name__ == "LazyFrame"


def _collected(table: Any) -> Any:
    """The rows of a lazy frame of polars. Anything else stays as it is."""
    return table.collect() if _is_lazy(table) else table


def _columns(table: Any) -> Any:
    """Names and lists of values of a DataFrame (pandas, polars) or a Table (pyarrow); None: it is none."""
    table = _collected(table)
    names = getattr(table, "column_names", None)  # pyarrow: its `columns` are the values
    if names is None:
        names = getattr(table, "columns", None)
    if names is None or not hasattr(table, "__getitem__"):
        return None
    names = list(names)
    twice = [name for name, count in Counter(names).items() if count > 1]
    if twice:
        raise ValueError(f"the table has several columns named {sorted(map(str, twice))[0]}")
    if not names:
        raise ValueError("the table has no columns")
    return [(name, _column_values(table[name])) for name in names]


def _column_values(column: Any) -> list[Any]:
    values = column.to_pylist() if hasattr(column, "to_pylist") else column.to_list()
    kind = column.type if hasattr(column, "to_pylist") else column.dtype
    kind = _category_type(kind) if type(kind).__name__ == "CategoricalDtype" else getattr(kind, "pyarrow_dtype", kind)
    return [_shortest(value, kind) for value in values] if _has_short_floats(kind) else values


def _category_type(kind: Any) -> Any:
    """The type of a pandas column's categories. Before version 2, pandas widens float32 categories, so
    fractions are taken for float32 if every category is one exactly."""
    if type(kind.categories).__name__ == "Float64Index":
        values = kind.categories.to_numpy()
        if (abs(values) < 2**127).all() and (values % 1).any() and (values.astype("float32") == values).all():
            return "float32"
    return kind.categories.dtype


# The struct formats of float32 and float16, by their names in numpy, pandas, polars and pyarrow.
_SHORT_FLOATS = {"float32": "f", "float": "f", "float16": "e", "halffloat": "e"}


def _inner_types(kind: Any) -> list[Any]:
    """The types directly inside a list, map, dictionary or struct type of pyarrow or polars."""
    if hasattr(kind, "item_type"):
        return [kind.key_type, kind.item_type]
    for name in ("value_type", "inner"):
        if hasattr(kind, name):
            return [getattr(kind, name)]
    if hasattr(kind, "num_fields"):
        return [kind.field(i).type for i in range(kind.num_fields)]
    return [field.dtype for field in kind.fields] if type(kind).__name__ == "Struct" else []


def _has_short_floats(kind: Any) -> bool:
    return str(kind).lower() in _SHORT_FLOATS or any(map(_has_short_floats, _inner_types(kind)))


def _shortest(value: Any, kind: Any) -> Any:
    """Undoes the widening of float32 and float16 in a value of this type: 0.699999988 becomes 0.7."""
    if isinstance(value, float) and (code := _SHORT_FLOATS.get(str(kind).lower())):
        return _shortest_float(value, code)
    inner = _inner_types(kind)
    if value is None or not inner:
        return value
    if hasattr(kind, "item_type"):  # a map is a list of pairs
        return [tuple(map(_shortest, pair, inner)) for pair in value]
    if isinstance(value, dict):
        return dict(zip(value, map(_shortest, value.values(), inner)))  # noqa: B905 (Python 3.9 lacks strict)
    return [_shortest(item, inner[0]) for item in value] if isinstance(value, list) else _shortest(value, inner[0])


def _shortest_float(value: float, code: str) -> float:
    bits = struct.pack(code, value)
    for digits in range(6 if code == "f" and abs(value) > 1e-37 else 1, 10):
        short = float(f"{value:.{digits}g}")
        try:
            if struct.pack(code, short) == bits:
                return short
        except OverflowError:  # rounded up beyond the largest number
            continue
    return value


def _is_missing(value: Any) -> bool:
    """None, pandas.NA, and what differs from itself: NaN and NaT, also numpy's."""
    if value is None or type(value).__name__ == "NAType":
        return True
    try:
        return bool(value != value)
    except (TypeError, ValueError):
        return False


def _python(value: Any) -> Any:
    """What a value of numpy, pandas, polars or pyarrow holds."""
    if type(value) in (str, int, float):
        return value
    if hasattr(value, "as_py"):
        kind, value = value.type, value.as_py()
        value = _shortest(value, kind) if _has_short_floats(kind) else value
    if type(value).__module__ == "numpy" and value.dtype.kind in "Mm":
        return _times(value)
    if type(value).__module__ == "numpy" and value.dtype.name in _SHORT_FLOATS:
        return value.astype(str).astype(float).tolist()
    if isinstance(value, datetime.timedelta):
        microseconds = (value.days * 86400 + value.seconds) * 10**6 + value.microseconds
        return (1000 * microseconds + getattr(value, "nanoseconds", 0)) / 10**9
    if type(value).__name__ == "Series":
        return _column_values(value)
    unpack = getattr(value, "tolist", None) or getattr(value, "to_list", None)
    if unpack:
        return unpack()
    return str(value) if type(value).__name__ in ("UUID", "Period") else value


def _cell(value: Any) -> Any:
    """The same for one value of a row, which may be of further types."""
    if type(value) in (str, int, float):
        return value
    if type(value).__name__ == "Interval":
        # pandas turns whole bounds into floats in a column with a missing value.
        ends = (int(x) if isinstance(x, float) and x.is_integer() else x for x in (value.left, value.right))
        return "{}{}, {}{}".format("(["[value.closed_left], *ends, ")]"[value.closed_right])
    if isinstance(value, (set, frozenset)):  # their own order changes from one process to the next
        return sorted(value, key=str)
    return _python(value.value if isinstance(value, enum.Enum) else value)


def _times(value: Any) -> Any:
    """Times of numpy, whose own tolist() gives bare numbers for some units."""
    import numpy as np

    if value.dtype.kind == "m":
        if np.datetime_data(value.dtype)[0] in ("Y", "M"):
            raise ValueError("years and months have no fixed length: convert the time span to days or seconds")
        return (value / np.timedelta64(1, "s")).tolist()
    texts = np.datetime_as_string(value).tolist()
    return _time(texts) if isinstance(texts, str) else [_time(t) for t in texts]


def _time(text: str) -> Any:
    """2026-01-05T10:30:00.000000000 as 2026-01-05 10:30:00, and midnight as the day alone."""
    if text == "NaT":
        return None
    text = text.replace("T", " ")
    if "." in text and "+" not in text:
        text = text.rstrip("0").rstrip(".")
    return text.removesuffix(" 00:00:00")

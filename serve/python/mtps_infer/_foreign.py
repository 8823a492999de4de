"""Turns the tables, arrays and scalars of numpy, pandas, polars and pyarrow into plain Python values.

They are recognised by their members, so that none of these packages is needed."""

import datetime
import decimal
import enum
import functools
import re
import struct
from collections import Counter
from collections.abc import Callable, Mapping
from typing import Any

# The struct formats of float32 and float16, by their names in numpy, pandas, polars and pyarrow.
_SHORT_FLOATS = {"float32": "f", "float": "f", "float16": "e", "halffloat": "e"}
_BASES: dict[Any, Any] = {str: str.__str__, float: float, (list, tuple): list, Mapping: dict, (bytes, bytearray): bytes}


def _is_lazy(table: Any) -> bool:
    return type(table).__name__ == "LazyFrame"


def _collected(table: Any) -> Any:
    """The rows of a lazy frame of polars. Anything else stays as it is."""
    return table.collect() if _is_lazy(table) else table


def _is_table(data: object) -> bool:
    return (hasattr(data, "column_names") or hasattr(data, "columns")) and hasattr(data, "__getitem__")


def _names_of(table: Any) -> list[Any]:
    """The names of a table's columns, which must be distinct."""
    names = table.column_names if hasattr(type(table), "column_names") else table.columns  # pyarrow's are the values
    names = names.tolist() if hasattr(names, "tolist") else list(names)
    if len(set(map(str, names))) < len(names):
        raise ValueError(f"the table has several columns named {Counter(map(str, names)).most_common(1)[0][0]}")
    if not names:
        raise ValueError("the table has no columns")
    return names


def _column_values(column: Any) -> list[Any]:
    storage = type(column).__name__
    if storage == "ndarray":
        return list(_python(column))
    if storage == "SparseArray":
        return _of_sparse(column)
    if hasattr(column, "to_pylist"):
        values, kind = column.to_pylist(), column.type
    else:
        values, kind = column.to_list() if storage == "Series" else column.tolist(), column.dtype
    if {float, list, dict}.isdisjoint(map(type, values)):
        return values
    if type(kind).__name__ == "CategoricalDtype":
        kind = "float32" if _has_widened_categories(kind) else kind.categories.dtype
    if hasattr(kind, "pyarrow_dtype"):
        return _column_values(getattr(column, "array", column).__arrow_array__())
    name = str(kind.value_type if hasattr(kind, "index_type") else kind).lower()
    if code := _SHORT_FLOATS.get(name):
        return [_shortest_float(x, code) if isinstance(x, float) else x for x in values]
    return _of_nested(column) if re.search(r"[ (](float|halffloat|float32)\b", name) else values


def _of_sparse(column: Any) -> list[Any]:
    """A SparseArray of pandas, whose own to_dense() would cast a NaN between integers."""
    values = [column.fill_value] * len(column)
    for row, value in zip(column.sp_index.to_int_index().indices.tolist(), _python(column.sp_values)):  # noqa: B905
        values[row] = value
    return values


def _of_nested(column: Any) -> list[Any]:
    """The lists or the structs of pyarrow or polars, whose own conversion widens a float32."""
    if type(getattr(column, "dtype", None)).__name__ != "Struct":
        return list(map(_python, column))
    members = {name: _column_values(column.struct.field(name)) for name in column.struct.fields}
    return [None if row is None else {name: members[name][i] for name in row} for i, row in enumerate(column)]


def _has_widened_categories(kind: Any) -> bool:
    """Before version 2, pandas widens float32 categories. Fractions are taken for float32 if all are one exactly."""
    if type(kind.categories).__name__ != "Float64Index":
        return False
    values = kind.categories.to_numpy()
    return bool((abs(values) < 2**127).all() and (values % 1).any() and (values.astype("float32") == values).all())


def _shortest_float(value: float, code: str) -> float:
    """Undoes the widening of a float32 or float16: 0.699999988 becomes 0.7."""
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
    if type(value).__module__ == "numpy":
        if value.dtype.kind in "Mm":
            return _times(value)
        return (value.astype(str).astype(float) if value.dtype.char in "ef" else value).tolist()
    if hasattr(value, "as_py"):
        value = _of_arrow_scalar(value)
    if isinstance(value, datetime.timedelta):
        microseconds = (value.days * 86400 + value.seconds) * 10**6 + value.microseconds
        return (1000 * microseconds + getattr(value, "nanoseconds", 0)) / 10**9
    if type(value).__name__ == "Series" or (hasattr(value, "to_pylist") and hasattr(value, "type")):
        return _column_values(value)
    unpack = getattr(value, "tolist", None) or getattr(value, "to_list", None)
    if unpack:
        return unpack()
    return str(value) if type(value).__name__ in ("UUID", "Period") else value


def _of_arrow_scalar(value: Any) -> Any:
    name = type(value).__name__
    if not value.is_valid:
        return None
    if name == "StructScalar":
        return {key: _python(member) for key, member in value.items()}
    if name.endswith("ListScalar"):
        return list(map(_python, value))
    code = _SHORT_FLOATS.get(str(value.type))
    return _shortest_float(float(value.as_py()), code) if code else value.as_py()


def _plain_values(values: list[Any], kinds: set[type]) -> list[Any]:
    """The values, with _plain() applied to those of these types."""
    convert = {kind: _converter(kind) for kind in kinds}
    return [convert[type(value)](value) if type(value) in convert else value for value in values]


def _converter(kind: type) -> Callable[[Any], Any]:
    """_plain() for values of one type, without its tests where the type settles them."""
    if kind is datetime.date:
        return functools.cache(str)
    if kind.__name__ in ("UUID", "Period"):
        return str
    if kind in (datetime.datetime, datetime.time) or (kind.__name__ == "Timestamp" and issubclass(kind, datetime.datetime)):
        return _of_time
    if kind.__name__ in ("NAType", "NaTType"):
        return lambda _: None
    quick: dict[Any, Any] = {int: _of_whole, bool: int, tuple: list, decimal.Decimal: _of_decimal}
    by_name: dict[str, Any] = {
        **dict.fromkeys(("bool", "bool_", "int8", "int16", "int32", "int64", "uint8", "uint16", "uint32"), int),
        **dict.fromkeys(("float16", "float32"), lambda value: float(str(value))),
        "uint64": lambda value: _of_whole(int(value)), "float64": float, "str_": str, "ndarray": _of_array,
    }  # fmt: skip
    return quick.get(kind) or (kind.__module__ == "numpy" and by_name.get(kind.__name__)) or _plain


def _of_whole(value: int) -> Any:
    return value if -(2**63) <= value < 2**63 else str(value)


def _of_time(value: Any) -> Any:
    return str(value) if getattr(value, "tzinfo", None) else _time(str(value))


def _of_array(value: Any) -> Any:
    kind = value.dtype
    if value.ndim == 1 and kind.kind in "iuf" and kind.itemsize <= 8 and kind.isnative:
        return value
    return value.tolist() if value.ndim and kind.kind in "OUb" else _plain(_python(value))


def _of_decimal(value: decimal.Decimal) -> Any:
    """A float, unless that would lose digits."""
    if not value.is_finite():
        return None if value.is_nan() else float(value)
    number = float(text := str(value))
    if value == value.to_integral_value():
        return _of_whole(int(value))
    is_exact = (len(text) <= 15 and "E" not in text) or decimal.Decimal(repr(number)) == value
    return number if is_exact else format(value, "f").rstrip("0")


def _plain(value: Any) -> Any:
    """The value as None, str, bytes, a 64-bit int, float, list or dict."""
    if type(value).__name__ == "Interval":
        # pandas turns whole bounds into floats in a column with a missing value.
        ends = (int(x) if isinstance(x, float) and x.is_integer() else x for x in (value.left, value.right))
        return "{}{}, {}{}".format("(["[value.closed_left], *ends, ")]"[value.closed_right])
    if isinstance(value, (set, frozenset)):  # their own order changes from one process to the next
        return sorted(value, key=str)
    value = _python(value.value if isinstance(value, enum.Enum) else value)
    if isinstance(value, decimal.Decimal):
        return _of_decimal(value)
    for kind, plain in _BASES.items():
        if isinstance(value, kind):
            return plain(value)
    if _is_missing(value):
        return None
    if isinstance(value, (datetime.date, datetime.time)):
        return _of_time(value)
    if hasattr(value, "__index__"):
        return _of_whole(int(value.__index__()))
    if not hasattr(value, "__float__") or isinstance(value, complex):
        raise ValueError(f"a value of type {type(value).__name__} is not supported")
    return float(value)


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
    return (text.rstrip("0").rstrip(".") if "." in text else text).removesuffix(" 00:00:00")

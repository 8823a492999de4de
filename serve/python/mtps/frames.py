"""Stores tables as files of typed columns, which the program reads as it reads Parquet.

Buffers of numpy and Arrow are copied as they are. Python objects are converted as mtps_infer
converts them, so that training and scoring see the same features."""

from __future__ import annotations

import array
import collections
import datetime
import decimal
import hashlib
import io
import itertools
import math
import os
import tempfile
from collections.abc import Iterator
from typing import Any, Optional

from mtps_infer import _foreign
from mtps import batches, tables
from mtps.batches import Column

SUFFIX = ".frame"
_MAGIC = b"\x89mtpsdf1"
_FOLDER = os.path.join(".cache", "mtps", "frames")  # beside prepared data
_ROWS = 16384  # of a batch
_DEPTH = 16  # of lists and dicts
_NUMBERS = dict(
    i1="c", i2="s", i4="i", i8="l", u1="C", u2="S", u4="I", u8="L", f2="e", f4="f", f8="g"
)  # Arrow's formats
_PLAIN: dict[Any, Any] = {str: str.__str__, float: float, (list, tuple): list, dict: dict, (bytes, bytearray): bytes}


def categories(table: Any) -> list[str]:
    """The names of the categorical columns (dictionary columns in pyarrow), which become ids."""
    return [str(name) for name in tables.names_of(table) if _is_categorical(table[name])]


def _is_categorical(column: Any) -> bool:
    if hasattr(column, "to_pylist"):
        return str(column.type).startswith("dictionary")
    return type(column.dtype).__name__ in ("CategoricalDtype", "Categorical", "Enum")


def write(table: Any, left_out: Optional[list[str]] = None) -> str:
    """Writes a pandas, polars or pyarrow table and returns the path, which depends only on the contents.

    left_out: if given, columns that cannot be converted are skipped and the reasons are appended to it.
        Otherwise such a column raises ValueError."""
    try:
        return _write(table)
    except ValueError:
        if left_out is None:
            raise
    return _write(_writable(table, left_out))


def _write(table: Any) -> str:
    os.makedirs(_FOLDER, exist_ok=True)
    digest = hashlib.blake2b(digest_size=10)
    handle, path = tempfile.mkstemp(dir=_FOLDER)
    try:
        with os.fdopen(handle, "wb") as file:
            file.write(_MAGIC)
            for batch in _batches(table):
                message = io.BytesIO()
                batches.send(message, batches.BATCH, batches.encode(batch), batches.FROM_FRAME)
                digest.update(message.getbuffer())
                file.write(message.getbuffer())
            batches.send(file, batches.END)
        os.chmod(path, 0o666 & ~_umask())
        final = os.path.join(_FOLDER, digest.hexdigest() + SUFFIX)
        os.replace(path, final)
    except BaseException:
        os.unlink(path)
        raise
    return final


def _writable(table: Any, left_out: list[str]) -> Any:
    """The table without the columns that cannot be converted."""
    names = tables.names_of(table)
    good = []
    for name in names:
        try:
            for _ in _batches(table.select([name]) if hasattr(table, "select") else table[[name]]):
                pass
            good.append(name)
        except ValueError as why:
            left_out.append(str(why))
    if len(good) == len(names):
        return table
    return table.select(good) if hasattr(table, "select") else table[good]


def _umask() -> int:
    with open("/proc/self/status") as status:
        return next((int(line.split()[1], 8) for line in status if line.startswith("Umask:")), 0o022)


def _batches(table: Any) -> Iterator[Column]:
    names = tables.names_of(table)
    if not names:
        raise ValueError("the table has no columns")
    name, times = collections.Counter(map(str, names)).most_common(1)[0]
    if times > 1:
        raise ValueError(f"the table has several columns named {name}")
    for first in range(0, len(table), _ROWS):
        rows = tables.rows_of(table, first, _ROWS)
        yield Column("+s", len(rows), children=[_named(str(name), rows[name], first) for name in names])


def _named(name: str, values: Any, first: int) -> Column:
    try:
        column = _of_pandas(values) if hasattr(values, "iloc") else _of_arrow(values)
    except ValueError:
        for row, value in enumerate(_foreign._column_values(values), first):  # a second pass finds the row for the message
            try:
                _of_objects([value])
            except ValueError as why:
                raise ValueError(f"row {row}: {name}: {why}") from None
        raise
    column.name = name
    return column


# ---- typed columns ----


def _of_arrow(values: Any) -> Column:
    """A column of pyarrow or polars."""
    if hasattr(values, "rechunk") and hasattr(values, "__arrow_c_stream__") and str(values.dtype) != "Object":
        slices = batches.of_stream(values.rechunk(), _ROWS)
    elif hasattr(values, "to_pylist") and "extension<" not in str(values.type):
        whole = values.combine_chunks() if hasattr(values, "combine_chunks") else values
        large = len(getattr(whole, "dictionary", ())) > len(whole)
        slices = batches.of_pyarrow(whole.dictionary_decode() if large else whole, _ROWS)
    else:
        slices = iter(())
    for column in slices:
        # A time keeps its own zone in its text, as it does in mtps_infer.
        if any(c.format.startswith("?") or (c.format.startswith("ts") and c.format[4:]) for c in column.walk()):
            break
        for c in column.walk():
            c.valid, c.values, c.data = bytes(c.valid), bytes(c.values), bytes(c.data)
        return column
    return _of_objects(_foreign._column_values(values))


def _bits(flags: Any) -> bytes:
    import numpy as np

    return np.packbits(flags, bitorder="little").tobytes()


def _of_numpy(values: Any) -> Optional[Column]:
    """None if Arrow has no such type."""
    kind = values.dtype.str[1:]
    if kind == "b1":
        return Column("b", len(values), values=_bits(values))
    if kind[0] in "Mm" and kind[2:] in ("[s]", "[ms]", "[us]", "[ns]") and values.dtype.isnative:
        arrow = f"ts{kind[3]}:" if kind[0] == "M" else f"tD{kind[3]}"
        return Column(arrow, len(values), _bits(values.view("i8") != -(2**63)), values.tobytes())  # NaT
    if kind in _NUMBERS and values.dtype.isnative:
        return Column(_NUMBERS[kind], len(values), values=values.tobytes())
    return None


def _of_pandas(values: Any) -> Column:
    storage = type(values.array).__name__
    column = None
    if "Arrow" in storage:
        return _of_arrow(values.array.__arrow_array__())
    if storage == "Categorical":
        used = values.cat.remove_unused_categories().cat
        codes = used.codes.to_numpy("int32")
        entries = used.categories.to_series().astype(_foreign._category_type(values.dtype))
        return Column("i", len(codes), _bits(codes >= 0), codes.tobytes(), children=[_of_pandas(entries)])
    if storage in ("IntegerArray", "FloatingArray", "BooleanArray"):
        column = _of_numpy(values.to_numpy(values.dtype.numpy_dtype, na_value=0))
        if column:
            column.valid = _bits(values.notna().to_numpy())
    elif type(values.dtype).__module__.startswith("numpy"):
        column = _of_numpy(values.to_numpy())
    return column or _of_objects(values.to_list())


# ---- Python objects ----


def _of_objects(values: list[Any], depth: int = 0) -> Column:
    """Values of several types become a union, with a child for each type."""
    if depth > _DEPTH:
        raise ValueError(f"lists and dicts are nested more than {_DEPTH} deep")
    if set(map(type, values)) == {str}:
        return _of_type(str, values, depth)
    groups: dict[Any, list[Any]] = {}
    kinds: dict[Any, int] = {}
    valid, children, positions = (
        bytearray(-(-len(values) // 8)),
        bytearray(len(values)),
        array.array("i", bytes(4 * len(values))),
    )
    for i, value in enumerate(map(_plain, values)):
        if value is not None:
            kind = getattr(value, "dtype", type(value))
            key = kind if isinstance(kind, type) else kind.str
            group = groups.setdefault(key, [])
            valid[i // 8] |= 1 << i % 8
            children[i], positions[i] = kinds.setdefault(key, len(kinds)), len(group)
            group.append(value)
    columns = [_of_type(kind, group, depth) for kind, group in groups.items()]
    if len(columns) == 1 and columns[0].length == len(values):
        return columns[0]
    return (
        Column("+ud", len(values), valid, children, positions.tobytes(), columns)
        if columns
        else batches.nulls(len(values))
    )


def _of_type(kind: Any, values: list[Any], depth: int) -> Column:
    """kind: a type that _plain returns, or the name of the dtype of numpy vectors"""
    if kind is str:
        try:
            return batches.strings("U", list(map(str.encode, values)))
        except UnicodeEncodeError as why:
            raise ValueError(f"{why.object!a} contains a lone surrogate, which is not valid Unicode") from None
    if kind is bytes:
        return batches.strings("Z", values)
    if kind in (int, float):
        return Column(
            "l" if kind is int else "g", len(values), values=array.array("q" if kind is int else "d", values).tobytes()
        )
    if kind is dict:
        keys = _of_objects([str(key) for value in values for key in value], depth + 1)
        items = _of_objects([item for value in values for item in value.values()], depth + 1)
        ends = array.array("i", itertools.accumulate(map(len, values), initial=0))
        return Column(
            "+m", len(values), values=ends.tobytes(), children=[Column("+s", keys.length, children=[keys, items])]
        )
    if kind is list:
        items = _of_objects([item for value in values for item in value], depth + 1)
    else:
        items = Column(_NUMBERS[kind[1:]], sum(map(len, values)), values=b"".join(value.tobytes() for value in values))
    return Column("+L", len(values), values=batches.offsets(map(len, values)), children=[items])


def _plain(value: Any) -> Any:
    """The value as None, str, bytes, a 64-bit int, float, list, dict or numeric numpy vector."""
    if (
        type(value).__name__ == "ndarray"
        and value.ndim == 1
        and value.dtype.isnative
        and value.dtype.str[1:] in _NUMBERS
    ):
        return value
    value = _foreign._cell(value)
    for kind, plain in _PLAIN.items():
        if isinstance(value, kind):
            return plain(value)
    if _foreign._is_missing(value):
        return None
    if isinstance(value, (datetime.date, datetime.time)):
        return _foreign._time(str(value))
    if hasattr(value, "__index__"):
        whole = int(value.__index__())
    elif not hasattr(value, "__float__"):
        raise ValueError(f"a value of type {type(value).__name__} is not supported")
    elif math.isfinite(value) and value == int(value):  # a Decimal may have more digits than a float
        whole = int(value)
    elif isinstance(value, decimal.Decimal) and value.is_finite() and decimal.Decimal(repr(float(value))) != value:
        return format(value, "f").rstrip("0")
    else:
        return float(value)
    return whole if -(2**63) <= whole < 2**63 else str(whole)

"""Writes tables as JSON Lines files for the program, keeping the type of each value.

Values are converted as mtps_infer converts them, so that training and scoring see the same features."""

from __future__ import annotations

import datetime
import hashlib
import json
import math
import os
import tempfile
from collections.abc import Callable, Iterator
from typing import Any, Optional

import mtps_infer as infer

_FOLDER = os.path.join(".cache", "mtps", "frames")  # beside prepared data
_ROWS = 65536  # converted at a time


def is_table(data: object) -> bool:
    return hasattr(data, "columns") and hasattr(data, "__getitem__")


def categories(table: Any) -> list[str]:
    """The names of the categorical columns (dictionary columns in pyarrow), which become ids."""
    if hasattr(table, "schema") and hasattr(table, "column_names"):
        return [field.name for field in table.schema if str(field.type).startswith("dictionary")]
    kinds = ("CategoricalDtype", "Categorical", "Enum")
    return [str(name) for name in table.columns if type(table[name].dtype).__name__ in kinds]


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
            for lines in _chunks(table):
                digest.update(lines)
                file.write(lines)
        os.chmod(path, 0o666 & ~_umask())
        final = os.path.join(_FOLDER, f"{digest.hexdigest()}.jsonl")
        os.replace(path, final)
    except BaseException:
        os.unlink(path)
        raise
    return final


def _writable(table: Any, left_out: list[str]) -> Any:
    """The table without the columns that cannot be converted."""
    names = list(getattr(table, "column_names", None) or table.columns)
    good = []
    for name in names:
        try:
            for _ in _chunks(table.select([name]) if hasattr(table, "select") else table[[name]]):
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


def _chunks(table: Any) -> Iterator[bytes]:
    for first in range(0, len(table), _ROWS):
        if hasattr(table, "iloc"):
            chunk = table.iloc[first : first + _ROWS]
        else:
            chunk = table.slice(first, _ROWS)
        yield _lines(_columns(chunk), first)


def _columns(table: Any) -> list[tuple[str, list[Any]]]:
    columns = []
    for name, values in infer._columns(table):
        kind = getattr(table[name], "dtype", None)
        if type(kind).__name__ == "CategoricalDtype":  # tolist() makes integers floats if one is missing
            levels = [*table[name].cat.categories.tolist(), None]  # a missing value has the code -1
            columns.append((str(name), [levels[code] for code in table[name].cat.codes.tolist()]))
        else:
            columns.append((str(name), values))
    return columns


def _lines(columns: list[tuple[str, list[Any]]], first: int) -> bytes:
    names = (_string(name).replace("%", "%%") for name, _ in columns)
    line = "{%s}\n" % ",".join(f"{name}:%s" for name in names)
    texts = [_texts(name, values, first) for name, values in columns]
    try:
        return "".join(map(lambda *row: line % row, *texts)).encode()
    except UnicodeEncodeError:
        for i, (name, _) in enumerate(columns):
            for row, text in enumerate(texts[i], first):
                if any("\ud800" <= letter <= "\udfff" for letter in text):
                    raise ValueError(f"row {row}: {name}: {text!a} contains a lone surrogate, which is not valid Unicode") from None
        raise


def _texts(name: str, values: list[Any], first: int) -> list[str]:
    try:
        return [_WRITERS.get(type(value), _other)(value) for value in values]
    except ValueError:
        for row, value in enumerate(values, first):  # a second pass finds the row for the message
            try:
                _WRITERS.get(type(value), _other)(value)
            except ValueError as why:
                raise ValueError(f"row {row}: {name}: {why}") from None
        raise


def _real(value: float) -> str:
    if not math.isfinite(value):
        return "null"
    whole = value.is_integer() and abs(value) < 2**53
    return str(int(value)) if whole else repr(value)


def _list(values: Any) -> str:
    items = [infer._python(value) for value in values]
    if any(isinstance(item, (list, tuple, dict)) for item in items):
        raise ValueError("a list in a list is not supported")
    return "[%s]" % ",".join(_WRITERS.get(type(item), _other)(item) for item in items)


def _members(value: dict[Any, Any]) -> str:
    """The members of a dict become separate columns, named "outer.inner"."""
    items = (f"{_string(str(key))}:{_WRITERS.get(type(item), _other)(item)}" for key, item in value.items())
    return "{%s}" % ",".join(items)


def _other(value: Any) -> str:
    value = infer._python(value)
    writer = _WRITERS.get(type(value))
    if writer:
        return writer(value)
    if infer._is_missing(value):
        return "null"
    if isinstance(value, str):
        return _string(value)
    if isinstance(value, (bytes, bytearray)):
        try:
            return _string(bytes(value).decode())
        except UnicodeDecodeError:
            raise ValueError("the bytes are not valid UTF-8") from None
    if isinstance(value, (datetime.date, datetime.time)):
        return _string(infer._time(str(value)))
    if hasattr(value, "__index__"):
        return str(value.__index__())
    if hasattr(value, "__float__"):  # a Decimal may have more digits than a float
        number = float(value)
        return str(int(value)) if math.isfinite(number) and value == int(value) else _real(number)
    raise ValueError(f"a value of type {type(value).__name__} is not supported")


_string: Callable[[str], str] = json.JSONEncoder(ensure_ascii=False).encode
_WRITERS: dict[type, Callable[[Any], str]] = {
    str: _string,
    int: str,
    bool: lambda value: "1" if value else "0",
    float: _real,
    type(None): lambda value: "null",
    list: _list,
    tuple: _list,
    dict: _members,
}

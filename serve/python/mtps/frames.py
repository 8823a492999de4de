"""Stores tables as files of typed columns, which the program reads as it reads Parquet.

mtps_infer converts the columns, as it does for scoring, so both see the same features."""

from __future__ import annotations

import hashlib
import io
import os
import tempfile
from collections.abc import Iterator
from typing import Any, Optional

from mtps import tables
from mtps_infer import _batches, _columns

SUFFIX = ".frame"
_MAGIC = b"\x89mtpsdf1"
_FOLDER = os.path.join(".cache", "mtps", "frames")  # beside prepared data
_ROWS = 16384  # of a batch


def categories(table: Any) -> list[str]:
    """The names of the categorical columns (dictionary columns in pyarrow), which become ids."""
    return [str(name) for name in tables.names_of(table) if _is_categorical(table[name])]


def _is_categorical(column: Any) -> bool:
    if hasattr(column, "to_pylist"):
        return str(column.type).startswith("dictionary")
    return type(column.dtype).__name__ in ("CategoricalDtype", "Categorical", "Enum")


def write(table: Any, left_out: Optional[list[str]] = None, home: str = "") -> str:
    """Writes a pandas, polars or pyarrow table and returns the path, which depends only on the contents.

    left_out: if given, columns that cannot be converted are skipped and the reasons are appended to it.
        Otherwise such a column raises ValueError.
    home: the folder that has the cache; by default the current one"""
    folder = os.path.join(home, _FOLDER)
    try:
        return _write(table, folder)
    except ValueError:
        if left_out is None:
            raise
    return _write(_writable(table, left_out), folder)


def _write(table: Any, folder: str) -> str:
    os.makedirs(folder, exist_ok=True)
    digest = hashlib.blake2b(digest_size=10)
    handle, path = tempfile.mkstemp(dir=folder)
    try:
        with os.fdopen(handle, "wb") as file:
            file.write(_MAGIC)
            for batch in _batches_of(table):
                message = io.BytesIO()
                _batches.send(message, _batches.BATCH, _batches.encode(batch), _batches.FROM_FRAME)
                digest.update(message.getbuffer())
                file.write(message.getbuffer())
            _batches.send(file, _batches.END)
        os.chmod(path, 0o666 & ~_umask())
        final = os.path.join(folder, digest.hexdigest() + SUFFIX)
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
            for _ in _batches_of(table.select([name]) if hasattr(table, "select") else table[[name]]):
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


def _batches_of(table: Any) -> Iterator[_batches.Column]:
    columns = _columns.of_table(table)
    return (_columns.batch(columns, first, _ROWS) for first in range(0, len(table), _ROWS))

"""Hands tables and lists of dicts to the library as record batches. The library matches their names with the inputs."""

from __future__ import annotations

import array
import ctypes
import itertools
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from . import _batches, _columns, _foreign, _names
from ._library import BYTES, DATA, EVENTS, INTEGER, REAL, RECORDS, TEXT, Batch, Error, Input, Scorer, Value, text_of

# Large tables are scored in blocks, which bounds the memory. The first block shows the size of a row.
_FIRST_ROWS, _MOST_ROWS, _BLOCK_BYTES = 1024, 32768, 4 << 20
_FEW_ROWS = 8
_SIMPLE = {str, int, float, bool, type(None)}


class Layout:
    """The names of the values that a row has, in the library's order, and others that it may have."""

    def __init__(self, entries: list[Input], ignored: Iterable[str] = ()) -> None:
        self.names = [text_of(e.name) for e in entries]
        self.numbers = {text_of(e.name) for e in entries if e.is_number}
        self.numbered = _names.numbered_inputs(self.names)
        objects = {name[:i] for name in self.names for i, c in enumerate(name) if c == "."}  # "a" of "a.b"
        self.columns = {*self.names, *objects}
        self.known = {*self.columns, *self.numbered}
        self.ignored = set(ignored) - self.known
        self.no_counts = array.array("Q", bytes(16 * len(self.names) + 8))


class Rows:
    """The columns of a table, or dicts.

    Once they are read, `given` counts the rows that name each input, and then those with a rounded float for it."""

    def __init__(self, layout: Layout, rows: Any, noun: str = "row", flags: int = 0) -> None:
        """rows: a list of dicts, or a dict of columns as _columns.batch() takes them"""
        self._noun, self._flags, self.given = noun, flags, layout.no_counts[:]
        self._names, self._table = layout.names, rows if isinstance(rows, dict) else None
        if isinstance(rows, dict):
            self.n = len(next(iter(rows.values()), ()))
            self._rows: Any = (self.n <= _FEW_ROWS and _records_of(rows)) or _decoded(rows)
        else:
            self.n, self._rows = len(rows), rows
        if layout.numbered or layout.ignored:
            is_table = isinstance(self._rows, dict)
            self._rows = _renamed(self._rows, layout) if is_table else [_renamed(row, layout) for row in self._rows]

    def lacks(self, place: int) -> bool:
        """Whether an input that not all rows have named is absent. In a table, a null struct is no sign of that."""
        if self._table is None:
            return True
        if self.given[place]:
            return False
        outer = (column for name, column in self._table.items() if self._names[place].startswith(f"{name}."))
        return not any(all(map(_is_null, column)) for column in outer)

    def blocks(self) -> Iterator[Batch]:
        first, n = 0, _FIRST_ROWS
        while first < self.n:
            yield (batch := self._batch(Batch, first, n, self._flags))
            first, n = first + n, min(max(_BLOCK_BYTES * n // batch.n_bytes, _batches.MANY), _MOST_ROWS)

    def read(self, scorer: Scorer, flags: int = 0) -> Batch:
        """All rows as values."""
        batch = self._batch(_ReadBatch, 0, self.n, self._flags | flags)
        batch.free = scorer.lib.mtps_free_batch
        scorer.call(scorer.lib.mtps_read_batch, batch)
        return batch

    def _batch(self, kind: type[Batch], first: int, n: int, flags: int) -> Batch:
        try:
            if isinstance(self._rows, dict):
                data = b"".join(_batches.encode(_columns.batch(self._rows, first, n)))
            elif self.n == 1:
                data = _columns.one_row(self._rows[0])
            else:
                data = b"".join(_batches.encode(_columns.records(self._rows[first : first + n], first)))
                flags |= RECORDS
        except _columns.CellError as why:
            place = f"{self._noun} {why.row}: " if self._noun else ""
            raise Error(DATA, place + why.fault, row=why.row) from None
        return kind(data, len(data), flags, self._noun.encode(), first, self.given.buffer_info()[0])


def _is_null(cell: Any) -> bool:
    return not cell.is_valid if hasattr(cell, "is_valid") else _foreign._is_missing(cell)


def _decoded(columns: dict[str, Any]) -> dict[str, Any]:
    """The columns without the categories that would be exported whole with each block.

    A dictionary column of pyarrow stays, because _columns.batch() decodes it block by block."""
    return {
        name: column if hasattr(getattr(column, "type", None), "index_type") else _columns.without_categories(column)
        for name, column in columns.items()
    }


def _records_of(columns: dict[str, Any]) -> list[dict[str, Any]]:
    """The rows of a short table, whose columns cost more than its cells. There are none, unless all are texts and numbers."""
    try:
        cells = [column if type(column) is list else _foreign._column_values(column) for column in columns.values()]
    except ValueError:
        return []
    if not _SIMPLE.issuperset(map(type, itertools.chain.from_iterable(cells))):
        return []
    return [dict(zip(columns, row)) for row in zip(*cells)]  # noqa: B905 (Python 3.9 lacks strict)


class _ReadBatch(Batch):
    def __del__(self) -> None:
        self.free(self)


def _renamed(row: dict[Any, Any], layout: Layout) -> dict[Any, Any]:
    return {layout.numbered.get(name, name): value for name, value in row.items() if name not in layout.ignored}


def of(layout: Layout, rows: Any, noun: str = "row", flags: int = 0) -> Rows:
    """rows: a table, or an iterable of mappings"""
    if type(rows) is not list and _foreign._is_table(rows := _foreign._collected(rows)):
        names = [name for name in _foreign._names_of(rows) if name not in layout.ignored]
        for name in () if flags & EVENTS else (name for name in names if name not in layout.known):
            # A table of pyarrow takes no list of names in brackets.
            choice = "table.select(model.inputs)" if type(rows).__module__.startswith("pyarrow") else "table[model.inputs]"
            raise Error(DATA, f"{name}: the model has no such input", f"pass only the input columns: {choice}")
        return Rows(layout, _columns.of_table(rows, names) if names else [{}] * len(rows), noun, flags)
    listed = list(rows)
    for r, row in enumerate(listed):
        if type(row) is not dict:
            if not hasattr(row, "items"):  # a Series of pandas has them, too
                raise TypeError(f"{noun} {r}: a mapping from inputs to values is expected, not {type(row).__name__}")
            listed[r] = dict(row.items())
    return Rows(layout, listed, noun, flags)


def of_columns(layout: Layout, columns: Mapping[Any, Any]) -> Rows:
    """The candidates in a mapping from inputs to columns."""
    typed = {}
    for name, column in columns.items():
        if isinstance(column, (Mapping, str, bytes)) or not isinstance(column, Iterable):
            raise TypeError(f"candidates: {name}: a column of values is expected, not {type(column).__name__}")
        typed[str(name)] = sliceable(column)
    if len(set(map(len, typed.values()))) > 1:
        lengths = ", ".join(f"{name} has {len(values)}" for name, values in typed.items())
        raise Error(DATA, f"candidates: the columns differ in length: {lengths}")
    return Rows(layout, typed)


def sliceable(values: Any) -> Any:
    """Any iterable as a column."""
    return _columns.unwrapped(values) if hasattr(values, "dtype") or hasattr(values, "to_pylist") else list(values)


def scalar(value: Any) -> Value:
    """One id outside of a row. ValueError says what is wrong with it."""
    value, to = value if type(value) in (str, float) else _foreign._plain(value), Value()
    if isinstance(value, (str, bytes)):
        text = _columns.encoded([value])[0] if isinstance(value, str) else value
        to.kind, to.n, to.u.text = TEXT if isinstance(value, str) else BYTES, len(text), text
    elif isinstance(value, int):
        to.kind, to.u.integer = INTEGER, value
    elif isinstance(value, float):
        to.kind, to.u.real = REAL, value
    elif value is not None:
        raise ValueError(f"a single value is expected, not a {type(value).__name__}")
    return to


def scalars(ids: Any) -> ctypes.Array[Value]:
    """The ids to exclude."""
    if isinstance(ids, (str, bytes)) or not isinstance(ids, (Iterable, type(None))):
        raise TypeError(f"exclude: a list of ids is expected, not {type(ids).__name__}")
    values = []
    for i, one in enumerate(() if ids is None else _foreign._python(ids)):
        try:
            values.append(scalar(one))
        except ValueError as why:
            raise Error(DATA, f"exclude: id {i}: {why}") from None
    return (Value * len(values))(*values)

"""Brings rows in any accepted form into one: a table whose columns keep their types."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from mtps.program import import_pandas
from mtps_infer import _foreign


class Table:
    """Columns of pandas, polars and pyarrow side by side, so that adding one converts and copies no other."""

    def __init__(self, columns: Mapping[str, Any]) -> None:
        self._columns = columns
        self.columns = list(columns)

    def __getitem__(self, name: str) -> Any:
        return self._columns[name]

    def __len__(self) -> int:
        return len(next(iter(self._columns.values()), ()))

    def select(self, names: Iterable[str]) -> Table:
        return Table({name: self[name] for name in names})

    def slice(self, first: int, n: int) -> Table:
        return Table({name: rows_of(column, first, n) for name, column in self._columns.items()})

    def with_columns(self, columns: Mapping[str, Any]) -> Table:
        return Table({**self._columns, **columns})


def rows_of(values: Any, first: int, n: int) -> Any:
    """A part of a table or a column."""
    return values.iloc[first : first + n] if hasattr(values, "iloc") else values.slice(first, n)


def is_table(data: object) -> bool:
    return hasattr(data, "columns") and hasattr(data, "__getitem__")


def names_of(table: Any) -> list[Any]:
    return list(table.column_names if hasattr(table, "column_names") else table.columns)


class _Unread(Mapping[str, Any]):
    """The columns of a table by the texts of their names. pandas takes 20 microseconds to hand out each."""

    def __init__(self, table: Any, names: Iterable[Any]) -> None:
        self._table, self._names = table, {str(name): name for name in names}

    def __getitem__(self, name: str) -> Any:
        return self._table[self._names[name]]

    def __iter__(self) -> Iterator[str]:
        return iter(self._names)

    def __len__(self) -> int:
        return len(self._names)


def columns_of(table: Any) -> Table:
    return Table(_Unread(table, _foreign._names_of(table) if len(table.columns) else ()))


def is_row(data: Any) -> bool:
    """A dict, or a row of pandas. Any other Series is a list, such as one of paths."""
    if type(data).__name__ == "Series" and hasattr(data, "iloc"):
        return len(data) > 0 and all(isinstance(name, str) for name in data.index)
    return isinstance(data, Mapping) and not hasattr(data, "toarray")  # one of scipy's sparse matrices is a dict


def are_rows(data: Any) -> bool:
    return is_row(data) or (isinstance(data, (list, tuple)) and len(data) > 0 and all(map(is_row, data)))


def as_table(data: Any) -> Any:
    """A lazy frame, one row or a list of rows as a table. Anything else stays as it is."""
    if not are_rows(data):
        return _foreign._collected(data)
    if isinstance(data, Mapping) and data and all(map(_is_column, data.values())):
        raise TypeError("a dict is one row, but this one has only lists: pass pandas.DataFrame(columns), or [row]")
    rows = [dict(row.items()) for row in ([data] if is_row(data) else data)]
    names = dict.fromkeys(name for row in rows for name in row)
    # As objects, since pandas would turn whole numbers beside a gap into floats, which lose digits of an id.
    series = import_pandas().Series
    return Table({str(name): series([row.get(name) for row in rows], dtype=object) for name in names})


def _is_column(value: Any) -> bool:
    return isinstance(value, Iterable) and not isinstance(value, (str, bytes, bytearray, Mapping))

"""Rows of the Parquet file that is standard input, as JSON Lines.

Whole numbers and decimals keep all digits, times are in UTC, and floats are the shortest text
of their 64-bit value, so that pyarrow and duckdb write the same. Exit codes: 3 when neither is
there, 4 when the file cannot be read.
"""

from __future__ import annotations

import json
import sys
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

FILE = "/dev/stdin"
ROWS = 16384
QUERY = f"SELECT to_json(t) FROM read_parquet('{FILE}', binary_as_string = true) t"
NO_MODULE = 3
NOT_READ = 4


def text(value: str) -> str:
    return json.dumps(value, ensure_ascii=False)


def number(value: float) -> str:
    return repr(value).replace("e+", "e").replace("nan", "NaN").replace("inf", "Infinity")


def moment(value: str) -> str:
    """A time without zeros at the end of its fraction."""
    return text(value.rstrip("0").rstrip(".") if "." in value else value)


def binary(value: bytes) -> str:
    """Texts are often stored as bytes; others look as duckdb prints them."""
    try:
        return text(value.decode())
    except UnicodeDecodeError:
        return text("".join(chr(b) if 32 <= b < 127 and b != 92 else f"\\x{b:02X}" for b in value))


def each(column: Any, write: Callable[[Any], str]) -> list[str]:
    return ["null" if v is None else write(v) for v in column.to_pylist()]


def lists(column: Any, items: list[str]) -> list[str]:
    """The items of all rows, cut at the lengths of the rows."""
    out, at = [], 0
    for n in column.value_lengths().to_pylist():
        out.append("null" if n is None else "[" + ",".join(items[at : at + n]) + "]")
        at += n or 0
    return out


def objects(keys: Iterable[str], columns: list[list[str]], there: list[bool]) -> list[str]:
    names = [text(k) + ":" for k in keys]
    rows = zip(*columns, strict=True) if columns else ([] for _ in there)
    return [
        "{" + ",".join(map(str.__add__, names, row)) + "}" if known else "null"
        for row, known in zip(rows, there, strict=True)
    ]


def texts(column: Any) -> list[str]:
    """The JSON text of every value of a column."""
    import pyarrow as pa
    import pyarrow.types as is_

    kind = column.type
    if isinstance(kind, pa.ExtensionType):
        return texts(column.storage)
    if is_.is_dictionary(kind):
        return texts(column.dictionary_decode())
    if is_.is_boolean(kind):
        return each(column, lambda v: "true" if v else "false")
    if is_.is_integer(kind):
        return each(column, str)
    if is_.is_floating(kind):
        return each(column, number)
    if is_.is_decimal(kind):
        return each(column, lambda v: format(v, "f"))
    if is_.is_timestamp(kind):
        zone = "+00" if kind.tz else ""
        plain = column.cast(pa.int64()).cast(pa.timestamp(kind.unit)).cast(pa.string())
        return each(plain, lambda v: moment(v)[:-1] + zone + '"')
    if is_.is_date(kind) or is_.is_time(kind):
        return each(column.cast(pa.string()), moment)
    if is_.is_binary(kind) or is_.is_large_binary(kind) or is_.is_fixed_size_binary(kind):
        return each(column, binary)
    if is_.is_struct(kind):
        fields = [texts(c) for c in column.flatten()]
        return objects([f.name for f in kind], fields, column.is_valid().to_pylist())
    if is_.is_map(kind):
        return each(column, lambda v: json.dumps(
                dict(v), ensure_ascii=False, default=str, separators=(",", ":")
            ))
    if is_.is_list(kind) or is_.is_large_list(kind) or is_.is_fixed_size_list(kind):
        return lists(column, texts(column.flatten()))
    return each(column, lambda v: text(str(v)))


def by_pyarrow(write: Callable[[str], object]) -> None:
    import pyarrow.parquet as pq

    with open(FILE, "rb") as f:
        for batch in pq.ParquetFile(f).iter_batches(ROWS):
            columns = [texts(c) for c in batch.columns]
            for row in objects(batch.schema.names, columns, [True] * batch.num_rows):
                write(row + "\n")


def by_duckdb(write: Callable[[str], object]) -> None:
    import duckdb

    duckdb.execute("SET TimeZone = 'UTC'")
    rows = duckdb.execute(QUERY)
    while some := rows.fetchmany(ROWS):
        for (row,) in some:
            write(row + "\n")


def main() -> int:
    sys.path[:] = [p for p in sys.path if p]  # the current folder holds data, not modules
    out = open(1, "w", encoding="utf-8", newline="\n", buffering=1 << 20)
    for read in (by_pyarrow, by_duckdb):
        try:
            read(out.write)
        except ModuleNotFoundError:
            continue
        except Exception as why:  # one line for people, whatever it is
            print(str(why).partition("\n")[0], file=sys.stderr)
            return NOT_READ
        out.close()
        return 0
    return NO_MODULE


if __name__ == "__main__":
    sys.exit(main())

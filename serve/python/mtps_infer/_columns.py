"""Converts the columns of pandas, polars, pyarrow and numpy, and lists of Python objects, into record batches.

Training and scoring both read tables through this module. It keeps the type of each value, and leaves its meaning to
the C code. The bytes of a batch name its stored table, so a run resumes only while they stay the same."""

from __future__ import annotations

import array
import collections
import contextlib
import functools
import itertools
import operator
import struct
import sys
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Optional

from . import _batches, _foreign
from ._batches import HEAD, MANY, Column

_DEPTH = 16  # of lists and dicts
_NUMBERS = dict(i1="c", i2="s", i4="i", i8="l", u1="C", u2="S", u4="I", u8="L", f2="e", f4="f", f8="g")  # Arrow's formats
_PLAIN = {str, bytes, int, float, list, dict, type(None)}
_ONLY = [bytes(code == k for code in range(256)) for k in range(20)]  # for bytes.translate(); there are 17 kinds of values
_REAL, _WHOLE, _ENDS = (struct.Struct(code).pack for code in ("=cd", "=cq", "=c2q"))  # a format and its values
_IS_VALID, _CHILD = b"0" + b"1" * 255, bytes([0, *range(255)])


class CellError(ValueError):
    """A value that cannot be converted."""

    def __init__(self, row: int, name: str, why: object) -> None:
        super().__init__(row, name, str(why))
        self.row, self.fault = row, f"{name}: {why}"

    def __str__(self) -> str:
        return f"row {self.row}: {self.fault}"


def of_table(table: Any, names: Optional[Iterable[Any]] = None) -> dict[str, Any]:
    """Some or all columns of a table, in the form that batch() takes."""
    return {str(name): unwrapped(table[name]) for name in (_foreign._names_of(table) if names is None else names)}


def batch(columns: Mapping[str, Any], first: int, n: int) -> Column:
    """At most n rows from the first one on. A column may also be a list or an array."""
    children = []
    for name, whole in columns.items():
        values = whole if n >= len(whole) and not first else whole[first : first + n]
        try:
            children.append(_of_any(values))
        except ValueError:
            cells = values if isinstance(values, list) else _foreign._column_values(values)
            _find_fault(((row, name, value) for row, value in enumerate(cells, first)))
            raise
        children[-1].name = name
    return Column("+s", children[0].length if children else 0, children=children)


def records(rows: Sequence[Any], first: int) -> Column:
    """Mappings as a batch with one column of maps. Messages count them from `first`."""
    try:
        return Column("+s", len(rows), children=[_of_dicts(rows, 0)])
    except ValueError:
        _find_fault((r, name, value) for r, row in enumerate(rows, first) for name, value in row.items())
        raise


def one_row(row: dict[Any, Any]) -> bytes:
    """An encoded batch of one row. A request often has no more, and its single values need no Column."""
    parts = [HEAD(1, 0, len(row), 0, 2, 0, 0, 0), b"+s"]
    for name, value in row.items():
        kind, own = type(value), str(name).encode("utf-8", "surrogateescape")
        if kind is float or (kind is int and -(2**63) <= value < 2**63):
            parts += HEAD(1, 0, 0, len(own), 1, 0, 8, 0), own, _REAL(b"g", value) if kind is float else _WHOLE(b"l", value)
        elif kind is str and value.isascii():
            parts += HEAD(1, 0, 0, len(own), 1, 0, 16, len(value)), own, _ENDS(b"U", 0, len(value)), value.encode()
        else:
            parts += _batches.encode(batch({str(name): [value]}, 0, 1).children[0])
    return b"".join(parts)


def _find_fault(cells: Iterable[tuple[int, str, Any]]) -> None:
    for row, name, value in cells:
        try:
            _of_objects([value])
        except ValueError as why:
            raise CellError(row, name, why) from None


# ---- typed columns ----


def unwrapped(column: Any) -> Any:
    """The array behind a Series or an Index of pandas, which is far quicker to slice."""
    if not hasattr(column, "array") or not hasattr(column, "dtype"):
        return column
    values = column.values if type(column.dtype).__module__.startswith("numpy") else column.array
    return values.__arrow_array__() if "Arrow" in type(values).__name__ else values


def _of_any(values: Any) -> Column:
    if isinstance(values, list):
        return _of_objects(values)
    storage = type(values).__name__
    column = None
    if storage == "ndarray":
        column = _of_numpy(values)
    elif storage == "Categorical":
        column = _of_categories(values)
    elif storage in ("IntegerArray", "FloatingArray", "BooleanArray") and hasattr(values, "isna"):
        if column := _of_numpy(values.to_numpy(values.dtype.numpy_dtype, na_value=0)):
            column.valid = _bits(~values.isna())
    elif storage in ("PeriodArray", "IntervalArray"):
        codes, distinct = values.factorize()
        column = _of_objects(list(map([*map(_foreign._plain, distinct), None].__getitem__, codes.tolist())))
    else:
        column = _of_arrow(values)
    return column or _of_objects(_cells(values))


def _bits(flags: Any) -> bytes:
    return bytes(sys.modules["numpy"].packbits(flags, bitorder="little").data)


def _of_numpy(values: Any) -> Optional[Column]:
    """None if Arrow has no such type."""
    kind = values.dtype.str[1:]
    if values.ndim != 1 or not values.dtype.isnative:
        return None
    if kind in _NUMBERS:
        return Column(_NUMBERS[kind], len(values), values=values.tobytes())
    if kind == "b1":
        return Column("b", len(values), values=_bits(values))
    if kind[0] in "Mm" and kind[2:] in ("[s]", "[ms]", "[us]", "[ns]"):
        arrow = f"ts{kind[3]}:" if kind[0] == "M" else f"tD{kind[3]}"
        return Column(arrow, len(values), _bits(values.view("i8") != -(2**63)), values.tobytes())  # NaT
    return None


def _of_categories(values: Any) -> Column:
    """A Categorical of pandas, with only the categories that occur."""
    import numpy as np

    codes, n = values.codes, len(values.categories)
    is_valid = codes >= 0
    present = codes[is_valid]
    used = np.flatnonzero(np.bincount(present)) if n < 8 * len(codes) + 1024 else np.unique(present)
    places = np.empty(n + 1, np.int32)
    places[used], places[-1] = np.arange(len(used)), -1
    entries = unwrapped(values.categories).take(used)
    if _foreign._has_widened_categories(values.dtype):
        entries = entries.astype("float32")
    return Column("i", len(codes), _bits(is_valid), places.take(codes).tobytes(), children=[_of_any(entries)])


def _of_arrow(values: Any) -> Optional[Column]:
    """A column of pyarrow or polars. None for any other, and for types that only Python can convert."""
    if hasattr(values, "to_pylist") and "extension<" not in str(values.type):
        whole = _in_one_chunk(values)
        large = len(getattr(whole, "dictionary", ())) > len(whole)
        slices = _batches.of_pyarrow(_looked_up(whole) if large else whole, sys.maxsize)
    elif hasattr(values, "rechunk") and hasattr(values, "__arrow_c_stream__") and str(values.dtype) != "Object":
        slices = _batches.of_stream(values.rechunk(), sys.maxsize)
    else:
        return None
    for column in slices:
        for c in column.walk():
            if c.format.startswith("?") or (c.format.startswith("ts") and c.format[4:]):  # see _zoned_texts()
                return None
            c.valid, c.values, c.data = bytes(c.valid), bytes(c.values), bytes(c.data)
        return column
    return None


def _in_one_chunk(values: Any) -> Any:
    """A column of pyarrow as an array. Dictionaries cannot be merged if they have nulls, or outgrow their index type."""
    try:
        return values.combine_chunks() if hasattr(values, "combine_chunks") else values
    except (ValueError, NotImplementedError):
        return without_categories(values).combine_chunks()


def _looked_up(column: Any) -> Any:
    """A dictionary array of pyarrow as an array of its values."""
    return column.dictionary.cast(_without_views(column.type.value_type)).take(column.indices)


def _without_views(kind: Any) -> Any:
    """A type of pyarrow for the same values. Unlike views of strings, they can be taken by their indices."""
    pa = sys.modules["pyarrow"]
    return {"string_view": pa.large_string(), "binary_view": pa.large_binary()}.get(str(kind), kind)


def without_categories(column: Any) -> Any:
    """A column of pyarrow or polars with values in place of codes, also in lists and structs. Others stay as they are."""
    if hasattr(column, "to_pylist"):
        if "dictionary<" not in str(column.type):
            return column
        if "_view" in str(column.type):
            column = column.cast(_arrow_decoded(column.type, keeps_codes=True))
        return column.cast(_arrow_decoded(column.type))
    if hasattr(column, "rechunk") and (kind := _polars_decoded(column.dtype)) != column.dtype:
        return column.cast(kind)
    return column


def _arrow_decoded(kind: Any, keeps_codes: bool = False) -> Any:
    pa = sys.modules["pyarrow"]
    if pa.types.is_dictionary(kind):
        values = _without_views(kind.value_type)
        return pa.dictionary(kind.index_type, values) if keeps_codes else values
    if pa.types.is_struct(kind):
        return pa.struct([(member.name, _arrow_decoded(member.type, keeps_codes)) for member in kind])
    if pa.types.is_list(kind) or pa.types.is_large_list(kind) or pa.types.is_fixed_size_list(kind):
        return pa.large_list(_arrow_decoded(kind.value_type, keeps_codes))
    return kind


def _polars_decoded(kind: Any) -> Any:
    pl, name = sys.modules["polars"], type(kind).__name__
    if name == "Struct":
        return pl.Struct({member.name: _polars_decoded(member.dtype) for member in kind.fields})
    if name in ("List", "Array"):
        inner = _polars_decoded(kind.inner)
        return pl.List(inner) if name == "List" else pl.Array(inner, kind.size)
    return pl.String if name in ("Enum", "Categorical") else kind


def _cells(values: Any) -> list[Any]:
    """A column as Python objects. Times with a zone are printed in bulk, also in the lists and structs of Arrow."""
    if len(values) < MANY:
        return _foreign._column_values(values)
    if texts := _zoned_texts(values):
        return texts
    if hasattr(values, "to_pylist") and "tz=" in (kind := str(values.type)):
        values = _in_one_chunk(values)
        is_null = values.is_null().to_pylist()
        if kind.startswith("struct<"):
            return _as_dicts([member.name for member in values.type], values.flatten(), is_null)
        if kind.startswith(("list<", "large_list<", "fixed_size_list<")):
            return _as_lists(values.flatten(), values.value_lengths().to_pylist())
    elif hasattr(values, "rechunk") and "time_zone='" in (kind := str(values.dtype)):
        if kind.startswith("Struct"):
            return _as_dicts(values.struct.fields, values.struct.unnest().get_columns(), values.is_null().to_list())
        if kind.startswith("List"):
            lengths = values.list.len()
            return _as_lists(values.filter(lengths > 0).explode(), lengths.to_list())
    return _foreign._column_values(values)


def _as_dicts(names: list[str], members: list[Any], is_null: list[bool]) -> list[Any]:
    rows = zip(*map(_cells, members))  # noqa: B905 (Python 3.9 lacks strict)
    return [None if gap else dict(zip(names, row)) for gap, row in zip(is_null, rows)]  # noqa: B905


def _as_lists(items: Any, lengths: list[Optional[int]]) -> list[Any]:
    rest = iter(_cells(items))
    return [None if n is None else [*itertools.islice(rest, n)] for n in lengths]


def _local_and_utc(values: Any) -> Any:
    """The times of a column with a zone as two arrays of numpy, or None for any other column."""
    if getattr(getattr(values, "dtype", None), "time_zone", None):
        return values.dt.replace_time_zone(None).to_numpy(), values.to_numpy()
    if getattr(values, "tz", None):
        return values.tz_localize(None).to_numpy(), values.tz_convert(None).to_numpy()
    if getattr(getattr(values, "type", None), "tz", None):
        from pyarrow import compute

        return compute.local_timestamp(values).to_numpy(False), values.to_numpy(False)
    return None


def _zoned_texts(values: Any) -> Optional[list[Optional[str]]]:
    """A time with a zone keeps the text that Python prints, since substr() reads its local digits.

    None if the column has no such times, or if they must be printed one by one."""
    try:
        import numpy as np

        times = _local_and_utc(values)
    except (ImportError, AttributeError, ValueError):  # an old pyarrow, or a zone that it does not know
        return None
    if not times:
        return None
    is_missing, local = np.isnat(times[1]), times[0].astype("M8[ns]")
    minutes, seconds = np.divmod(np.where(is_missing, 0, (times[0] - times[1]).astype("m8[s]").view("i8")), 60)
    if seconds.any() or not ((local.astype(times[0].dtype) == times[0]) | is_missing).all():
        return None
    zones, zone_of = np.unique(minutes, return_inverse=True)
    endings = np.array([b"%c%02d:%02d\n" % (b"+-"[int(m < 0)], *divmod(abs(m), 60)) for m in zones.tolist()])[zone_of]
    letters = np.hstack([part.view(np.uint8).reshape(len(local), -1) for part in (local.astype("S29"), endings)])
    nanoseconds = local.view("i8") % 10**9
    letters[:, 10], letters[nanoseconds == 0, 19:26], letters[nanoseconds % 1000 == 0, 26:29] = ord(" "), 0, 0
    texts: list[Optional[str]] = [*letters.tobytes().replace(b"\0", b"").decode().splitlines()]
    for row in np.flatnonzero(is_missing).tolist():
        texts[row] = None
    return texts


# ---- Python objects ----


def _of_objects(values: list[Any], depth: int = 0) -> Column:
    """Values of several types become a union, with a child for each type."""
    if depth > _DEPTH:
        raise ValueError(f"a list in a list, or a dict in a dict, goes more than {_DEPTH} levels deep")
    if values and type(values[0]) in (str, int) and type(values[-1]) is type(values[0]):
        try:
            return _of_type(type(values[0]), values, depth)
        except (TypeError, struct.error):  # the types are mixed
            pass
    kinds, codes = _kinds(map(type, values))
    if not _PLAIN.issuperset(kinds):
        values = _foreign._plain_values(values, {kind for kind in kinds if kind not in _PLAIN})
        kinds, codes = _kinds([getattr(value, "dtype", type(value)) for value in values])
    try:
        return _union(values, kinds, codes, depth)
    except struct.error:  # an integer needs more than 64 bits
        return _of_objects(_foreign._plain_values(values, {int}), depth)


def _kinds(of_values: Iterable[Any]) -> tuple[list[Any], bytes]:
    """The distinct types in their order, and each value's number among them from 1, or 0 for None."""
    numbers = collections.defaultdict(itertools.count(1).__next__, {type(None): 0})
    try:
        codes = bytes(map(numbers.__getitem__, of_values))
    except ValueError:
        raise ValueError("the values have more than 255 types") from None
    return [*numbers][1:], codes


def _union(values: list[Any], kinds: list[Any], codes: bytes, depth: int) -> Column:
    n = len(values)
    if not kinds:
        return _batches.nulls(n)
    if len(kinds) == 1 and 0 not in codes:
        return _of_type(kinds[0], values, depth)
    masks = [codes.translate(_ONLY[k + 1]) for k in range(len(kinds))]
    children = [_of_type(kinds[k], list(itertools.compress(values, mask)), depth) for k, mask in enumerate(masks)]
    if n >= MANY and (np := sys.modules.get("numpy")):
        flags = (np.frombuffer(mask, np.uint8) for mask in masks)
        positions = sum((own.cumsum(dtype=np.int32) - 1) * own for own in flags).tobytes()
    else:
        counters = [itertools.repeat(0), *(itertools.count() for _ in kinds)]
        positions = struct.pack(f"={n}i", *[next(counters[code]) for code in codes])
    valid = int(codes.translate(_IS_VALID)[::-1], 2).to_bytes(-(-n // 8), "little")
    return Column("+ud", n, valid, codes.translate(_CHILD), positions, children)


def _of_type(kind: Any, values: list[Any], depth: int) -> Column:
    """kind: a plain type, or the dtype of numpy vectors"""
    if kind is str:
        return _of_texts(values)
    if kind is int or kind is float:
        code = "q" if kind is int else "d"
        return Column("l" if kind is int else "g", len(values), b"", struct.Struct(f"={len(values)}{code}").pack(*values))
    if kind is bytes:
        return _batches.strings("Z", values)
    if kind is dict:
        return _of_dicts(values, depth)
    if kind is list:
        items = _of_objects(functools.reduce(operator.iadd, values, []), depth + 1)
    else:
        numbers = b"".join(map(type(values[0]).tobytes, values))
        items = Column(_NUMBERS[kind.str[1:]], len(numbers) // kind.itemsize, values=numbers)
    return Column("+L", len(values), values=_batches.offsets(map(len, values)), children=[items])


def _of_texts(values: list[str]) -> Column:
    n = len(values)
    if n >= MANY and (np := sys.modules.get("numpy")):
        with contextlib.suppress(UnicodeEncodeError):
            joined = "\0".join(values).encode()
            gaps = np.flatnonzero(np.frombuffer(joined, np.uint8) == 0)
            if len(gaps) == n - 1:  # no text has this byte itself
                ends = np.concatenate([[0], gaps - np.arange(n - 1), [len(joined) - len(gaps)]])
                return Column("U", n, values=ends.tobytes(), data=joined.translate(None, b"\0"))
    return _batches.strings("U", encoded(values))


def encoded(texts: list[str]) -> list[bytes]:
    try:
        return list(map(str.encode, texts))
    except UnicodeEncodeError as why:
        letter = f"character {why.start} (U+{ord(why.object[why.start]):04X})"
        raise ValueError(f"{letter} cannot be encoded as UTF-8: pass bytes instead") from None


def _of_dicts(values: Sequence[Any], depth: int) -> Column:
    keys: list[Any] = []
    items: list[Any] = []
    ends = array.array("i", [0])
    for value in values:
        keys += value
        items += value.values()
        ends.append(len(keys))
    try:
        names = _of_texts(keys) if keys else _batches.nulls(0)
    except TypeError:
        names = _of_objects([str(key) if type(key) is int else key for key in keys], depth + 1)
    entries = Column("+s", len(keys), children=[names, _of_objects(items, depth + 1)])
    return Column("+m", len(values), values=ends.tobytes(), children=[entries])

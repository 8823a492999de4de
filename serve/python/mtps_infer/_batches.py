"""Record batches in the form in which the mtps program and the scoring library read typed columns.

A batch is the buffers of the Arrow C data interface, written one after another;
data/raw/parquet/arrow_batch.h describes the layout. This module needs no other one, because
the program also embeds it for its Parquet decoder."""

from __future__ import annotations

import array
import contextlib
import ctypes
import itertools
import struct
from dataclasses import dataclass, field
from typing import IO, TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

BATCH, END, ERROR, GROUPS, NO_LIBRARY = range(1, 6)  # kinds of messages
FROM_FRAME = 1  # a flag of batches

# Bytes of a value, by the start of its format.
_WIDTHS = {
    "c": 1, "C": 1, "s": 2, "S": 2, "e": 2, "i": 4, "I": 4, "f": 4, "l": 8, "L": 8, "g": 8,
    "tdD": 4, "tdm": 8, "tts": 4, "ttm": 4, "ttu": 8, "ttn": 8, "tin": 16,
    **{kind + unit: 8 for kind in ("ts", "tD") for unit in "smun"},
}  # fmt: skip
_OFFSETS = {"u": 4, "z": 4, "U": 8, "Z": 8, "+l": 4, "+L": 8, "+m": 4}
HEAD = struct.Struct("=8Q").pack
MANY = 128  # values from which numpy is faster than a loop


@dataclass
class Column:
    """An array, or a whole batch as a struct. Its buffers hold only its own values."""

    format: str  # as in the C data interface; "?" and the format if it is not supported
    length: int
    valid: Any = b""  # a bitmap; empty if there are no nulls
    values: Any = b""  # or offsets, which need not start at 0
    data: Any = b""
    children: list[Column] = field(default_factory=list)  # or the dictionary
    first_bit: int = 0  # of the bitmaps
    name: str = ""

    def walk(self) -> Iterator[Column]:
        yield self
        for child in self.children:
            yield from child.walk()


def nulls(length: int, kind: str = "n") -> Column:
    return Column(kind, length, bytes(-(-length // 8)))


def offsets(lengths: Iterable[int]) -> bytes:
    return array.array("q", itertools.accumulate(lengths, initial=0)).tobytes()


def strings(kind: str, values: list[bytes]) -> Column:
    """kind: "U" for text, "Z" for bytes"""
    return Column(kind, len(values), values=offsets(map(len, values)), data=b"".join(values))


# ---- writing ----


def send(out: IO[bytes], kind: int, parts: Iterable[Any] = (), flags: int = 0) -> None:
    parts = list(parts)
    out.write(struct.pack("=IIQ", kind, flags, sum(map(len, parts))))
    out.writelines(parts)


def encode(batch: Column) -> list[Any]:
    """The parts of a BATCH message."""
    parts: list[Any] = []
    rest = [batch]
    while rest:
        c = rest.pop()
        name, kind = c.name.encode("utf-8", "surrogateescape"), c.format.encode()
        head = HEAD(c.length, c.first_bit, len(c.children), len(name), len(kind), len(c.valid), len(c.values), len(c.data))
        parts += head + name + kind, c.valid, c.values, c.data
        rest += c.children[::-1]
    return parts


# ---- the C data interface ----

_POINTER, _INT = ctypes.c_void_p, ctypes.c_int64
_RELEASE = ctypes.CFUNCTYPE(None, _POINTER)
_GET = ctypes.CFUNCTYPE(ctypes.c_int, _POINTER, _POINTER)


class _Schema(ctypes.Structure):
    pass


class _Array(ctypes.Structure):
    pass


_Schema._fields_ = [
    ("format", ctypes.c_char_p),
    ("name", ctypes.c_char_p),
    ("metadata", _POINTER),
    ("flags", _INT),
    ("n_children", _INT),
    ("children", ctypes.POINTER(ctypes.POINTER(_Schema))),
    ("dictionary", ctypes.POINTER(_Schema)),
    ("release", _RELEASE),
    ("private_data", _POINTER),
]
_Array._fields_ = [
    ("length", _INT),
    ("null_count", _INT),
    ("offset", _INT),
    ("n_buffers", _INT),
    ("n_children", _INT),
    ("buffers", ctypes.POINTER(_POINTER)),
    ("children", ctypes.POINTER(ctypes.POINTER(_Array))),
    ("dictionary", ctypes.POINTER(_Array)),
    ("release", _RELEASE),
    ("private_data", _POINTER),
]


class _Stream(ctypes.Structure):
    _fields_ = (
        ("get_schema", _GET),
        ("get_next", _GET),
        ("get_last_error", ctypes.CFUNCTYPE(ctypes.c_char_p, _POINTER)),
        ("release", _RELEASE),
        ("private_data", _POINTER),
    )


_capsule_pointer = ctypes.PYFUNCTYPE(_POINTER, ctypes.py_object, ctypes.c_char_p)(
    ("PyCapsule_GetPointer", ctypes.pythonapi)
)
_memory_view = ctypes.PYFUNCTYPE(ctypes.py_object, _POINTER, ctypes.c_ssize_t, ctypes.c_int)(
    ("PyMemoryView_FromMemory", ctypes.pythonapi)
)
_READ_ONLY = 0x100


def _bytes(source: _Array, buffer: int, begin: int, end: int) -> Any:
    address = source.buffers[buffer]
    return _memory_view(address + begin, end - begin, _READ_ONLY) if address and end > begin else b""


def _width(kind: str) -> int:
    if kind.startswith("w:"):
        return int(kind[2:])
    if kind.startswith("d:"):
        return int([*kind.split(","), "128"][2]) // 8
    return _WIDTHS.get(kind[:3], 0)


def _gathered_views(source: _Array, first: int, n: int, valid: Any) -> tuple[bytes, bytes]:
    """_views() with numpy, which gathers each byte by its address."""
    import numpy as np

    sizes, _, buffers, places = np.frombuffer(_bytes(source, 1, 16 * first, 16 * (first + n)), np.int32).reshape(n, 4).T
    if valid:
        sizes = sizes * np.unpackbits(np.frombuffer(valid, np.uint8), bitorder="little")[first % 8 :][:n]
    starts, is_long = source.buffers[1] + 16 * np.arange(first, first + n) + 4, sizes > 12
    addresses = np.array([address or 0 for address in source.buffers[2 : source.n_buffers]], np.int64)
    starts[is_long] = addresses[buffers[is_long]] + places[is_long]
    ends, low = np.concatenate([[0], sizes.cumsum(dtype=np.int64)]), int(starts.min())
    memory = np.frombuffer(_memory_view(low, int((starts + sizes).max()) + 1 - low, _READ_ONLY), np.uint8)
    return ends.tobytes(), memory[np.repeat(starts - low - ends[:-1], sizes) + np.arange(ends[-1])].tobytes()


def _views(source: _Array, first: int, n: int, valid: Any) -> tuple[bytes, bytes]:
    """The offsets and the bytes of a string view array. A short value is inside its view."""
    if n >= MANY:
        with contextlib.suppress(ImportError):
            return _gathered_views(source, first, n, valid)
    bits = int.from_bytes(valid, "little") >> first % 8
    there = f"{bits:0{n}b}"[::-1] if valid else "1" * n
    values = []
    for i, (size, inside) in enumerate(struct.iter_unpack("=i12s", _bytes(source, 1, 16 * first, 16 * (first + n)))):
        if there[i] == "0" or size <= 12:
            values.append(inside[:size] if there[i] == "1" else b"")
        else:
            buffer, at = struct.unpack("=4xii", inside)
            values.append(ctypes.string_at(source.buffers[2 + buffer] + at, size))
    return offsets(map(len, values)), b"".join(values)


def _list_view(source: _Array, kind: str, first: int, n: int) -> tuple[int, list[int]] | None:
    """The first item and the lengths of lists whose items are consecutive, as a Parquet reader makes them."""
    code, width = ("i", 4) if kind == "+vl" else ("q", 8)
    starts, sizes = (array.array(code, bytes(_bytes(source, k, width * first, width * (first + n)))) for k in (1, 2))
    shifts = {
        starts[i] - end for i, end in enumerate(itertools.accumulate(sizes[:-1], initial=0)) if i < n and sizes[i]
    }
    return (min(shifts, default=0), list(sizes)) if len(shifts) <= 1 else None


def _fill(c: Column, schema: _Schema, source: _Array, first: int) -> None:
    kind, n = c.format, c.length

    def children(begin: int, end: int) -> list[Column]:
        return [
            _column(schema.children[i][0], source.children[i][0], begin, end - begin) for i in range(schema.n_children)
        ]

    if kind in _OFFSETS:
        width = _OFFSETS[kind]
        c.values = _bytes(source, 1, width * first, width * (first + n + 1)) if n else bytes(width)
        begin, end = (struct.unpack_from("=i" if width == 4 else "=q", c.values, width * i)[0] for i in (0, n))
        if kind.startswith("+"):
            c.children = children(begin, end)
        else:
            c.data = _bytes(source, 2, begin, end)
    elif kind == "+s" or kind.startswith("+w:"):
        size = 1 if kind == "+s" else int(kind[3:])
        c.children = children(size * first, size * (first + n))
    elif kind == "b":
        c.values = _bytes(source, 1, first // 8, -(-(first + n) // 8))
    elif kind in ("vu", "vz"):
        c.format, (c.values, c.data) = kind[1].upper(), _views(source, first, n, c.valid)
    elif kind in ("+vl", "+vL") and (view := _list_view(source, kind, first, n)):
        c.format, c.values, c.children = "+L", offsets(view[1]), children(view[0], view[0] + sum(view[1]))
    elif not _width(kind):
        c.format, c.valid, c.first_bit = "?" + kind, nulls(n).valid, 0
    else:
        c.values = _bytes(source, 1, _width(kind) * first, _width(kind) * (first + n))
    if schema.dictionary:
        c.children = [_column(schema.dictionary[0], source.dictionary[0], 0, source.dictionary[0].length)]


def _column(schema: _Schema, source: _Array, first: int, n: int) -> Column:
    """n values from the first one on. The result points into the array."""
    kind = schema.format.decode()
    first += source.offset
    if kind == "n" or (kind == "+s" and not schema.n_children):
        c = nulls(n)
    elif kind.startswith(("+u", "+r")):  # unions and run-end encoding have no bitmap
        c = nulls(n, "?" + kind)
    else:
        c = Column(kind, n, first_bit=first % 8 if n else 0)
        if source.null_count and n:
            c.valid = _bytes(source, 0, first // 8, -(-(first + n) // 8))
        _fill(c, schema, source, first)
    c.name = (schema.name or b"").decode("utf-8", "surrogateescape")
    return c


def _slices(schema: _Schema, source: _Array, rows: int) -> Iterator[Column]:
    try:
        for first in range(0, source.length or 1, rows):
            yield _column(schema, source, first, min(rows, source.length - first))
    finally:
        source.release(ctypes.byref(source))


def of_pyarrow(values: Any, rows: int) -> Iterator[Column]:
    """A RecordBatch or Array in slices of so many rows. Each is valid until the next one."""
    schema, source = _Schema(), _Array()
    values._export_to_c(ctypes.addressof(source), ctypes.addressof(schema))
    try:
        yield from _slices(schema, source, rows)
    finally:
        schema.release(ctypes.byref(schema))


def of_stream(values: Any, rows: int) -> Iterator[Column]:
    """Slices anything with __arrow_c_stream__, such as a polars series, as of_pyarrow() does."""
    capsule = values.__arrow_c_stream__()  # its destructor releases the stream
    address = _capsule_pointer(capsule, b"arrow_array_stream")
    stream = _Stream.from_address(address)

    def get(function: Any, out: Any) -> Any:
        if function(address, ctypes.byref(out)):
            raise OSError((stream.get_last_error(address) or b"unknown error").decode("utf-8", "replace"))
        return out

    schema = get(stream.get_schema, _Schema())
    try:
        while (source := get(stream.get_next, _Array())).release:
            yield from _slices(schema, source, rows)
    finally:
        schema.release(ctypes.byref(schema))

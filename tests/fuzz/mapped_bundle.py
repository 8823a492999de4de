#!/usr/bin/env python3
"""Writes the seed tests/fuzz/corpus/bundle/mapped from the seed int8.

Its small tables get the sections that an export gives only to large ones: an index, frequent rows
and the checksums of pieces (docs/spec/bundle-format.md).
"""

import ctypes
import hashlib
import json
import struct
from pathlib import Path

CORPUS = Path(__file__).resolve().parent / "corpus/bundle"
ALIGN, PIECE, FREQUENT_ROWS = 64, 4096, 8
XXH3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
XXH3.argtypes, XXH3.restype = [ctypes.c_char_p, ctypes.c_size_t], ctypes.c_uint64
Section = tuple[str, int, int, bytes]  # type, rows, columns, contents


def padded(data: bytes) -> bytes:
    return data + bytes(-len(data) % ALIGN)


def read(file: Path) -> tuple[str, dict[str, Section]]:
    """Returns the header up to its list of sections, and the sections."""
    data = file.read_bytes()
    header = data[ALIGN:][: struct.unpack_from("<Q", data, 16)[0]]
    head, listed = header.decode().split('"sections":')
    at, sections = ALIGN + len(padded(header)), {}
    for name, kind, rows, cols, _ in json.loads(listed.rstrip()[:-1]):
        contents = data[at:][: rows * max(cols, 1) * int(kind[1:]) // 8]
        sections[name] = (kind, rows, cols, contents)
        at += len(padded(contents))
    return head, sections


def add_sections(sections: dict[str, Section], table: str) -> None:
    n = sections[f"table/{table}/keys"][1]
    few = min(n, FREQUENT_ROWS)
    for part in "keys", "rows", "scales":
        kind, _, cols, contents = sections[f"table/{table}/{part}"]
        first_rows = contents[: len(contents) // n * few]
        sections[f"frequent/{table}/{part}"] = (kind, few, cols, first_rows)
    for group, rows in ("table", n), ("frequent", few):
        sections[f"{group}/{table}/index"] = ("u32", 2, 0, struct.pack("<2I", 0, rows))
        for name in (f"{group}/{table}/{part}" for part in ("keys", "rows", "scales")):
            pieces = len(sections[name][3]) // PIECE + 2
            sections[f"checks/{name}"] = ("u32", pieces, 0, bytes(4 * pieces))


def header_of(head: str, sections: dict[str, Section]) -> bytes:
    entries = [
        [name, kind, rows, cols, f"{XXH3(contents, len(contents)):016x}"]
        for name, (kind, rows, cols, contents) in sorted(sections.items())
    ]
    text = f'{head}"sections": {json.dumps(entries)}}}'
    old_id = head.split('"id": "')[1][:32]
    new_id = hashlib.sha256(text.replace(old_id, "0" * 32).encode()).hexdigest()[:32]
    return text.replace(old_id, new_id).encode()


def fill_checks(sections: dict[str, Section], at: int) -> None:
    for name, (_, _, _, contents) in sorted(sections.items()):
        if checks := sections.get(f"checks/{name}"):
            ends = range(PIECE - at % PIECE, len(contents) + PIECE, PIECE)
            pieces = [contents[max(0, end - PIECE) : end] for end in ends]
            sums = b"".join(struct.pack("<Q", XXH3(p, len(p)))[:4] for p in pieces)
            sections[f"checks/{name}"] = (*checks[:3], sums.ljust(len(checks[3]), b"\0"))
        at += len(padded(contents))


def main() -> None:
    head, sections = read(CORPUS / "int8")
    for table in "user", "item", "tags":
        add_sections(sections, table)
    fill_checks(sections, ALIGN + len(padded(header_of(head, sections))))
    header = header_of(head, sections)
    body = padded(header) + b"".join(padded(s[3]) for _, s in sorted(sections.items()))
    sizes = len(header), XXH3(header, len(header)), ALIGN + len(body)
    (CORPUS / "mapped").write_bytes(struct.pack("<8s4Q24x", b"MTPSBNDL", 1, *sizes) + body)


if __name__ == "__main__":
    main()

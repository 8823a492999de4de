"""Reads the keyed sections of bundles as docs/spec/bundle-format.md describes them, without mtps.

bundle_keys.py list VERSION        a line `SECTION KEY CHECKSUM` for each embedding row and state that it serves
bundle_keys.py own VERSION         the same for its newest file of rows alone; a removal has the checksum `-`
bundle_keys.py files VERSION       the files that it needs
bundle_keys.py until VERSION       the time up to which its states hold the log
bundle_keys.py search KEYS FILE... the files that hold the bytes of a key, of the lines in the file KEYS
"""
import json
import pathlib
import struct
import sys
import zlib

SIZES = {"u8": 1, "i8": 1, "f16": 2, "u32": 4, "f32": 4, "u64": 8, "i64": 8, "f64": 8}


def aligned(at):
    return (at + 63) // 64 * 64


def read(path):
    data = path.read_bytes()
    (size,) = struct.unpack_from("<Q", data, 16)
    header, sections, at = json.loads(data[64 : 64 + size]), {}, aligned(64 + size)
    for name, kind, rows, cols, _ in header["sections"]:
        end = at + rows * max(cols, 1) * SIZES[kind]
        sections[name], at = data[at:end], aligned(end)
    return header, sections


def files(version):
    """The version's own file, and then its parts or bases, the newest first."""
    own = version / "model.mtps"
    header, _ = read(own)
    parts = header.get("row_parts", []) + header.get("side_parts", [])
    bases = files(version.parent / str(header["base_version"])) if "base" in header else []
    return [own] + [version.parent / "parts" / f"{part}.mtps" for part in parts] + bases


def numbers(section):
    return [x for (x,) in struct.iter_unpack("<Q", section)]


def entries(path):
    """{(table or counter, key): bytes}; they are empty for a removal."""
    sections, found = read(path)[1], {}
    keyed = [name for name in sections if name.startswith(("table/", "counter/"))]
    for name in (name[: -len("/keys")] for name in keyed if name.endswith("/keys")):
        keys = numbers(sections[f"{name}/keys"])
        if name.startswith("counter/"):
            data, offsets = sections[f"{name}/states"], numbers(sections[f"{name}/offsets"])
        else:
            data = sections[f"{name}/rows"]
            offsets = [i * len(data) // max(len(keys), 1) for i in range(len(keys) + 1)]
        removed = sections.get(f"{name}/removed", bytes(len(keys)))
        for i, key in enumerate(keys):
            found[name, key] = b"" if removed[i] else data[offsets[i] : offsets[i + 1]]
    return found


def show(found):
    for (name, key), data in sorted(found.items()):
        print(name, key, zlib.crc32(data) if data else "-")


def main(verb, path, *more):
    path = pathlib.Path(path)
    if verb == "list":
        found = {}
        for file in reversed(files(path)):
            found.update(entries(file))
        show({key: data for key, data in found.items() if data})
    elif verb == "own":
        show(next(found for found in map(entries, files(path)) if found))
    elif verb == "files":
        print(*files(path), sep="\n")
    elif verb == "until":
        print("%.15g" % struct.unpack("<d", read(path / "model.mtps")[1]["counters/until"]))
    else:
        keys = [struct.pack("<Q", int(line.split()[1])) for line in path.read_text().splitlines()]
        assert keys and more, "nothing to search"
        holders = [file for file in more if any(key in pathlib.Path(file).read_bytes() for key in keys)]
        print("\n".join(holders) or "none")


if __name__ == "__main__":
    main(*sys.argv[1:])

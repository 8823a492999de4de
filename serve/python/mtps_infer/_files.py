"""The files of an open model, as a pickle holds them (docs/spec/bundle-format.md).

A bundle may be deleted or replaced once it is open, and the library does not keep all of its bytes.
So the files stay open as long as the model does, and are read again only for a pickle."""

from __future__ import annotations

import contextlib
import json
import os
import shutil
import struct
import tempfile
from collections.abc import Iterator, Mapping
from typing import Any

_FILE = "model.mtps"
_OWN = os.path.join("model", _FILE)  # the bases and parts are beside its folder
_PREFIX = struct.Struct("<16xQ40x")  # with the size of the header
_ID_AT = _PREFIX.size + len('{"format": "mtps-bundle", "id": "')
_READ_BYTES = 1 << 30  # Linux reads under 2 GiB in one call


class Files:
    """A bundle with its bases and parts. A fault shows only in read(), since the model scores without them."""

    def __init__(self, path: str, bundle_id: str) -> None:
        self._open: dict[str, tuple[int, str, str, int]] = {}  # by name: descriptor, path, id and size
        self._fault = ""
        try:
            self._hold(_OWN, path, bundle_id)
        except (OSError, ValueError) as why:
            self._fault = str(why)
            self._close()

    def _hold(self, name: str, path: str, bundle_id: str) -> None:
        descriptor = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
        self._open[name] = descriptor, path, bundle_id, os.fstat(descriptor).st_size
        self._check(name)
        (n_bytes,) = _PREFIX.unpack(os.pread(descriptor, _PREFIX.size, 0))
        header = json.loads(os.pread(descriptor, n_bytes, _PREFIX.size).decode("utf-8", "replace"), strict=False)
        for other, other_id in _needed_by(header):
            if other not in self._open:
                self._hold(other, os.path.join(os.path.dirname(path), "..", other), other_id)

    def _check(self, name: str) -> None:
        descriptor, path, bundle_id, size = self._open[name]
        if os.pread(descriptor, len(bundle_id), _ID_AT) != bundle_id.encode() or os.fstat(descriptor).st_size != size:
            raise OSError(f"{path} has been overwritten since the model was opened")

    def read(self) -> dict[str, bytes]:
        """The contents by name. Raises OSError unless they are those that the model was opened with."""
        if self._fault:
            raise OSError(self._fault)
        contents = {}
        for name, (descriptor, _, _, size) in self._open.items():
            contents[name] = b"".join(
                os.pread(descriptor, min(_READ_BYTES, size - at), at) for at in range(0, size, _READ_BYTES)
            )
            self._check(name)
        return contents

    def _close(self, close: Any = os.close) -> None:  # the module may be gone when Python exits
        while self._open:
            close(self._open.popitem()[1][0])

    __del__ = _close


def _needed_by(header: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """The name in the folder of versions, and the id, of each other file that a bundle reads."""
    if "base" in header:
        yield os.path.join(str(header["base_version"]), _FILE), str(header["base"])
    for part in (*header.get("row_parts", ()), *header.get("side_parts", ())):
        yield os.path.join("parts", f"{part}.mtps"), str(part)


@contextlib.contextmanager
def scratch() -> Iterator[str]:
    """A temporary folder. On NFS it cannot be removed while a model has its files open, which is no error."""
    folder = tempfile.mkdtemp(prefix="mtps-")
    try:
        with contextlib.suppress(OSError):  # the sticky bit keeps the program from making its outputs as private
            os.chmod(folder, 0o1700)
        yield folder
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def write(folder: str, contents: Mapping[str, bytes]) -> None:
    for name, data in contents.items():
        path = os.path.join(folder, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "wb") as file:
            file.write(data)


@contextlib.contextmanager
def restored(contents: Mapping[str, bytes]) -> Iterator[str]:
    """The path of a temporary bundle with what Files.read() has given."""
    with scratch() as folder:
        write(folder, contents)
        yield os.path.join(folder, _OWN)

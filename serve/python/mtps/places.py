"""Compares a stored path or address with a given one, as common/base/os/same_place.h does in the program."""

from __future__ import annotations

import os
import posixpath
from collections.abc import Iterable

from mtps.program import is_address

_STORES = {"s3a": "s3", "s3n": "s3", "abfss": "abfs", "wasb": "abfs", "wasbs": "abfs"}


def key(path: str) -> str:
    """A text that is equal for all spellings of one place. It is only for comparing."""
    if not is_address(path):
        return os.path.realpath(path)
    scheme, _, rest = path.partition(":")
    return f"{_STORES.get(scheme, scheme)}://{posixpath.normpath(rest.lstrip('/'))}"


def keys(paths: Iterable[str]) -> list[str]:
    return [key(path) for path in paths]

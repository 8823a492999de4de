"""Writes what an estimator holds in memory into folders that the program reads."""

from __future__ import annotations

import json
import os
import shutil
import uuid
from collections.abc import Mapping
from typing import Any

import mtps_infer
from mtps import frames
from mtps.config import Config, arguments, find, with_changes
from mtps.program import Error, call, is_address
from mtps_infer import _files

_EXISTS = 73  # exit code


def read_folder(folder: str) -> dict[str, bytes]:
    """The contents of all files below the folder, by their paths from there."""
    contents = {}
    for path in (os.path.join(place, name) for place, _, names in os.walk(folder) for name in names):
        with open(path, "rb") as file:
            contents[os.path.relpath(path, folder)] = file.read()
    return contents


def _write_folder(folder: str, contents: Mapping[str, bytes]) -> None:
    """A reader sees all files or none. A folder that has the same contents stays, so that a cell can run again."""
    if os.path.isdir(folder) and os.listdir(folder):
        if any(not _has(os.path.join(folder, name), data) for name, data in contents.items()):
            raise Error(f"{folder}: the folder exists, and has other contents", "name a new folder", _EXISTS)
        return
    own = os.path.join(os.path.dirname(os.path.abspath(folder)), f".tmp-{uuid.uuid4().hex}")
    try:
        _files.write(own, contents)
        os.rename(own, folder)
    except OSError as why:
        raise Error(
            f"{folder}: cannot be written: {why.strerror}", "name a new folder that you may write", _EXISTS
        ) from None
    finally:
        shutil.rmtree(own, ignore_errors=True)


def _has(path: str, data: bytes) -> bool:
    if not os.path.isfile(path) or os.path.getsize(path) != len(data):
        return False
    with open(path, "rb") as file:
        return file.read() == data


def _require_local(folder: str) -> None:
    if is_address(folder):
        raise Error(f"{folder}: an estimator writes only local folders", "write one, and copy it there")


def write_bundle(model: mtps_infer.Model, folder: str) -> str:
    """Adds the model to a folder of versions, unless it is the newest one there. Returns its version's folder."""
    _require_local(folder)
    (data,) = model.__getstate__()["files"].values()  # an export has no bases or parts
    with _files.scratch() as scratch:
        _files.write(scratch, {"model.mtps": data})
        words = ["export", "--ready", os.path.join(scratch, "model.mtps"), "-o", os.path.abspath(folder), "--json"]
        return os.path.join(folder, str(json.loads(call(words))["version"]))


def write_start(config: Config, changes: Mapping[str, Any], checkpoint: Mapping[str, bytes], folder: str) -> str:
    """Writes the checkpoint, the changed configuration and the stored tables that it reads. Returns its path."""
    _require_local(folder)
    contents = {os.path.join("checkpoint", name): data for name, data in checkpoint.items()}
    settings, moved = json.loads(call(["config", "get", *arguments(config, changes, {})])), {}
    joins = [f"data.joins.{i}" for i in range(len(find(settings, "data.joins") or ()))]
    for key in (f"{source}.files" for source in ("data.train", "data.eval", "data.valid", *joins)):
        files = list(find(settings, key) or ())
        for i, path in enumerate(files):
            if path.endswith(frames.SUFFIX):
                name = os.path.join("tables", os.path.basename(path))
                with open(path, "rb") as file:
                    contents[name] = file.read()
                files[i], moved[key] = os.path.join(folder, name), files
    contents["config.yaml"] = with_changes(config, {**changes, **moved}).text.encode()
    _write_folder(folder, contents)
    return os.path.join(folder, "config.yaml")

"""Lets a repeated Estimator.fit() go on with the draft that its run began with, whatever `mtps init` writes today."""

from __future__ import annotations

import contextlib
import json
import os
from collections.abc import Iterator, Mapping
from typing import Any, Optional

from mtps import frames, models, places, sides, tables
from mtps.config import Config, Data, Label, paths, texts

Keys = Mapping[str, Any]
_FILE = "draft.json"  # in a run directory: the arguments of the draft, and its text


def arguments_of(rows: Data, label: Optional[Label], params: Keys) -> dict[str, Any]:
    """What decides a draft, as JSON has it. Unset parameters are left out, so that a release may add some."""
    labels = [f"{name}={x}" for name, x in label.items()] if isinstance(label, Mapping) else texts(label or ())
    named: dict[str, Any] = {**params, "rows": paths(rows), "label": labels, "ids": texts(params["ids"])}
    named.update(join=sides.of_join(params["join"]), categories=tables.is_table(rows) and frames.categories(rows))
    return dict(json.loads(json.dumps({name: value for name, value in named.items() if value}, default=str)))


def _record(folder: str) -> dict[str, Any]:
    try:
        with open(os.path.join(folder, _FILE), encoding="utf-8") as file:
            return dict(json.load(file))
    except (OSError, ValueError, TypeError):
        return {}


def _comparable(arguments: Keys) -> dict[str, Any]:
    """The arguments with one spelling for each path."""
    joins = [(key, places.keys(files)) for key, files in arguments.get("join", ())]
    return {**arguments, "rows": places.keys(arguments.get("rows", ())), "join": joins}


def read(folder: str, arguments: Keys) -> Optional[Config]:
    """The draft of a run that began with these arguments."""
    record = _record(folder)
    is_same = "draft" in record and _comparable(record.get("arguments", {})) == _comparable(arguments)
    return Config(record["draft"]) if is_same and models.checkpoint_of(folder) else None


def unused_columns(folder: str) -> dict[str, str]:
    """The reason for each column that the run's draft has left out."""
    return dict(_record(folder).get("unused", {}))


def _write(folder: str, record: Keys) -> None:
    own = os.path.join(folder, f".{_FILE}.{os.getpid()}")
    with contextlib.suppress(OSError):  # training reports a folder that cannot be written
        os.makedirs(folder, exist_ok=True)
        with open(own, "w", encoding="utf-8") as file:
            json.dump(record, file, indent=2)
        os.replace(own, os.path.join(folder, _FILE))


@contextlib.contextmanager
def storing(folder: Optional[str], record: Keys) -> Iterator[None]:
    """Stores the record of the training in the block. A begun run gets it only once it has accepted the call."""
    if folder and record and not models.checkpoint_of(folder):
        _write(folder, record)
    yield
    if folder and "draft" in record and _record(folder) != record:
        _write(folder, record)

"""Finds the run directory of a train() call that names none, also if an earlier release made the run."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from typing import Any

from mtps import places
from mtps.config import OPERATIONAL, Setup, stored_settings, unresolved

ID = "call.id"  # file in a run directory that identifies the settings of its train() call
_BASE_BATCH = 1024  # what a run without a batch size had up to release 0.8.0, unless it stored a base batch
# A run puts its own choice in place of these, unless they are set.
_DECIDED = {"batch_size", "base_batch_size", "lanes", "staleness", "network_staleness", "rescale_beta2"}

Path = tuple[str, ...]


def folders(setup: Setup) -> Iterator[str]:
    """Those of runs/NAME, runs/NAME-2, ... that are unused or have a run of this call."""
    number = 0
    while True:
        number += 1
        folder = os.path.join("runs", setup.name + (f"-{number}" if number > 1 else ""))
        if not os.path.exists(folder) or (_is_of_call(folder, setup) and not _has_mixed_rates(folder)):
            yield folder


def write_id(folder: str, setup: Setup) -> None:
    """A run keeps the id of the call that made it, unless that is of the older kind."""
    if len(_ids_of(folder)) < 2:
        with open(os.path.join(folder, ID), "w", encoding="ascii") as file:
            file.write(" ".join(setup.ids()))


def _ids_of(folder: str) -> list[str]:
    """Empty if the command line has made the folder."""
    try:
        with open(os.path.join(folder, ID), encoding="ascii") as file:
            return file.read().split()
    except OSError:
        return []


def _is_of_call(folder: str, setup: Setup) -> bool:
    ids = _ids_of(folder)
    if set(ids) & set(setup.ids()):
        return True
    # Up to release 0.8.0 there is only the hash of all keys, which no other release can compute.
    return len(ids) == 1 and _has_settings(folder, setup)


def _decisions(folder: str) -> dict[str, Any]:
    """Empty for a run of a release that stored none."""
    try:
        with open(os.path.join(folder, "decisions.json"), encoding="utf-8") as file:
            return dict(json.load(file)["decisions"])
    except (OSError, ValueError):
        return {}


def _has_mixed_rates(folder: str) -> bool:
    """A run that was resumed with other learning rates is the result of no single call."""
    return any("train.rate_changes" in _decisions(os.path.join(folder, part)) for part in ("", "holdout", "pretrain"))


def _has_settings(folder: str, setup: Setup) -> bool:
    """Whether the run's config.yaml, as this release reads it, is what the call asks for."""
    stored = stored_settings(folder)
    return bool(stored) and not differences(folder, stored, setup)


def differences(folder: str, stored: dict[str, Any], setup: Setup) -> dict[str, tuple[Any, Any]]:
    """The run's and the call's value of each key in which they differ."""
    then, now = dict(_leaves(stored)), dict(_leaves(setup.settings))
    were_set = _set_keys(folder, stored)
    values = {path: (then.get(path), now.get(path)) for path in {**then, **now}}
    return {
        ".".join(path): (old, new)
        for path, (old, new) in values.items()
        if not _are_same(path, old, new)
        and path[0] not in (*OPERATIONAL, "run_dir")
        and not _is_decided(path, old, new, setup, were_set)
    }


def _are_same(path: Path, old: Any, new: Any) -> bool:
    is_place = path[-2:-1] == ("files",) or ".".join(path) in ("hot_start.from", "follow.publish", "data.cache")
    if is_place and isinstance(old, str) and isinstance(new, str):
        return places.key(old) == places.key(new)
    return bool(old == new)


def _leaves(tree: Any, path: Path = ()) -> Iterator[tuple[Path, Any]]:
    if isinstance(tree, (dict, list)):
        for key, value in tree.items() if isinstance(tree, dict) else enumerate(tree):
            yield from _leaves(value, (*path, str(key)))
    elif isinstance(tree, str):
        yield path, unresolved(tree)
    else:
        yield path, tree


def _set_keys(folder: str, stored: dict[str, Any]) -> set[str]:
    """The keys of _DECIDED that the run's call had set."""
    if not (decisions := _decisions(folder)):
        train = stored["train"]
        return set() if "base_batch_size" in train or train["batch_size"] == _BASE_BATCH else {"batch_size"}
    return {key for key in _DECIDED if decisions.get(f"train.{key}", {}).get("reason") == "the configuration sets it"}


def _is_decided(path: Path, then: Any, now: Any, setup: Setup, were_set: set[str]) -> bool:
    """Whether the call leaves the key to the run, which has chosen `then`."""
    if path[0] == "train" and path[1] in _DECIDED:
        return path[1] not in were_set and (now == "auto" or setup.has_default("train", path[1]))
    if path[0] == "tasks" and now == "auto":
        # Earlier releases gave an added task one dimension, and stored an open standardize or weight as its value.
        return (path[-1], then) in (("own_dim", 1), ("standardize", True), ("weight", 1))
    return False

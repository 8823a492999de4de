"""Lets a repeated Estimator.fit() go on with the draft that its run began with, whatever `mtps init` writes today."""

from __future__ import annotations

import contextlib
import json
import os
import re
import warnings
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Optional

from mtps import calls, frames, hot, models, places, sides, tables
from mtps.config import Config, Data, Label, Setup, find, paths, stored_settings, texts, with_changes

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


# ---- runs of release 0.11.0 or earlier, which have only their config.yaml ----


def is_unrecorded(folder: str) -> bool:
    return bool(models.checkpoint_of(folder)) and not _record(folder)


def unexplained_keys(folder: str, setup: Setup, keys: Keys) -> list[str]:
    """The keys in which the run may differ from the call because drafts have changed. A list counts as one key."""
    stored = stored_settings(folder)
    found = calls.differences(folder, stored, setup) if stored else {}
    found.pop("train.max_steps", None)  # no draft of a log has it
    names = [key for key in dict.fromkeys(re.sub(r"\.\d+(\..*)?$", "", key) for key in found) if key not in keys]
    # A caller who has tried a few epochs removes that key to train the rest.
    then, now = found.get("train.epochs", (0, 0))
    is_extended = names == ["train.epochs"] and "auto" not in (then, now) and then < now
    return [] if is_extended else names


def may_be_of_call(folder: str, arguments: Keys, files: list[str], drafted: Keys, keys: Keys) -> bool:
    """Whether nothing in the run's configuration contradicts the call.

    drafted: the settings of today's draft
    keys: those that the call sets, which training compares itself"""
    stored = stored_settings(folder)
    if places.keys(find(stored, "data.train.files") or ()) != places.keys(files):
        return False
    expected = {"name": drafted["name"], "seed": drafted["seed"]}
    expected.update(dict.fromkeys(("data.eval", "data.holdout", "hot_start.from")))
    for name, task in drafted["tasks"].items():
        if {task.get("label"), f"{name}={task.get('label')}"} & {*arguments.get("label", ())}:
            expected[f"tasks.{name}.label"] = task["label"]
    if any(find(stored, key) != value and not _touches(keys, key) for key, value in expected.items()):
        return False
    if "label" in arguments and any(not _touches(keys, f"tasks.{x}") for x in {*stored["tasks"]} ^ {*drafted["tasks"]}):
        return False
    if _side_tables(stored) != _side_tables(drafted) and not _touches(keys, "data.joins"):
        return False
    return _has_roles(stored, arguments, drafted, keys)


def _touches(keys: Iterable[str], key: str) -> bool:
    """Whether one of the keys is this key, or is above or below it."""
    return any(f"{key}.".startswith(f"{name}.") or name.startswith(f"{key}.") for name in keys)


def _side_tables(settings: Keys) -> set[tuple[str, ...]]:
    return {(key, *places.keys(files)) for key, files in sides.of_settings(settings)}


def _has_roles(stored: Keys, arguments: Keys, drafted: Keys, keys: Keys) -> bool:
    """Whether the columns that the call names have the roles in the run that today's draft gives them."""
    for role in {"user", "item", "group", "time"} & {*arguments}:
        column = re.compile(rf"(?<!\w){re.escape(str(arguments[role]))}(?!\w)")
        places = ["data.user", "data.group"] if role == "user" else [f"data.{role}"]
        then, now = (any(column.search(find(settings, key) or "") for key in places) for settings in (stored, drafted))
        if now and not then and not any(_touches(keys, key) for key in places):
            return False
    ids = [*arguments.get("ids", ()), *(arguments[role] for role in ("user", "item") if role in arguments)]
    if (_columns(stored, "dense", keys) - _columns(drafted, "dense", keys)) & {*map(str, ids)}:
        return False
    return not (_columns(drafted, "id", keys) - _columns(stored, "id", keys)) & {*arguments.get("ids", ())}


def _columns(settings: Keys, kind: str, keys: Keys) -> set[str]:
    """The columns of the features of this kind, apart from the features that the keys change."""
    own = {name: f for name, f in _features(settings).items() if not _touches(keys, f"features.{name}")}
    return {f.get("column", name) for name, f in own.items() if f.get("kind", "id") == kind}


def _features(settings: Keys) -> dict[str, Any]:
    return {name: f for f in settings["features"] for name in f.get("names") or [f.get("name")]}


def from_run(
    folder: str, weight_column: Optional[str], keys: Keys, differing: list[str]
) -> tuple[Config, dict[str, Any]]:
    """The run's configuration in place of its draft, and the call's keys that can be applied to it again."""
    named = f" ({', '.join(differing)})" if differing else ""
    warnings.warn(
        f"the run in {folder} has the same rows, but other settings than this call would get today{named}, and an "
        "earlier release has not stored its arguments; it keeps its model and goes on with its config.yaml, "
        "so pass another run_dir if you have changed the call or want a new draft",
        stacklevel=5,
    )
    stored, unweighted = stored_settings(folder), {}
    for name, task in stored["tasks"].items():
        if weight_column and (own := re.fullmatch(rf"(?:\((.*)\) \* )?{weight_column}", task.get("row_weight", ""))):
            unweighted[f"tasks.{name}.row_weight"] = own[1]
    features = [f"features.{name}" for name in _features(stored)]
    removals = [key for key, value in keys.items() if value is None and key.startswith("features.")]
    done = [key for key in removals if not _touches(features, key)]
    config = with_changes(hot.config_of(folder, os.getcwd()), unweighted)
    return config, {key: value for key, value in keys.items() if key not in done}

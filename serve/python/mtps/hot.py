"""Makes the configuration of a hot start that gives a trained model new rows or tasks (docs/train/hot-start.md)."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterable, Mapping
from typing import Any, Optional

from mtps import frames, notices
from mtps.config import Config, Data, Label, arguments, find, paths, settings_of, source_keys, texts, unresolved
from mtps.config import with_changes
from mtps.program import Error, call, is_address, without_warnings

NAME = r"[\w\x80-\U0010ffff-]+"  # of a task; \w lacks the vowel signs of scripts such as Hindi
_WHOLE_RUN = 10**12  # steps
_OF_AMOUNTS = ("mae", "rmse", "xauc", "gxauc")  # the metrics that no binary task has
_PUBLISH = "follow.publish"
# These say where and how the old job ran. With its mirror, the new run would overwrite the old one's copy.
_OF_THE_JOB = ("run_dir", "hot_start", "follow.enabled", "checkpoint.mirror", "cluster.servers", "cluster.servers_on")


def tasks_of(label: Label) -> dict[str, str]:
    """The expression of each task, from labels as init() takes them."""
    if isinstance(label, Mapping):
        return dict(label)
    tasks: dict[str, str] = {}
    for text in texts(label):
        named = re.fullmatch(rf"({NAME})=(?!=)(.+)", text, re.S)
        if not named and not re.fullmatch(NAME, text):
            raise Error(
                f"label: '{text}' cannot be the name of a task", f"name it, as in label={{'my_task': {text!r}}}"
            )
        tasks.update({named[1]: named[2]} if named else {text: text})
    return tasks


def config_of(run: str, home: str) -> Config:
    """The configuration of a run that was started in the folder `home`, for a new run in the current one."""
    stored = os.path.join(run, "config.yaml")
    settings = settings_of(stored)
    changes: dict[str, Any] = {key: None for key in _OF_THE_JOB if find(settings, key) is not None}
    joins = [f"data.joins.{i}" for i in range(len(settings["data"].get("joins", ())))]
    for key in ("data.train", "data.eval", "data.valid", "pretrain.data", *joins):
        if where := find(settings, f"{key}.where"):
            changes[f"{key}.where"] = unresolved(where)
        if home != os.getcwd() and (files := find(settings, f"{key}.files")):
            changes[f"{key}.files"] = [path if is_address(path) else os.path.join(home, path) for path in files]
    return with_changes(stored, changes)


def without_publishing(settings: Mapping[str, Any], own: Mapping[str, Any]) -> dict[str, None]:
    """The keys that keep a new model out of a stored run's place to publish, from which a server may be loading.

    own: the caller's overrides, which may name a place"""
    place = find(settings, _PUBLISH)
    if not place or _PUBLISH in own or "publish" in (own.get("follow") or ()):
        return {}
    notices.say(
        f"add_task: the new model is not published, although the old run has published to {place}; "
        f"to publish it there, pass set={ {_PUBLISH: place}!r}"
    )
    return {} if "follow" in own else {_PUBLISH: None}


def new_files(settings: Mapping[str, Any], key: str, data: Data) -> dict[str, Any]:
    """The keys that give the source `key` these files. The format of a stored table says nothing about them."""
    was_table = any(path.endswith(frames.SUFFIX) for path in find(settings, f"{key}.files") or ())
    return {**({f"{key}.format": None} if was_table else {}), **source_keys(key, data)}


def start_keys(
    settings: Mapping[str, Any], start: str, train: Optional[Data], **others: Optional[Data]
) -> dict[str, Any]:
    """The keys with which a run of these settings goes on from the model in `start`, on other rows."""
    changes: dict[str, Any] = {"hot_start.from": start, "hot_start.mode": "all"}
    files = None if train is None else paths(train)
    for name, given in {"train": None, "eval": None, "valid": None, **others}.items():
        # Test rows that were a part of the old files become a part of the new ones.
        is_part = find(settings, f"data.{name}.files") == find(settings, "data.train.files")
        if (data := files if given is None and is_part else given) is not None:
            changes.update(new_files(settings, f"data.{name}", data))
    if others.get("valid") is not None and find(settings, "data.valid.fraction"):
        changes.update(dict.fromkeys(("data.valid.fraction", "data.valid.by")))
    return changes


def _allow_absent(caller: str, config: Config, settings: Mapping[str, Any], changes: dict[str, Any]) -> list[str]:
    """The columns of old labels that the new rows lack. `changes` gets the key that lets them be absent."""
    # Optional columns would count as absent, and early stopping may not suit a new task yet.
    strict = arguments(config, {**changes, "data.optional_columns": None, "train.early_stop": None}, {})
    absent = read_by(settings["tasks"], json.loads(call(["config", "absent", *strict], reword=without_warnings)))
    if absent and "calibration" in settings:
        raise Error(
            f"{caller}: the rows have no column '{absent[0]}', so the old tasks would lose their calibration",
            "pass all the old labels too",
            65,
        )
    if absent:
        changes["data.optional_columns"] = sorted({*absent, *settings["data"].get("optional_columns", ())})
    # The program would warn of each column, and of each task in each part of the rows. The callers say it in one line.
    notices.expect(*(f"has no column '{name}'" for name in absent))
    for name in _unlabelled(settings, absent):
        notices.expect(f"task {name}: no training row has a label", f"task {name}: no row has a label")
    return absent


def _unlabelled(settings: Mapping[str, Any], absent: list[str]) -> list[str]:
    return [name for name, task in settings["tasks"].items() if read_by({name: task}, absent)]


def with_new_rows(config: Config, start: str, train: Data, keys: Mapping[str, Any]) -> dict[str, Any]:
    """The keys with which the model in `start` learns further rows. They include `keys`."""
    settings = settings_of(config)
    changes = {**start_keys(settings, start, train), **keys}
    if unlabelled := _unlabelled(settings, _allow_absent("partial_fit", config, settings, changes)):
        notices.say(f"partial_fit: the rows have no labels of {', '.join(unlabelled)}, so only other tasks learn them")
    return changes


def with_new_tasks(
    config: Config,
    start: str,
    tasks: Mapping[str, str],
    train: Optional[Data],
    keys: Mapping[str, Any],
    own: Mapping[str, Any],
    **others: Optional[Data],
) -> dict[str, Any]:
    """The keys with which the model in `start` gets further tasks. They include `keys`.

    own: the overrides that the caller applies after these"""
    settings = settings_of(config)
    if not tasks:
        hint = f"its tasks are {', '.join(settings['tasks'])}; an estimator learns further rows with partial_fit()"
        raise Error("add_task: no label is new to the model", hint)
    for name in tasks.keys() & settings["tasks"].keys():
        raise Error(f"add_task: the model has a task '{name}' already", "give the new task another name")
    changes = {**start_keys(settings, start, train, **others), **keys}
    changes.update({f"tasks.{name}": {"label": label} for name, label in tasks.items()})
    absent = _allow_absent("add_task", config, settings, changes)
    # Nothing would hold a task without labels in place while the shared layers move. The tasks of lr share nothing,
    # and a new one has its weights in the old tables.
    if absent and find(settings, "model.type") != "lr":
        changes["hot_start.new_task.only_new"] = _WHOLE_RUN
    _explain_added(settings, absent, {**changes, **own}.get("hot_start.new_task.only_new") == _WHOLE_RUN)
    written = {name: own[key] for name in tasks if (key := f"tasks.{name}.loss") in own}
    notices.expect(*(f"a new task {name} gets the loss" for name in written))
    # The short form makes mtps choose each loss. Early stopping may not suit that loss, so it is settled afterwards.
    probe: dict[str, Any] = {f"tasks.{name}": label for name, label in tasks.items()}
    probe = {**changes, **probe, "train.early_stop": None}
    chosen = json.loads(call(["config", "get", "tasks", *arguments(config, probe, {})]))
    for name in tasks:
        changes[f"tasks.{name}"].update({key: chosen[name][key] for key in ("loss", "standardize")})
    losses = {name: written.get(name, chosen[name]["loss"]) for name in tasks}
    return {**changes, **_early_stop_keys(find(settings, "train.early_stop"), losses, bool(absent))}


def _early_stop_keys(old: Any, losses: Mapping[str, str], lacks_labels: bool) -> dict[str, str]:
    """The keys with which early stopping follows the first new task, if it cannot stay as it is."""
    if not old:
        return {}
    has_amount = any(loss != "bce" for loss in losses.values()) or old["metric"] in _OF_AMOUNTS
    if not lacks_labels and not (has_amount and old["task"] == "mean"):
        return {}
    first, loss = next(iter(losses.items()))
    return {"train.early_stop.task": first, "train.early_stop.metric": "logloss" if loss == "bce" else "rmse"}


def _explain_added(settings: Mapping[str, Any], absent: list[str], is_frozen: bool) -> None:
    """Passing only the new labels is a way to freeze the old weights. Passing some old labels may do so by mistake."""
    unlabelled = _unlabelled(settings, absent)
    if is_frozen:
        notices.expect("training rows is new to the checkpoint")  # they are new to all weights that learn
    if unlabelled and len(unlabelled) < len(settings["tasks"]):
        effect = "all old weights are frozen" if is_frozen else "only the other tasks learn them"
        notices.say(f"add_task: the rows have no labels of {', '.join(unlabelled)}, so {effect}")


def read_by(tasks: Mapping[str, Any], columns: Iterable[str]) -> list[str]:
    """Those of the columns that the tasks' labels name. Without any other column, training must fail."""
    expressions = " ".join(
        str(task.get(key, "")) for task in tasks.values() for key in ("label", "present", "duration")
    )
    return [name for name in columns if re.search(rf"(?<![\w.]){re.escape(name)}(?![\w.])", expressions)]

"""Asks the program for the keys of a hot start that gives a trained model new rows or tasks.

The rules are those of `mtps train --from` (docs/spec/hot-start-rules.md)."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Mapping
from typing import Any, Optional

from mtps import advice, notices
from mtps.config import Config, ConfigLike, Data, Label, arguments, assign, find, new_files, paths, settings_of, texts
from mtps.config import with_changes
from mtps.program import Error, call

NAME = r"[\w\x80-\U0010ffff-]+"  # of a task; \w lacks the vowel signs of scripts such as Hindi
NO_NEW_ROW = "NO_NEW_ROW"  # the cause that the program names if a hot start finds no new row
Keys = Mapping[str, Any]


def tasks_of(label: Label) -> dict[str, str]:
    """The expression of each task, from labels as init() takes them."""
    if isinstance(label, Mapping):
        return dict(label)
    tasks: dict[str, str] = {}
    for text in texts(label):
        named = re.fullmatch(rf"({NAME})=(?!=)(.+)", text, re.S)
        name = named[1] if named else "_".join(re.findall(NAME, text))
        if not named and (not name or re.search("[=<>]", text)):
            raise Error(
                f"label: '{text}' cannot be the name of a task", f"name it, as in label={{'my_task': {text!r}}}"
            )
        tasks[name] = named[2] if named else text
    return tasks


def task_options(tasks: Mapping[str, str]) -> list[str]:
    return [f"--add-task={name}={label}" for name, label in tasks.items()]


def data_options(train: Optional[Data]) -> list[str]:
    files = [] if train is None else paths(train)
    if train is not None and not files:  # without --data, the program takes the old rows
        raise Error("the list of training files is empty", "pass at least one file or table")
    return [f"--data={path}" for path in files]


def _ask(
    config: ConfigLike,
    start: str,
    *options: str,
    train: Optional[Data] = None,
    known: Optional[Keys] = None,
    own: Optional[Keys] = None,
) -> dict[str, Any]:
    """The answer of `mtps hotstart keys`.

    known: keys that the rules see, and that the answer's keys include
    own: the overrides that the caller applies after those"""
    words = ["hotstart", "keys", f"--from={start}", *options, *arguments(config, own, {})]
    words += data_options(train)
    words += [f"--known={assign(key, value)[1]}" for key, value in (known or {}).items()]
    return dict(json.loads(call(words, reword=advice.for_train)))


def deciding_keys(own: Keys, device: Optional[str], has_valid: bool) -> dict[str, Any]:
    """The overrides for config_of(). They say where the new run trains, and whether it can fit a calibration."""
    keys: dict[str, Any] = {}
    if device := device or own.get("train.device"):
        keys["train.device"] = device
    if has_valid or any(key.startswith("data.valid") for key in own):
        keys["data.valid"] = {}
    return keys


def config_of(run: str, home: str, own: Optional[Keys] = None) -> Config:
    """The configuration of a run that has probably begun in the folder `home`, for a new run in the current one.

    own: those of the caller's overrides that decide what is inherited"""
    stored = os.path.join(run, "config.yaml")
    return with_changes(stored, _ask(stored, run, "--part=inherited", f"--home={home}", own=own)["keys"])


def start_keys(config: Config, start: str, train: Data) -> dict[str, Any]:
    """The keys with which the configuration goes on from the model in `start`. Neither that nor the rows need exist."""
    return dict(_ask(config, start, "--part=start", train=train)["keys"])


def test_keys(settings: Keys, eval: Optional[Data], valid: Optional[Data]) -> dict[str, Any]:
    """The keys that replace a stored run's test and validation rows with those that the caller has passed."""
    keys = {} if eval is None else new_files(settings, "data.eval", eval)
    if valid is not None:
        keys.update(new_files(settings, "data.valid", valid))
        if find(settings, "data.valid.fraction"):
            keys.update(dict.fromkeys(("data.valid.fraction", "data.valid.by")))
    return keys


def with_new_rows(config: Config, start: str, train: Data, keys: Keys) -> dict[str, Any]:
    """The keys with which the model in `start` learns further rows. They include `keys`."""
    answer = _ask(config, start, "--caller=partial_fit", train=train, known=keys)
    if answer["unlabelled"]:
        names = ", ".join(answer["unlabelled"])
        notices.say(f"partial_fit: the rows have no labels of {names}, so only other tasks learn them")
    return dict(answer["keys"])


def keys_to_repeat() -> dict[str, Any]:
    """The keys with which a training that has just found no new row learns its labels again.

    Calling partial_fit() again on the same rows is how scikit-learn's users train for several epochs."""
    notices.say("partial_fit: no row is new to the model, so it may overfit; to learn each row once, pass only new rows")
    return {"hot_start.relearn": True}


def with_new_tasks(
    config: Config,
    start: str,
    tasks: Mapping[str, str],
    train: Optional[Data],
    keys: Keys,
    own: Keys,
    publishes: bool,
    load: Optional[str] = None,
) -> dict[str, Any]:
    """The keys with which the model in `start` gets further tasks. They include `keys`.

    own: the overrides that the caller applies after these
    publishes: whether the new model goes where the old one was published
    load: as `mtps train --load`"""
    if not tasks:
        old = ", ".join(settings_of(config, "tasks"))
        hint = f"its tasks are {old}; an estimator learns further rows with partial_fit()"
        raise Error("add_task: no label is new to the model", hint)
    options = ["--caller=add_task", *task_options(tasks), *([f"--load={load}"] if load else [])]
    answer = _ask(config, start, *options, *["--unpublished"] * (not publishes), train=train, known=keys, own=own)
    if place := answer["unpublished"]:
        notices.say(
            f"add_task: the new model is not published, although the old run has published to {place}; "
            f"to publish it there, pass set={ {'follow.publish': place}!r}"
        )
    # Passing only the new labels is usual. Passing only some of the old ones may be a mistake.
    if 0 < len(answer["unlabelled"]) < len(settings_of(config, "tasks")):
        names = ", ".join(answer["unlabelled"])
        notices.say(f"add_task: the rows have no labels of {names}, so only the other tasks learn them")
    return dict(answer["keys"])

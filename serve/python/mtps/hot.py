"""Makes the configuration of a hot start that adds tasks to a trained model (docs/train/hot-start.md)."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterable, Mapping
from typing import Any, Optional

from mtps import tables
from mtps.config import Config, Data, Label, arguments, settings_of, texts, unresolved
from mtps.program import Error, call, is_address

_WHOLE_RUN = 10**12  # steps
# These say where and how the old job ran. With its mirror, the new run would overwrite the old one's copy.
_OF_THE_JOB = ("run_dir", "hot_start", "follow.enabled", "checkpoint.mirror", "cluster.servers", "cluster.servers_on")


def tasks_of(label: Label) -> dict[str, str]:
    """The expression of each task, from labels as init() takes them."""
    if isinstance(label, Mapping):
        return dict(label)
    tasks: dict[str, str] = {}
    for text in texts(label):
        named = re.fullmatch(r"([\w-]+)=(?!=)(.+)", text, re.S)
        if not named and not re.fullmatch(r"[\w-]+", text):
            raise Error(
                f"label: '{text}' cannot be the name of a task", f"name it, as in label={{'my_task': {text!r}}}"
            )
        tasks.update({named[1]: named[2]} if named else {text: text})
    return tasks


def config_of(run: str, home: str) -> Config:
    """The configuration of a run that was started in the folder `home`, for a new run in the current one."""
    stored = os.path.join(run, "config.yaml")
    settings = settings_of(stored)
    changes: dict[str, Any] = {key: None for key in _OF_THE_JOB if _find(settings, key) is not None}
    joins = [f"data.joins.{i}" for i in range(len(settings["data"].get("joins", ())))]
    for key in ("data.train", "data.eval", "data.valid", "pretrain.data", *joins):
        if where := _find(settings, f"{key}.where"):
            changes[f"{key}.where"] = unresolved(where)
        if home != os.getcwd() and (files := _find(settings, f"{key}.files")):
            changes[f"{key}.files"] = [path if is_address(path) else os.path.join(home, path) for path in files]
    return Config(json.loads(call(["config", "show", "--json", *arguments(stored, changes, {})]))["text"])


def _find(tree: Any, key: str) -> Any:
    for name in key.split("."):
        tree = tree[int(name)] if isinstance(tree, list) else (tree or {}).get(name)
    return tree


def train_arguments(
    config: Config, start: str, tasks: Mapping[str, str], train: Optional[Data], **others: Optional[Data]
) -> tuple[dict[str, Data], dict[str, Any]]:
    """The data and the keys with which `config` adds the tasks to the model in `start`."""
    settings = settings_of(config)
    if not tasks:
        raise Error("add_task: no label is new to the model", f"its tasks are {', '.join(settings['tasks'])}")
    for name in tasks.keys() & settings["tasks"].keys():
        raise Error(f"add_task: the model has a task '{name}' already", "give the new task another name")
    sources = {"train": tables.as_table(train), **others}
    for name, given in others.items():  # test rows that were a part of the old files become a part of the new ones
        if given is None and _find(settings, f"data.{name}.files") == _find(settings, "data.train.files"):
            sources[name] = sources["train"]
    changes: dict[str, Any] = {f"tasks.{name}": {"label": label} for name, label in tasks.items()}
    changes.update({"hot_start.from": start, "hot_start.mode": "all"})
    strict = arguments(config, {**changes, "data.optional_columns": None}, sources)  # or those would count as absent
    absent = _read_by(settings["tasks"], json.loads(call(["config", "absent", *strict])))
    if absent and "calibration" in settings:
        raise Error(
            f"add_task: the rows have no column '{absent[0]}', so the old tasks would lose their calibration",
            "pass the old labels with the new ones",
            65,
        )
    if absent:
        changes["data.optional_columns"] = sorted({*absent, *settings["data"].get("optional_columns", ())})
    # Nothing would hold a task without labels in place while the shared layers move. The tasks of lr share nothing,
    # and a new one has its weights in the old tables.
    if absent and _find(settings, "model.type") != "lr":
        changes["hot_start.new_task.only_new"] = _WHOLE_RUN
    # The short form makes mtps choose each loss. Early stopping may not suit that loss, so it is settled afterwards.
    probe: dict[str, Any] = {f"tasks.{name}": label for name, label in tasks.items()}
    probe = {**changes, **probe, "train.early_stop": None}
    chosen = json.loads(call(["config", "get", "tasks", *arguments(config, probe, sources)]))
    for name in tasks:
        changes[f"tasks.{name}"].update({key: chosen[name][key] for key in ("loss", "standardize")})
    has_amount = any(chosen[name]["loss"] != "bce" for name in tasks)
    stopped_by = _find(settings, "train.early_stop.task")
    if _find(settings, "train.early_stop") and (absent or (has_amount and stopped_by == "mean")):
        first = next(iter(tasks))
        changes["train.early_stop.task"] = first
        changes["train.early_stop.metric"] = "logloss" if chosen[first]["loss"] == "bce" else "rmse"
    return sources, changes


def _read_by(tasks: Mapping[str, Any], columns: Iterable[str]) -> list[str]:
    """Those of the columns that the tasks' labels name. Without any other column, training must fail."""
    expressions = " ".join(
        str(task.get(key, "")) for task in tasks.values() for key in ("label", "present", "duration")
    )
    return [name for name in columns if re.search(rf"(?<![\w.]){re.escape(name)}(?![\w.])", expressions)]

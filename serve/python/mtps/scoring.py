"""Scores tables without converting the columns that the model does not read."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

import mtps_infer
from mtps import inputs, tables
from mtps.config import texts
from mtps.tables import Table
from mtps_infer import _columns, _library, _rows

if TYPE_CHECKING:
    import numpy

_MANY_CELLS = 100_000  # fewer are written faster than the program gives the settings
_PATTERN = re.compile(r"(.*?)([*?[\\]|\d+\.\.)")  # or a range, with its fixed beginning


def is_id(model: mtps_infer.Model, name: str) -> bool:
    return name not in model._wide.numbers and name not in model._times


def in_process(model: mtps_infer.Model, table: Table, n_rows: int, tasks: Sequence[str]) -> numpy.ndarray:
    """A column for each of these tasks. The members of a struct that the model does not read are passed over."""
    import numpy as np

    given: Any = _columns.of_table(table, table.columns) or [{}] * n_rows
    rows, names = _rows.Rows(model._wide, given, flags=_library.SKIP_UNKNOWN), model._wide.names
    scores, _ = model._score(rows, None, None)
    for place, name in enumerate(names):
        if rows.given[len(names) + place] and is_id(model, name):
            inputs.warn_of_rounding(name)
    all_tasks = np.frombuffer(scores, np.float32).reshape(-1, len(model.tasks))
    return all_tasks[:, [model.tasks.index(name) for name in tasks]].astype(float, order="C")


def without_unread(data: Any, get_settings: Callable[[], Any], keep: Sequence[str] = ()) -> Any:
    """A large table without the columns that no key of the model can name. Other data stays as it is."""
    if not tables.is_table(data) or len(data) * len(data.columns) < _MANY_CELLS or not (settings := get_settings()):
        return data
    if len({*map(str, tables.names_of(data))}) < len(data.columns):  # frames.write() leaves out a repeated name
        return data
    sources = (settings["data"], *(settings["data"].get(name) or {} for name in ("train", "eval")))
    if any(source.get(key) for source in sources for key in ("columns", "command", "items")):
        return data
    words = {*re.findall(r"\w+", re.sub(r"\\[nrt]", " ", json.dumps(settings, ensure_ascii=False)))}
    groups = (name for feature in settings["features"] for name in texts(feature.get("names", ())))
    starts = [found[1] for found in map(_PATTERN.match, groups) if found]

    def may_be_read(name: str) -> bool:
        is_odd = not (name.isascii() and name.isprintable()) or "\\" in name
        if name in keep or is_odd or words.issuperset(re.findall(r"\w+", name)):
            return True
        return any(name.startswith(start) or start.startswith(name + ".") for start in starts)

    table = tables.columns_of(data)
    read = [*filter(may_be_read, table.columns)]
    return table.select(read) if read else data

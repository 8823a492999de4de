"""Lets tables and keys use the names of release 0.9.0 too (mtps_infer/_names.py)."""

from __future__ import annotations

import functools
import os
import re
from collections.abc import Collection, Mapping
from typing import Any, Optional, Union

from mtps import tables
from mtps.config import Data, settings_of
from mtps.program import Error, import_pandas
from mtps_infer import _names


def in_rows(data: Optional[Data], config: str, tasks: Collection[str]) -> Any:
    """A table also gets today's name of each column that has a former one. Other data stays as it is."""
    data = tables.as_table(data)
    if not tables.is_table(data):
        return data
    given = [str(name) for name in tables.names_of(data)]
    today = {name: _names.task(name, tasks) for name in given}
    if any(map(str.isdecimal, given)):
        settings = settings_of(config)
        if not settings["data"].get("joins"):  # a side table may have the column x0
            today.update(_names.former_inputs(re.findall(r"\bx\d+\b", str(settings["features"]))))
    lacking = [name for name in given if today[name] not in given]
    if not lacking:
        return data
    table = tables.columns_of(data)
    return table.with_columns({today[name]: table[name] for name in lacking})


def in_run(folder: Union[str, os.PathLike[str], None]) -> tuple[bool, list[str]]:
    """Whether a begun run has numbers for the names of features, and its tasks if they may have former names.
    The run resumes only with the same names."""
    config = os.path.join(folder or "", "config.yaml")
    if not folder or not os.path.isfile(config):
        return False, []
    try:
        settings = settings_of(config)
    except Error:  # training reports a damaged run
        return False, []
    tasks = [] if _names.have_former(settings["tasks"]) else list(settings["tasks"])
    features = (name for entry in settings["features"] for name in entry.get("names") or [entry.get("name")])
    return any(str(name).isdecimal() for name in features), tasks


def in_keys(keys: Optional[Mapping[str, Any]], tasks: Collection[str]) -> dict[str, Any]:
    """Overrides such as tasks.NAME.weight and train.early_stop.task, with today's names of these tasks."""
    result = {}
    for key, value in (keys or {}).items():
        path = key.split(".")
        if path[0] == "tasks" and len(path) > 2:
            path[1] = _names.task(path[1], tasks)
        result[".".join(path)] = _names.task(value, tasks) if path[-1] == "task" else value
    return result


def in_result(frame: Any, tasks: Collection[str]) -> Any:
    """A data frame in which frame[TASK] and frame.loc[TASK] find these tasks under both names."""
    return _frame_type()(frame).__finalize__(frame) if _names.have_former(tasks) else frame


@functools.cache
def _frame_type() -> Any:
    plain: Any = import_pandas().DataFrame

    def today(key: Any, names: Any) -> Any:
        return [_names.task(name, names) for name in key] if isinstance(key, list) else _names.task(key, names)

    locator: Any = type(plain().loc)

    class Locator(locator):  # type: ignore[misc]
        def __getitem__(self, key: Any) -> Any:
            if isinstance(key, tuple) and len(key) == 2:
                return super().__getitem__((today(key[0], self.obj.index), today(key[1], self.obj.columns)))
            return super().__getitem__(today(key, self.obj.index))

    class AnyFrame(type):
        def __instancecheck__(cls, other: object) -> bool:
            """pandas.testing.assert_frame_equal() requires that its left frame has the type of the right one."""
            return isinstance(other, plain)

    class DataFrame(plain, metaclass=AnyFrame):  # type: ignore[misc]
        def __getitem__(self, key: Any) -> Any:
            return super().__getitem__(today(key, self.columns))

        def __getattr__(self, name: str) -> Any:
            return super().__getattr__(name if name in self._internal_names_set else today(name, self.columns))

        @property
        def loc(self) -> Any:
            return Locator("loc", self)

        def __reduce__(self) -> Any:
            return plain.copy, (self.copy(deep=False),)

    return DataFrame

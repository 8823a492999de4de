"""The names that an estimator of release 0.9.0 gave to tasks and inputs, which its scripts still use.

That release wrote "_" for each letter of a task beyond ASCII, and called the numbered columns of a frame "0", "1"
and so on, where a model now has "x0" and "x1". A name that the model really has always comes first."""

import contextlib
import importlib
import math
import re
import sys
from collections.abc import Collection, Iterable
from typing import Any

_MAPPING_MODULES = ("pandas.core.base", "pandas.core.algorithms")  # those with Series.map()'s look-up


def former_task(name: str) -> str:
    return re.sub(r"[^\w-]", "_", name, flags=re.ASCII)


def task(name: Any, tasks: Collection[Any]) -> Any:
    """The only task that once had this name, or else the name itself. It also finds columns such as loss.TASK."""
    if not isinstance(name, str) or name in tasks:
        return name
    found = {own for own in tasks if isinstance(own, str) and name == ".".join(map(former_task, own.split(".")))}
    return found.pop() if len(found) == 1 else name


def former_inputs(names: Iterable[str]) -> dict[str, str]:
    """The input for each former name. It is empty unless the inputs are those of an array."""
    former = {name[1:]: name for name in names}
    return former if all(re.fullmatch(r"x\d+", name) for name in former.values()) else {}


class Scores(dict[str, float]):
    """The scores of a row, if a task has a former name."""

    def __missing__(self, name: str) -> float:
        # Series.map() makes NaN of a key that a dict lacks, but leaves that to a dict that has this method.
        if name not in self and sys._getframe(1).f_globals.get("__name__") in _MAPPING_MODULES:
            return math.nan
        return dict(self)[task(name, self.keys())]

    def __contains__(self, name: object) -> bool:
        return super().__contains__(task(name, self.keys()))

    def get(self, name: str, default: Any = None) -> Any:
        return super().get(task(name, self.keys()), default)

    def __reduce__(self) -> tuple[Any, ...]:
        return dict, (dict(self),)  # the reader of a pickle may lack this package


class Tasks(list[str]):
    """The names of the tasks, if one has a former name."""

    def __contains__(self, name: object) -> bool:
        return super().__contains__(task(name, list(self)))

    def index(self, name: str, *bounds: Any) -> int:
        return super().index(task(name, list(self)), *bounds)


def type_of_scores(tasks: Iterable[str]) -> type:
    if not have_former(tasks):
        return dict
    # PyYAML refuses or tags a subclass of dict or list that it has not been told of. The caller may import it later.
    with contextlib.suppress(ImportError):
        _introduce_to(importlib.import_module("yaml.representer").SafeRepresenter)
    return Scores


def _introduce_to(writer: Any) -> None:
    """A dumper of PyYAML has a table of its own once anybody has added a type to it."""
    if table := vars(writer).get("yaml_representers"):
        table.update({own: table[plain] for own, plain in ((Scores, dict), (Tasks, list)) if plain in table})
    for kind in writer.__subclasses__():
        _introduce_to(kind)


def have_former(tasks: Iterable[Any]) -> bool:
    return not all(str(name).isascii() for name in tasks)

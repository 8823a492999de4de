"""Lets a subclass of the estimator keep its own attributes, where the estimator has members with the same names."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Mapping
from typing import Any, Generic, Optional, TypeVar

SHORTHANDS = {"model": "model.type", "epochs": "train.epochs"}  # the parameters that stand for a key
SHARED_NAMES = (*SHORTHANDS, "workers", "device")  # the parameters whose names a subclass may use for its own attributes
_Value = TypeVar("_Value")


class Assignable(Generic[_Value]):
    """A property that gives way to an assigned value."""

    def __init__(self, read: Callable[[Any], _Value]) -> None:
        self._read, self.__doc__ = read, read.__doc__

    def __get__(self, instance: Any, owner: Any = None) -> _Value:
        return self if instance is None else self._read(instance)  # type: ignore[return-value]


class Shorthands:
    """In a subclass, `model`, `epochs`, `workers` and `device` are parameters only if Estimator.__init__() gets values for them."""

    model: Optional[str] = None
    epochs: Optional[float] = None
    workers: Optional[int] = None
    device: Optional[str] = None
    _passed: tuple[str, ...] = ()

    def _is_shorthand(self, name: str) -> bool:
        return name in self._passed or type(self).__module__ == "mtps.estimator"

    def _shorthand(self, name: str) -> Any:
        return getattr(self, name) if self._is_shorthand(name) else None

    def _take_shorthands(self, values: Mapping[str, Any]) -> None:
        for name, value in values.items():
            if value is not None or self._is_shorthand(name):
                setattr(self, name, value)
                self._passed = tuple(sorted({*self._passed, name}))

    def _find_passed(self, get_params: Callable[[], Mapping[str, Any]]) -> None:
        """Only running the constructor of a subclass shows which of its parameters it passes on."""
        with contextlib.suppress(Exception):  # set_params() takes values that the constructor may refuse
            self._passed = type(self)(**get_params())._passed

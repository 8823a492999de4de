"""Holds what the steps of one call of the package share, such as the warnings so far and a process of the program."""

from __future__ import annotations

import contextlib
import contextvars
from collections.abc import Callable, Hashable, Iterator
from typing import Any, Optional, TypeVar

_Value = TypeVar("_Value")
_current: contextvars.ContextVar[Optional[tuple[dict[Hashable, Any], contextlib.ExitStack]]]
_current = contextvars.ContextVar("call", default=None)


@contextlib.contextmanager
def scope() -> Iterator[contextlib.ExitStack]:
    """Marks one call, and gives the stack of what is closed at its end. A call within another is a part of that one."""
    with contextlib.ExitStack() as stack:
        call = _current.get() or ({}, stack)
        stack.callback(_current.reset, _current.set(call))
        yield call[1]


def value(key: Hashable, make: Callable[[], _Value]) -> _Value:
    """The call's value for this key, which is made at its first use. Outside a call it is always made anew."""
    call = _current.get()
    values = call[0] if call else {}
    if key not in values:
        values[key] = make()
    found: _Value = values[key]
    return found

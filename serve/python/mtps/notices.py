"""Gives each warning of the program once for a call of the package, which may run the program a dozen times."""

from __future__ import annotations

import contextlib
import contextvars
import re
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Optional

# A warning about a key begins with its place. Only the caller's own file is worth naming.
_PLACE = re.compile(r"^(--set|.*?:\d+:\d+): ")
_OWN_PLACE = re.compile(r"^(--set|(\.cache/mtps/configs/|.*?/mtps-\w{8}/).*?:\d+:\d+): ")
_KEY = re.compile(r"^data\.\w+(?=[: ])|(?<=rows (?:of|in) )data\.\w+(?![\w.])|row_weight(?= moves )")
_TABLE = re.compile(r"(the (?:joined file|side table) )?[^\s'(]*(\.cache/mtps/frames/\w+\.frame)")


@dataclass
class _Call:
    given: set[str] = field(default_factory=set)
    expected: list[str] = field(default_factory=list)
    names: dict[str, str] = field(default_factory=dict)
    rewords_errors: bool = False


_current: contextvars.ContextVar[Optional[_Call]] = contextvars.ContextVar("call", default=None)


def _call() -> _Call:
    return _current.get() or _Call()


@contextlib.contextmanager
def once() -> Iterator[None]:
    """Marks one call, as a block or a decorator. A call within another is a part of that one."""
    token = _current.set(_call())
    try:
        yield
    finally:
        _current.reset(token)


def expect(*phrases: str) -> None:
    """Leaves out the call's warnings with one of these phrases, because they describe what the caller has asked for."""
    _call().expected.extend(phrases)


def name(subjects: Iterable[str], argument: str) -> None:
    """The call's warnings name the argument in place of these keys and stored tables."""
    _call().names.update(dict.fromkeys(subjects, argument))


def reword_errors() -> None:
    """For a call whose configuration the caller has not seen. Otherwise an error points to the line of a key."""
    _call().rewords_errors = True


def of_error(text: str) -> str:
    return _in_callers_terms(text) if _call().rewords_errors else text


def _in_callers_terms(text: str) -> str:
    """A message without the files that the package has written."""
    names = _call().names
    text = _TABLE.sub(lambda found: "the side table" if found[1] else names.get(found[2], "the table"), text)
    return _KEY.sub(lambda found: names.get(found[0], found[0]), _OWN_PLACE.sub("", text))


def to_show(warning: str) -> Optional[str]:
    """None if the warning is expected, or has been given."""
    call, text = _call(), _PLACE.sub("", warning)
    if text in call.given or any(phrase in text for phrase in call.expected):
        return None
    call.given.add(text)
    return _in_callers_terms(warning)


def say(warning: str) -> None:
    """Gives a warning in place of the program's, and so on the same stream."""
    if text := to_show(warning):
        print(text, file=sys.stderr)

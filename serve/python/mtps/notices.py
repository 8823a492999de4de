"""Gives each warning of the program once for a call of the package, which may run the program a dozen times."""

from __future__ import annotations

import fnmatch
import inspect
import re
import warnings
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Optional

from mtps import per_call

# A warning about a key begins with its place. Only the caller's own file is worth naming.
_PLACE = re.compile(r"^(--set|.*?:\d+:\d+): ")
_OWN_PLACE = re.compile(r"^(--set|(\.cache/mtps/configs/|.*?/mtps-\w{8}/).*?:\d+:\d+): ")
_KEY = re.compile(r"^data\.\w+(?=[: ])|(?<=rows (?:of|in) )data\.\w+(?![\w.])|row_weight(?= moves )")
_TABLE = re.compile(r"(the (?:joined file|side table) )?[^\s'(]*(\.cache/mtps/frames/\w+\.frame)")


@dataclass
class _Call:
    given: set[str] = field(default_factory=set)
    expected: list[tuple[str, str]] = field(default_factory=list)  # causes and patterns of subjects
    left_out: set[str] = field(default_factory=set)  # the texts of the program's expected warnings
    names: dict[str, str] = field(default_factory=dict)
    remedies: dict[str, str] = field(default_factory=dict)  # the name of each, by its words
    heard: dict[str, dict[str, str]] = field(default_factory=dict)  # texts, by their cause and subject
    rewords_errors: bool = False


def _call() -> _Call:
    return per_call.value("notices", _Call)


once = per_call.scope  # as a block or a decorator


def expect(*causes: str, subject: str = "*") -> None:
    """Leaves out the call's warnings with one of these causes, because they describe what the caller has asked for.

    For a key without an effect, the cause is a name from common/config/needs/needs.def, or MODEL_TYPE.
    subject: a pattern of such keys"""
    _call().expected.extend((cause, subject) for cause in causes)


def _is_expected(cause: str, subject: str = "") -> bool:
    return any(cause == own and fnmatch.fnmatchcase(subject, pattern) for own, pattern in _call().expected)


def hear_cause(cause: str, subject: str, text: str) -> None:
    """Takes the cause of a message that the program is about to give."""
    _call().heard.setdefault(cause, {})[subject] = text
    if _is_expected(cause, subject):
        _call().left_out.add(text)


def heard(cause: str) -> dict[str, str]:
    """The text for each subject that the program has named with this cause."""
    return _call().heard.get(cause, {})


def remedies() -> dict[str, str]:
    """The words that the program has marked as remedies in this call, each with its name."""
    return _call().remedies


def is_left_out(line: str) -> bool:
    """Whether this line of the program's log is an expected warning."""
    return line.endswith(tuple(_call().left_out))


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


def _to_show(warning: str) -> Optional[str]:
    """The warning in the caller's terms, or None if the call has given it already."""
    call, text = _call(), _PLACE.sub("", warning)
    if text in call.given:
        return None
    call.given.add(text)
    return _in_callers_terms(warning)


def _depth() -> int:
    """The stacklevel at which the calling function's warning names the first line outside this package."""
    depth, frame = 0, inspect.currentframe()
    while frame and frame.f_globals.get("__name__", "").partition(".")[0] in (__package__, "contextlib"):
        depth, frame = depth + 1, frame.f_back
    return depth


def say(warning: str, cause: str = "") -> None:
    """Gives a warning of the program or the package once in a call, unless its cause is expected."""
    if not _is_expected(cause) and (text := _to_show(warning)):
        warnings.warn(text, stacklevel=_depth())

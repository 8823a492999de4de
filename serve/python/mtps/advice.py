"""Rewords the messages of `mtps init`, which name its options, for callers who pass arguments instead."""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Optional

_FLAGS = ("quick", "each_class")
_OF_ESTIMATOR = ("label", "user", "item", "group", "time", "ids", "join", "quick")
_OF_INIT = (*_OF_ESTIMATOR, "eval", "session", "event", "goal", "columns", "rows", "each_class", "dates")
# An option, and its value if that is a placeholder, a quoted text or an order of dates.
_OPTION = re.compile(r"(?<![^ (])--([a-z]+(?:-[a-z]+)*)(?: ([A-Z][A-Z=:]+\b|'[^']*'|(?:day|month)_first))?(:?)")


def for_init(text: str) -> str:
    return _with_arguments(text, _OF_INIT)


def for_estimator(text: str) -> Optional[str]:
    """None for the warning about test rows, because an estimator sets none aside."""
    return None if "the draft has no evaluation rows" in text else _with_arguments(text, _OF_ESTIMATOR)


def _with_arguments(text: str, own: Collection[str]) -> str:
    """own: the caller's arguments. Any other needs a call of mtps.init()."""

    def reword(found: re.Match[str]) -> str:
        name, value, colon = found[1].replace("-", "_"), found[2] or "", found[3]
        if name not in _OF_INIT:
            return found[0]
        if colon and not value:  # the place of an error
            return name + colon
        if name in _FLAGS:
            value = "True"
        elif value.endswith("_first") or (value[:1] != "'" and {*value} & {"=", ":"}):
            value = repr(value)
        argument = f"{name}={value or '...'}"
        return (argument if name in own else f"mtps.init({argument})") + colon

    return _OPTION.sub(reword, text)

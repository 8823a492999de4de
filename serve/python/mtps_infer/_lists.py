"""The arguments and the results of Model.recommend() and Model.similar()."""

from __future__ import annotations

import ctypes
import numbers
import operator
import os
from collections.abc import Mapping, Sequence
from typing import Any, Optional

from ._library import NO_ROW, Exploration, Found, Limit, Page, PageOptions, Scorer, Value, library, text_of

_DROP_SEEN = -2
_WORDS = ctypes.sizeof(Value) // 8  # of a value: its kind, n and u


class Recommendations(list[dict[str, Any]]):
    """The items of Model.recommend() or Model.similar(), best first. `by` names the score that has ordered them.
    `retrieved_by` is "model", or "popularity" for a user whom the model does not know.
    `next` is the `after` of the next page, and `first_position` counts from 1 over all pages.
    `seed` repeats an explored list, and is None for any other.
    `absent_inputs` names the inputs that the call has not given, and that were scored as missing."""

    __module__ = "mtps_infer"

    by: str
    retrieved_by: str
    next: str
    first_position: int
    seed: Optional[int]
    absent_inputs: list[str]


def count(what: str, value: Any) -> int:
    if operator.index(value) < 0:
        raise ValueError(f"{what}: expected a whole number that is not negative, not {value}")
    return min(operator.index(value), NO_ROW)


def encoded(what: str, text: Any) -> Any:
    """A text as the library takes it; None stays None."""
    if text is not None and not isinstance(text, str):
        raise TypeError(f"{what}: a text is expected, not {type(text).__name__}")
    if text and "\0" in text:
        raise ValueError(f"{what}: the text contains a NUL character")
    return None if text is None else text.encode("utf-8", "surrogateescape")


def keeps_seen(keep_seen: bool, drop_seen: bool) -> int:
    if keep_seen and drop_seen:
        raise ValueError("keep_seen and drop_seen are opposites; set only one of them")
    return _DROP_SEEN if drop_seen else int(bool(keep_seen))


def exploration(members: Any) -> Exploration:
    if not isinstance(members, Mapping):
        raise TypeError(f"explore: a mapping is expected, not {type(members).__name__}; {{}} explores with the defaults")
    how: Exploration = library().mtps_default_exploration()
    how.seed = int.from_bytes(os.urandom(8), "little") >> 11  # as many bits as a float holds
    for name, value in members.items():
        if name not in ("temperature", "new_share", "new_if", "seed"):
            raise ValueError(f"explore: {name}: there is no such member; it has temperature, new_share, new_if and seed")
        if value is None:
            continue
        if name == "new_if":
            how.new_if = encoded("explore: new_if", value)
            continue
        if name == "seed" and not (isinstance(value, numbers.Integral) and 0 <= int(value) < 2**63):
            raise ValueError(f"explore: {name}: expected a whole number from 0 to 2^63 - 1, not {value!r}")
        if not isinstance(value, numbers.Real):
            raise TypeError(f"explore: {name}: expected a number, not {type(value).__name__}")
        setattr(how, name, value)
    return how


def limits(max_per: Any) -> ctypes.Array[Limit]:
    if not isinstance(max_per or {}, Mapping):
        raise TypeError(f"max_per: a mapping from columns to numbers is expected, not {type(max_per).__name__}")
    listed = [Limit(encoded("max_per", column), count("max_per", most)) for column, most in (max_per or {}).items()]
    return (Limit * len(listed))(*listed)


def by_name(names: Sequence[str], columns: Sequence[Any]) -> list[dict[str, float]]:
    """A dict for each row of these columns of scores."""
    rows = [{names[0]: score} for score in columns[0]]
    for name, column in zip(names[1:], columns[1:]):  # noqa: B905 (Python 3.9 lacks strict)
        for row, score in zip(rows, column):  # noqa: B905
            row[name] = score
    return rows


def columns_of(scores: Any, width: int) -> list[Any]:
    return [scores[k::width] for k in range(width)]


def items_of(found: Found) -> list[str]:
    """Slices of one pointer are several times as fast as a call of ctypes for each id."""
    words = ctypes.cast(found.items, ctypes.POINTER(ctypes.c_int64))[: _WORDS * found.n]
    base, texts = ctypes.addressof(found), ctypes.cast(ctypes.pointer(found), ctypes.POINTER(ctypes.c_char))
    spans = zip(words[2::_WORDS], words[1::_WORDS])  # noqa: B905
    return [text_of(texts[at - base : at - base + n]) for at, n in spans]  # type: ignore[arg-type]


def last_list(scorer: Scorer, found: Found, options: PageOptions, names: Sequence[str]) -> Recommendations:
    page, scores = Page(), by_name(names, columns_of(found.scores[: found.n * len(names)], len(names)))
    scorer.lib.mtps_last_page(scorer.pointer, page)
    result = Recommendations([{"id": item, "scores": row} for item, row in zip(items_of(found), scores)])  # noqa: B905
    result.by, result.retrieved_by = names[found.by], "popularity" if found.is_popular else "model"
    result.next, result.first_position = page.next.decode(), page.first_position
    result.seed = options.explore.contents.seed if options.explore else None
    if options.explore:
        for i, item in enumerate(result):
            item["probability"] = page.probabilities[i]
    return result

"""Names the columns that a training call of the estimator was given, but does not use."""

from __future__ import annotations

import fnmatch
import re
import warnings
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from mtps import inputs
from mtps.config import texts

OF_DRAFT = "ids=[COLUMN] keeps a column as an id, and a config of your own can read it in any way"
OF_CONFIG = "add a feature to config, or leave out such columns"
OF_HOT_START = "it keeps the features that fit() has chosen, so call fit() again, or leave out such columns"

# The keys of a configuration whose values are columns, or expressions of columns.
_READING_KEY = re.compile(
    "as_of|by|column|cross|duration|expr|group|holdout|item|key|label|loss_expression|match|mean|of|once_per"
    "|present|row_weight|seen|sum|time|user|value|vectors|where"
)


def _expressions(tree: Any, key: str = "") -> Iterator[str]:
    if isinstance(tree, Mapping):
        for name, value in tree.items():
            yield from _expressions(value, name)
    elif isinstance(tree, list):
        for value in tree:
            yield from _expressions(value, key)
    elif isinstance(tree, str) and _READING_KEY.fullmatch(key):
        yield tree


def among(columns: Iterable[str], used: Sequence[str], settings: Mapping[str, Any]) -> list[str]:
    """used: the inputs of scoring. Training also reads labels, weights, filters and the like."""
    read = "\n".join(_expressions({**settings, "model": None}))
    plain = [f for f in settings.get("features", ()) if not any(map(f.get, ("column", "cross", "expr", "except")))]
    patterns = [str(name) for feature in plain for name in texts(feature.get("names") or feature.get("name", ()))]
    groups = [pattern for pattern in patterns if re.search(r"[*?[]", pattern)]
    known = {*inputs.holders(used), *({*patterns} - {*groups})}
    return [
        column
        for column in dict.fromkeys(columns)
        if column not in known
        and not any(fnmatch.fnmatchcase(column, pattern) for pattern in groups)
        and not (column in read and re.search(rf"(?<![\w.]){re.escape(column)}(?![\w(])", read))
    ]


def warn(columns: Sequence[str], reasons: Mapping[str, str], remedy: str) -> None:
    if columns:
        named = ", ".join(f"'{name}'" + (f" ({reasons[name]})" if name in reasons else "") for name in columns)
        warnings.warn(f"the model does not use the column{'s' * (len(columns) > 1)} {named}; {remedy}", stacklevel=5)

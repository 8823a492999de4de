"""Lets a run read a frame whose columns are 0, 1 and so on, which Estimator.fit() has named x0, x1 and so on."""

from __future__ import annotations

import re
from typing import Any, Optional

from mtps import tables
from mtps.config import Data, settings_of
from mtps_infer import _names


def with_input_names(data: Optional[Data], config: str) -> Any:
    """Adds to a table each numbered column under the name of its input. Other data stays as it is."""
    data = tables.as_table(data)
    given = [str(name) for name in tables.names_of(data)] if tables.is_table(data) else []
    if not any(map(str.isdecimal, given)):
        return data
    settings = settings_of(config)
    if settings["data"].get("joins"):  # a side table may have the column x0
        return data
    inputs = _names.numbered_inputs(re.findall(r"\bx\d+\b", str(settings["features"])))
    lacking = [name for name in given if inputs.get(name, name) not in given]
    if not lacking:
        return data
    table = tables.columns_of(data)
    return table.with_columns({inputs[name]: table[name] for name in lacking})

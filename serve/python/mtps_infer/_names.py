"""The names of an estimator's inputs and tasks."""

import re
from collections.abc import Iterable


def numbered_inputs(names: Iterable[str]) -> dict[str, str]:
    """The input for each numbered column of a frame, such as x0 for 0. It is empty unless all inputs are so named."""
    inputs = {name[1:]: name for name in names}
    return inputs if all(re.fullmatch(r"x\d+", name) for name in inputs.values()) else {}


class Tasks(list[str]):
    """Stored pickles of estimators import this type for their `tasks_`."""

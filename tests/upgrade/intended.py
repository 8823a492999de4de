"""The intended differences from the last release. After a release, raise RELEASE and empty the list."""

import re
from collections.abc import Callable
from dataclasses import dataclass

RELEASE = "0.10.0"


@dataclass
class Intended:
    reason: str
    steps: str  # a regular expression for the whole name of the step
    facts: str  # the same for the facts that may differ
    applies: Callable  # takes what the step has drawn and the old and the new facts, and looks for the cause itself

    def excuses(self, step, fact, old, new):
        return re.fullmatch(self.steps, step) and re.fullmatch(self.facts, fact) and self.applies(old.drawn, old.facts, new.facts)


INTENDED = [
]

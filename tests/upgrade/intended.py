"""The intended differences from the last release. After a release, raise RELEASE and empty both lists."""

import re
from collections.abc import Callable
from dataclasses import dataclass

RELEASE = "0.14.0"


@dataclass
class Intended:
    """A difference with its reason. It never excuses a worse outcome (outcomes.py)."""

    reason: str
    steps: str  # a regular expression for the whole name of the step
    facts: str  # the same for the facts that may differ
    applies: Callable  # takes what the step has drawn and the old and the new facts, and looks for the cause itself

    def excuses(self, step, fact, old, new):
        return re.fullmatch(self.steps, step) and re.fullmatch(self.facts, fact) and self.applies(old.drawn, old.facts, new.facts)


@dataclass
class Price:
    """A worse outcome that was accepted, with its size, when its change was decided."""

    reason: str
    steps: str
    harms: str  # a regular expression for the whole name of the harm, such as r"predict: true AUC\.like"
    applies: Callable  # as above
    most_auc_loss: float = 0

    def covers(self, harm, old, new):
        return (re.fullmatch(self.steps, harm.step) and re.fullmatch(self.harms, harm.name)
                and harm.auc_loss <= self.most_auc_loss and self.applies(old.drawn, old.facts, new.facts))


def matching(facts, pattern):
    return {name for name in facts if re.fullmatch(pattern, name)}


def added(reason, steps, facts, is_drawn=lambda drawn: True):
    """An entry for facts that may appear. Those that the release has must stay as they are."""
    return Intended(reason, steps, facts,
                    lambda drawn, old, new: is_drawn(drawn) and all(old[name] == new.get(name) for name in matching(old, facts)))


INTENDED = []
PRICES = []

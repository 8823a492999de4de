"""The intended differences from the last release. After a release, raise RELEASE, and remove its causes and entries."""

import re
from collections.abc import Callable
from dataclasses import dataclass

RELEASE = "0.16.0"


@dataclass
class Intended:
    """A difference with its reason. It never excuses a worse outcome (outcomes.py)."""

    reason: str
    steps: str  # a regular expression for the whole name of the step
    facts: str  # the same for the facts that may differ
    applies: Callable  # takes the step's old and new Record and the fact's name, and looks for the cause itself

    def excuses(self, step, fact, old, new):
        return re.fullmatch(self.steps, step) and re.fullmatch(self.facts, fact) and self.applies(old, new, fact)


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
                and harm.auc_loss <= self.most_auc_loss and self.applies(old, new, harm.name))


def matching(facts, pattern):
    return {name for name in facts if re.fullmatch(pattern, name)}


def says(record, pattern):
    return matching(record.facts, rf".*?: says .*({pattern}).*")


def added(reason, steps, facts):
    """An entry for facts that may appear. Those that the release has must stay as they are."""
    return Intended(reason, steps, facts, lambda old, new, fact: fact not in old.facts)


def removed(reason, steps, facts):
    """An entry for facts that may vanish."""
    return Intended(reason, steps, facts, lambda old, new, fact: fact not in new.facts)


def reworded(reason, steps, facts, *ignored):
    """An entry for texts that the other release has too, except for the ignored patterns."""
    def rest(text):
        return re.sub("|".join(ignored), "", text)

    def has_twin(old, new, fact):
        other = (new if fact in old.facts else old).facts
        return fact not in other and rest(fact) in map(rest, other)
    return Intended(reason, steps, facts, has_twin)


def changed(*keys):
    """The cause that the runs of the two releases have stored other values for a key, which is a regular expression."""
    return lambda old, new, _=None: any(old.settings[key] != new.settings.get(key, old.settings[key])
                                        for key in matching(old.settings, "|".join(keys)))


def task_of(record, fact):
    """The task of a score or a metric. Lists of results name it in each element."""
    if found := re.match(r".*\.(task_statistics|old_tasks)\.\d+\.", fact):
        return record.facts.get(found[0] + "task")
    return (re.search(r"(?:scores(?: in [^.]*)?|eval|valid|calibration|tasks)\.([^.]+)", fact) or [None, None])[1]


# ---- the causes of the differences from RELEASE

INTENDED = []
PRICES = []

"""Finds, measures and describes the differences between two records."""

import math
import re
from dataclasses import dataclass

MOST_LINES = 4  # for one kind of fact of one command
MAIN_METRICS = ("logloss", ".auc", "rmse")


def distance(old, new):
    """Absolute up to 1, and relative above. It is infinite unless both values are finite numbers."""
    if old == new:
        return 0
    try:
        size = abs(float(new) - float(old)) / max(1, abs(float(old)))
    except (TypeError, ValueError):
        return math.inf
    return math.inf if math.isnan(size) else size


@dataclass
class Difference:
    name: str
    old: object  # None if that release lacks the fact
    new: object

    @property
    def kind(self):
        """Such as "train: decisions"."""
        return re.match(r".*?: (says|[^.]*)", self.name)[0]

    @property
    def is_message(self):
        return self.kind.endswith(": says")

    @property
    def may_last(self):
        """Whether later steps may differ because of it. A message or an added member of a result is only output."""
        return not self.is_message and not (self.kind.endswith(": result") and self.old is None)

    def distances(self):
        if isinstance(self.old, tuple) and isinstance(self.new, tuple) and len(self.old) == len(self.new):
            return list(map(distance, self.old, self.new))
        return []

    @property
    def size(self):
        if self.kind.endswith(": digest") and self.old and self.new:
            return 0  # the scores tell how far the models are apart
        if distances := self.distances():
            return sum(distances) / len(distances)
        return distance(self.old, self.new) if float in (type(self.old), type(self.new)) else math.inf

    def __str__(self):
        if self.is_message:
            return self.name.replace(": says ", ": now says: " if self.new else ": no longer says: ", 1)
        if distances := self.distances():
            count = f"{self.name}: {sum(map(bool, distances))} of {len(distances)} differ"
            return count + f", by {self.size:.2g} on average and {max(distances):.2g} at most" * math.isfinite(self.size)
        old, new = ("absent" if v is None else f"{len(v)} values" if isinstance(v, tuple) else v for v in (self.old, self.new))
        if 0 < self.size < math.inf:
            return f"{self.name}: {float(old):.5g} -> {float(new):.5g} ({float(new) - float(old):+.2g})"
        return f"{self.name}: {old} -> {new}"


def between(old, new):
    return [Difference(name, old.get(name), new.get(name)) for name in old | new if old.get(name) != new.get(name)]


def importance(d):
    return d.name.endswith(MAIN_METRICS), None not in (d.old, d.new), d.size


def lines(differences, shows_all):
    """The most important differences of each kind."""
    for kind in dict.fromkeys(d.kind for d in differences):
        own = sorted((d for d in differences if d.kind == kind), key=importance, reverse=True)
        shown = own if shows_all else own[:MOST_LINES]
        yield from map(str, shown)
        if len(own) > len(shown):
            yield f"{kind}: and {len(own) - len(shown)} more"

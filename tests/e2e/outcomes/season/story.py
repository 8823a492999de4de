"""What a seed draws for one season: how the log arrives, what happens on which night, and which model is trained."""

import dataclasses
import random

NIGHTS = 7
KINDS = {
    "arrival": ("folder", "new-file", "window", "export", "untimed-export", "event-log"),
    "everyday": ("late-rows", "late-labels", "late-positives", "wrong-clocks", "placeholders"),
    "mishap": ("missed-night", "lost-clicks", "inverted-clicks", "error-page", "lost-likes", "doubled-day", "cut-table",
               "blank-table", "corrected-labels", "compaction", "renamed-files", "other-unit", "damaged-run", "rollback",
               "upgrade"),
    "change": ("new-task", "new-task-with-history", "new-column", "retired-column", "erasure", "take-down"),
    "model": ("plain", "counters", "funnel", "feed", "draft"),
    "loss": ("mse", "huber", "log_mse", "tweedie", "weighted_logistic", "completion"),
    "way": ("hot", "anew", "followed"),
    "option": ("count-test", "sampled-negatives"),
}
EVENTS = KINDS["mishap"] + KINDS["change"]
WEIGHTS = {"arrival": (3, 1, 1, 1, 1, 1), "model": (2, 4, 2, 2, 2), "way": (12, 1, 1)}
COUNTS = {"mishap": (1, 2, 2, 3), "change": (0, 1, 1, 2)}  # the other groups have one kind
# So many nights have broken input. A broken day is first a test, then a training file, and then repaired.
BROKEN_NIGHTS = {"lost-clicks": 2, "inverted-clicks": 2, "error-page": 2, "lost-likes": 3, "doubled-day": 1, "cut-table": 1,
                 "blank-table": 1}
# Each key cannot happen together with its values.
EXCLUDES = {
    # No old file is there to have it.
    "new-file": {"late-labels", "anew", "new-task-with-history", "corrected-labels", "renamed-files"},
    "untimed-export": {"counters", "feed", "draft", "count-test", "wrong-clocks"},  # these need times
    "event-log": {"late-positives", "draft"},
    "late-labels": {"late-positives"},
    "doubled-day": set(KINDS["arrival"][1:]),  # counters can take rows back only while all files are there
    "compaction": set(KINDS["arrival"][1:5]),
    "renamed-files": {"export", "untimed-export"},
    "new-task": {"new-task-with-history"},
    "new-column": {"retired-column"},
    "draft": {"new-column", "retired-column"},
    "upgrade": {"tweedie"},  # release 0.7.0 lacks that loss
    # A followed job reads each file once, has no test, and keeps its model.
    "followed": {*KINDS["arrival"][1:], *KINDS["mishap"][1:], *KINDS["change"][:4], "late-labels", "draft", "count-test"},
}


@dataclasses.dataclass(frozen=True)
class Story:
    seed: int
    kinds: frozenset
    nights: dict  # on which each event begins

    def __contains__(self, kind):
        return kind in self.kinds

    def __str__(self):
        return " ".join(kind + (f"@{self.nights[kind]}" if kind in self.nights else "")
                        for kinds in KINDS.values() for kind in kinds if kind in self)

    def of(self, group):
        return next((kind for kind in KINDS[group] if kind in self), None)

    def begins(self, kind, night):
        return self.nights.get(kind) == night

    def has_begun(self, kind, night):
        return self.nights.get(kind, NIGHTS + 1) <= night

    def breaks(self, kind, night):
        return self.has_begun(kind, night) and not self.has_begun(kind, night - BROKEN_NIGHTS[kind])

    def is_sound(self, night):
        return not any(self.breaks(kind, night) for kind in BROKEN_NIGHTS)

    def settled_nights(self):
        """Those that come two nights after an event or its repair, with no other event in between."""
        busy = {night + k for kind, night in self.nights.items() for k in range(BROKEN_NIGHTS.get(kind, 0) + 1)}
        return sorted(night + 2 for night in busy if busy.isdisjoint({night + 1, night + 2})) or [NIGHTS]

    def tidy(self):
        """The same model on the same kind of log, without any event."""
        return Story(self.seed, self.kinds - set(EVENTS), {})


def is_possible(kinds):
    has_catalogue = "take-down" not in kinds or "feed" in kinds
    return has_catalogue and not any(kind in kinds and others & kinds for kind, others in EXCLUDES.items())


def draw_nights(kinds, rng):
    """Every mishap is repaired two nights before the end, and three nights follow each change."""
    nights = {}
    for kind in (kind for kind in EVENTS if kind in kinds):
        first = 3 if kind in ("damaged-run", "rollback", *KINDS["change"]) else 2
        last = NIGHTS - 3 if kind in ("upgrade", *KINDS["change"]) else NIGHTS - 2 - BROKEN_NIGHTS.get(kind, 0)
        nights[kind] = rng.randint(first, last)
    removal = nights.get("erasure") or nights.get("take-down")
    for kind in ("cut-table", "blank-table"):
        if removal and kind in nights:
            nights[kind] = removal
    return nights


def draw(seed, wanted, unwanted):
    """Draws the way and the model first, so that those with few possible mishaps keep their share."""
    rng = random.Random(seed)
    for _ in range(1000):
        kinds = set(wanted)
        for group in ("way", "model", "arrival", "mishap", "change", "loss"):
            weights = dict(zip(KINDS[group], WEIGHTS.get(group, [1] * len(KINDS[group])), strict=True))
            for _ in range(rng.choice(COUNTS.get(group, (1,))) - len(kinds & set(KINDS[group]))):
                choices = [kind for kind in KINDS[group] if kind not in unwanted | kinds and is_possible(kinds | {kind})]
                kinds.update(rng.choices(choices, [weights[kind] for kind in choices]) if choices else ())
        for kind in rng.sample(KINDS["everyday"] + KINDS["option"], 7):
            share = 0.6 if kind == "count-test" else 0.25
            if rng.random() < share and kind not in unwanted and is_possible(kinds | {kind}):
                kinds.add(kind)
        if is_possible(kinds) and all(kinds & set(KINDS[group]) for group in ("way", "model", "arrival", "loss")):
            return Story(seed, frozenset(kinds), draw_nights(kinds, rng))
    raise SystemExit(f"no season can have all of {sorted(wanted)}")

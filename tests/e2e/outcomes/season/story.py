"""What a seed draws for one season: how the log arrives, what goes wrong, and which model is trained."""

import dataclasses
import random

KINDS = {
    "arrival": ("folder", "new-file", "window", "export", "untimed-export", "event-log"),
    "everyday": ("late-rows", "late-labels", "late-positives", "wrong-clocks", "placeholders"),
    "mishap": ("missed-night", "lost-clicks", "inverted-clicks", "error-page", "other-unit", "damaged-run", "rollback",
               "upgrade"),
    "change": ("new-task", "new-task-with-history", "new-column", "erasure", "take-down"),
    "model": ("plain", "counters", "funnel", "feed", "draft"),
    "loss": ("mse", "huber", "log_mse", "tweedie", "weighted_logistic", "completion"),
    "way": ("hot", "anew", "followed"),
    "option": ("count-test", "sampled-negatives"),
}
WEIGHTS = {"model": (2, 4, 2, 2, 1), "way": (8, 1, 1)}
# Each key cannot happen together with its values.
EXCLUDES = {
    "new-file": {"late-labels", "anew", "new-task-with-history"},  # no old file is there to have it
    "untimed-export": {"counters", "feed", "draft", "count-test", "wrong-clocks"},  # these need times
    "event-log": {"late-positives", "draft"},
    "late-labels": {"late-positives"},
    "draft": {"new-column"},
    "upgrade": {"tweedie"},  # release 0.7.0 lacks that loss
    # A followed job reads each file once, has no test, and keeps its model.
    "followed": {*KINDS["arrival"][1:], *KINDS["mishap"][1:], *KINDS["change"][:3], "late-labels", "draft",
                 "count-test"},
}


@dataclasses.dataclass(frozen=True)
class Story:
    seed: int
    kinds: frozenset
    mishap_night: int
    change_night: int

    def __contains__(self, kind):
        return kind in self.kinds

    def __str__(self):
        return " ".join(kind for kinds in KINDS.values() for kind in kinds if kind in self)

    def of(self, group):
        return next((kind for kind in KINDS[group] if kind in self), None)

    def tidy(self):
        """The same model and the same changes, on a log that arrives complete and in time."""
        kinds = self.kinds - {*KINDS["everyday"], *KINDS["mishap"]}
        if "anew" not in self:  # a model that is trained anew can know only what its files have
            kinds = kinds - set(KINDS["arrival"]) | {"folder"}
        return dataclasses.replace(self, kinds=kinds)


def is_possible(kinds):
    has_catalogue = "take-down" not in kinds or "feed" in kinds
    return has_catalogue and not any(kind in kinds and others & kinds for kind, others in EXCLUDES.items())


def draw(seed, wanted, unwanted):
    """Draws the way and the model first, so that those with few possible mishaps keep their share."""
    rng = random.Random(seed)
    for _ in range(1000):
        kinds = set(wanted)
        for group in ("way", "model", "arrival", "mishap", "change", "loss"):
            weights = dict(zip(KINDS[group], WEIGHTS.get(group, [1] * len(KINDS[group])), strict=True))
            choices = [kind for kind in KINDS[group] if kind not in unwanted and is_possible(kinds | {kind})]
            is_left_out = group in ("mishap", "change") and rng.random() < 0.15
            if choices and not is_left_out and kinds.isdisjoint(KINDS[group]):
                kinds.update(rng.choices(choices, [weights[kind] for kind in choices]))
        for kind in rng.sample(KINDS["everyday"] + KINDS["option"], 7):
            share = 0.6 if kind == "count-test" else 0.25
            if rng.random() < share and kind not in unwanted and is_possible(kinds | {kind}):
                kinds.add(kind)
        if is_possible(kinds) and all(kinds & set(KINDS[group]) for group in ("way", "model", "arrival", "loss")):
            return Story(seed, frozenset(kinds), rng.choice((2, 3)), rng.choice((3, 4, 5)))
    raise SystemExit(f"no season can have all of {sorted(wanted)}")

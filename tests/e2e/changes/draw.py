"""What a seed draws: a model, one or two changes, and the settings of two or three runs."""

import copy
import random
from typing import NamedTuple

import changes
from log import DAYS

BASE = {
    "run": {
        "files": {"day1.csv": DAYS[1]},  # the blocks of each training file
        # holdout: it tests on data.holdout, and not on data.eval.
        # held_out: the blocks of that holdout (default: the last one).
        # test_files: as `files`, for data.eval (default: later rows).
        # all_learnt: no test row is new to the model, so the run must say that its figures are not held out.
        # drowned: one task has drowned the source's others, which keep their poor scores unless there are new rows.
        # overfits: it repeats rows that it remembers, as in a second epoch, so a cold start may be better.
        # counters: it has the counters below, and their features.
        # until, follows, verbose: it gets --until, --follow or --verbose.
    },
    "version": 2,
    "cluster": {"threads": 1},
    "data": {
        "train": "log",
        "time": "ts",
        "counters": {"shown": {"of": "user"}, "rate": {"of": "slot", "mean": "click", "smooth": 10, "prior": 0.5}},
    },
    "features": {
        "user": {},
        "item": {"key": "uint64"},
        "slot": {},
        "price": {"kind": "dense", "transform": ["standardize"]},
        "shown": {"kind": "dense", "expr": "shown / 10000"},
        "rate": {"kind": "dense"},
    },
    "tables": {"default": {"dim": 8}},
    "tasks": {"click": {"label": "click"}, "like": {"label": "like"}},
    "train": {"batch_size": 64},
}
_CHOICES = {
    "model": [
        {"type": "share_bottom", "bottom": {"layers": [16]}, "towers": {"layers": []}},
        {"type": "mmoe", "experts": {"count": 2, "layers": [16]}, "towers": {"layers": []}},
    ],
    changes.SPARSE: [{name: {"lr": 0.1}} for name in ("adagrad", "rowwise_adagrad", "ftrl")] + [{"adam": {"lr": 0.02}}],
    changes.DENSE: [{"adam": {"lr": 0.01}}, {"adagrad": {"lr": 0.05, "initial_accumulator": 1e-4}}],
    "hot_start.mode": ["sparse", "sparse+shared", "all", "all"],
    "run.holdout": [False, False, False, True],
    "run.counters": [False, True],
}
# Seeds take their first changes in turn from this order, so that any few of them differ in kind.
_ORDER = random.Random(0).sample(changes.ALL, len(changes.ALL))


class Draw(NamedTuple):
    changes: list
    earlier: list  # the settings of one run, or of two, of which the second is a hot start
    new: dict
    unchanged: dict  # the new run with its own files, but with the earlier settings

    @property
    def resumes(self):
        return self.changes[0].resumes


def edited(settings, *edits):
    settings = copy.deepcopy(settings)
    for path, value in (entry for edit in edits for entry in edit.items()):
        *sections, key = path.split(".")
        place = settings
        for section in sections:
            place = place.setdefault(section, {})
        if value is None:
            place.pop(key, None)
        else:
            place[key] = copy.deepcopy(value)
    return settings


def _at_half_rates(settings):
    if not isinstance(settings, dict):
        return settings
    return {key: value / 2 if key == "lr" else _at_half_rates(value) for key, value in settings.items()}


def _go_together(a, b):
    """Two changes may need the same setting, but neither may alter a key of the other."""
    if a is b or a.resumes != b.resumes or set(a.topic.split()) & set(b.topic.split()):
        return False
    shared = {key for key in a.before.keys() & b.before.keys() if a.before[key] == b.before[key]}
    shared -= a.after.keys() | b.after.keys()
    for x in a.before | a.after:
        for y in b.before | b.after:
            overlap = f"{x}.".startswith(f"{y}.") or f"{y}.".startswith(f"{x}.")
            if overlap and not (x == y and x in shared):
                return False
    return True


def draw(seed):
    rng = random.Random(seed)
    first = _ORDER[seed % len(_ORDER)]
    drawn = [first]
    if rng.random() < 0.6:  # A refusal would hide the first change.
        drawn.append(rng.choice([c for c in changes.ALL if c.outcome != changes.REFUSED and _go_together(first, c)]))
    chosen = {"seed": seed} | {key: rng.choice(values) for key, values in _CHOICES.items()}
    if rng.random() < 0.25:
        chosen |= changes.EARLY_STOP
    if first.resumes and rng.random() < 0.6:
        chosen["run.until"] = rng.randint(1, 45)
    before = edited(BASE, chosen, *(c.before for c in drawn))
    earlier = [before]
    if rng.random() < 0.2 or any(c.oldest for c in drawn):
        first_day = {"run.files": {"day0.csv": DAYS[0]}, "run.until": None}
        earlier.insert(0, edited(before, first_day, *(c.oldest for c in drawn)))
    onwards = {"run.until": None} if first.resumes else {"run.files": {"day2.csv": DAYS[2]}}
    new = edited(before, onwards, *(c.after for c in drawn))
    unchanged = edited(before, {"run": new["run"], "hot_start.mode": new["hot_start"]["mode"]})
    if len(drawn) > 1:  # The chance in another seed must not count as the cost of the other change.
        unchanged["seed"] = new["seed"]
    if any(c.relearns for c in drawn) and new["hot_start"]["mode"] == "all":
        unchanged["hot_start"]["relearn"] = True  # Otherwise only the changed run would pay for a second pass.
    if "schedule" in new["train"].keys() - before["train"].keys():
        unchanged = _at_half_rates(unchanged)  # A cosine decay halves the mean rate, so a short run learns less.
    return Draw(drawn, earlier, new, unchanged)

"""What people change between two runs, and what they may expect of each change.

Settings are written as for --set, on top of BASE in draw.py, and None removes a key. Features and counters are
addressed by their names. The keys under `run` belong to the test; draw.py explains them.
"""

import dataclasses
import enum

from log import DAYS


class Outcome(enum.IntEnum):
    """If two changes touch one part, the higher outcome holds."""

    CARRIED = 0
    CONVERTED = 1
    RESET = 2
    REFUSED = 3


CARRIED, CONVERTED, RESET, REFUSED = Outcome


@dataclasses.dataclass
class Change:
    name: str
    resumes: bool  # Otherwise the new run is a hot start.
    outcome: Outcome
    parts: list  # that have this outcome in a hot start; the others of check.PARTS must be carried
    after: dict  # settings of the new run
    before: dict = dataclasses.field(default_factory=dict)  # settings of all runs
    oldest: dict = dataclasses.field(default_factory=dict)  # settings of the first run in a chain of three
    unchecked: str = ""  # parts for which several outcomes are right
    says: str = ""  # a pattern that the new run must log
    model: str = "uninterrupted"  # A resume gives the model of such a run, the "earlier" model, or an "other".
    relearns: bool = False  # The model counts as changed, so the hot start also trains on learnt rows.
    topic: str = ""  # words; two changes of a draw share neither such a word nor a key


ALL = []


def hot(name, outcome, parts, after, before=None, **more):
    ALL.append(Change(name, False, outcome, parts.split(), after, before or {}, **more))


def resume(name, outcome, after, before=None, **more):
    ALL.append(Change(name, True, outcome, [], after, before or {}, **more))


SPARSE, DENSE = "tables.default.optimizer", "train.optimizer"
ADAGRAD = {SPARSE: {"adagrad": {"lr": 0.1}}}
FTRL = {SPARSE: {"ftrl": {"lr": 0.1}}}
MODE_ALL = {"hot_start.mode": "all"}
HOLDOUT, TEST_FILE = {"run.holdout": True}, {"run.holdout": False}
FINISHED = {"run.until": None}
EARLY_STOP = {"data.valid": {"fraction": 0.1}, "train.early_stop": {"metric": "logloss"}}
NO_EARLY_STOP = dict.fromkeys(EARLY_STOP)
LISTS = {"data.group": "floor(ts / 8)"}
COUNTERS = {"run.counters": True}
WATCH = {"tasks.watch": {"label": "seconds", "loss": "mse", "standardize": False}} | NO_EARLY_STOP
# With an id for each row, the model remembers labels, and is far too good on rows that it has learnt.
MEMORY = {
    "features.request": {"column": "ts"},
    "tables.request": {"optimizer": {"adagrad": {"lr": 0.5}}},
}

# ---- hot starts: tasks and the scale of gradients ----

GRADIENTS = {"topic": "gradients", "unchecked": "optimiser/dense"}
NEW_TASK = {"topic": "gradients"}
# The topic `learnt` is what a run does with learnt rows.
# A decay leaves a restarted tower or a drowned model too little of a holdout's training.
OTHER_WEIGHT = GRADIENTS | {"topic": "gradients learnt"}
OTHER_LABEL = GRADIENTS | {"topic": "gradients learnt decay"}
DROWNED = {"run.drowned": True}
RECOVERS = GRADIENTS | {"topic": "gradients decay"}
hot("task added", CARRIED, "", {"tasks.share": {"label": "share"}}, **NEW_TASK)
hot("task removed", CARRIED, "", {"tasks.like": None}, **GRADIENTS)
hot("regression removed", RESET, "optimiser/sparse", {"tasks.watch": None, "hot_start.mode": "sparse"} | DROWNED,
    WATCH | ADAGRAD, **RECOVERS)
hot("regression without weight", RESET, "optimiser/sparse", {"tasks.watch.weight": 0, "hot_start.mode": "sparse"} | DROWNED,
    WATCH | ADAGRAD, **RECOVERS)
hot("heavy task removed", CONVERTED, "optimiser/sparse", {"tasks.share": None} | DROWNED,
    {"tasks.share": {"label": "share", "weight": 100}} | ADAGRAD, **RECOVERS)
hot("lighter tasks", CONVERTED, "optimiser/sparse", {"tasks.click.weight": 1, "tasks.like.weight": 1},
    {"tasks.click.weight": 8, "tasks.like.weight": 8} | ADAGRAD, **GRADIENTS)
hot("row weight removed", RESET, "optimiser/sparse", {"tasks.like.row_weight": None},
    {"tasks.like.row_weight": "price"} | ADAGRAD, **OTHER_WEIGHT)
hot("list loss added", CARRIED, "", {"tasks.click.list_weight": 2} | LISTS, MODE_ALL | ADAGRAD, relearns=True,
    **OTHER_WEIGHT)
hot("list loss removed", RESET, "optimiser/sparse", {"tasks.click.list_weight": 0} | DROWNED,
    {"tasks.click.list_weight": 50} | LISTS | ADAGRAD, **OTHER_WEIGHT)
hot("larger batch", CONVERTED, "optimiser/sparse", {"train.batch_size": 128}, {"train.batch_size": 16} | ADAGRAD,
    **GRADIENTS)
hot("other label", RESET, "tower/click optimiser/sparse", {"tasks.click.label": "share"}, MODE_ALL | ADAGRAD, **OTHER_LABEL)
hot("label rewritten and declared", CARRIED, "",
    {"tasks.click.label": "click", "hot_start.rename": {"task/click": "task/click"}},
    {"tasks.click.label": "click > 0"} | MODE_ALL)
hot("other label under an old rename", RESET, "tower/click", {"tasks.click.label": "share"},
    {"hot_start.rename": {"task/*": "task/*"}} | MODE_ALL, oldest={"tasks.click.label": "click > 0"},
    topic=OTHER_LABEL["topic"], unchecked="optimiser/sparse optimiser/dense")
hot("task renamed", CARRIED, "tower/heart",
    {"tasks.like": None, "tasks.heart": {"label": "like"}, "hot_start.rename": {"task/heart": "task/like"}}, MODE_ALL)

# ---- hot starts: optimisers ----

hot("other learning rate", CARRIED, "", {f"{SPARSE}.adagrad.lr": 0.2}, ADAGRAD)
hot("other dense learning rate", CARRIED, "", {f"{DENSE}.adam.lr": 0.005}, {DENSE: {"adam": {"lr": 0.01}}} | MODE_ALL)
hot("other beta of ftrl", CONVERTED, "optimiser/sparse", FTRL, {SPARSE: {"ftrl": {"lr": 2, "beta": 1}}})
hot("l2 of ftrl removed", CONVERTED, "optimiser/sparse", FTRL, {SPARSE: {"ftrl": {"lr": 0.1, "l2": 1}}})
hot("lower initial accumulator", CONVERTED, "optimiser/sparse", ADAGRAD,
    {SPARSE: {"adagrad": {"lr": 0.1, "initial_accumulator": 1}}})
hot("adagrad to ftrl", CONVERTED, "optimiser/sparse", FTRL, ADAGRAD)
hot("ftrl to adam", RESET, "optimiser/sparse", {SPARSE: {"adam": {"lr": 0.02}}}, FTRL)
hot("other dense optimiser", RESET, "optimiser/dense", {DENSE: {"ftrl": {"lr": 0.05}}}, MODE_ALL)
hot("state reset on request", RESET, "optimiser/sparse optimiser/dense",
    {"hot_start.state": {"sparse": "reset", "dense": "reset"}})
hot("schedule added", CARRIED, "", {"train.schedule": {"warmup_steps": 5, "decay": "cosine"}}, topic="decay")
hot("other seed", CARRIED, "", {"seed": 12345})

# ---- hot starts: features and shapes ----

hot("feature added", CARRIED, "", {"features.weekday": {"expr": "ts % 7"}}, relearns=True)
hot("feature removed", CARRIED, "", {"features.slot": None}, relearns=True)
hot("other column", RESET, "table/item input/item", {"features.item.column": "code"}, topic="item")
hot("column renamed and declared", CARRIED, "",
    {"features.item.column": "sku", "hot_start.rename": {"feature/item": "feature/item"}}, relearns=True)
hot("other column under an old rename", RESET, "table/item input/item", {"features.item.column": "code"},
    {"hot_start.rename": {"feature/item": "feature/item"}}, oldest={"features.item.column": "sku"}, topic="item")
hot("other transform", RESET, "input/price", {"features.price.transform": ["log1p", "standardize"]}, MODE_ALL)
hot("other kind of key", REFUSED, "", {"features.item.key": None}, says="key", topic="item")
hot("table excluded", RESET, "table/item", {"hot_start.exclude": ["table/item"]}, topic="item")
hot("misspelt pattern", REFUSED, "", {"hot_start.exclude": ["table/itme"]}, says="itme")
hot("larger dim", REFUSED, "", {"tables.item.dim": 12}, says="resize", topic="item")
hot("larger dim, padded", CONVERTED, "table/item input/item", {"tables.item.dim": 12, "hot_start.resize": "pad"},
    topic="item")
hot("smaller dim, cut", CONVERTED, "table/item input/item", {"tables.item.dim": 6, "hot_start.resize": "cut"},
    topic="item")
hot("f32 after bf16", CARRIED, "", {"tables.default.dtype": "f32"}, {"tables.default.dtype": "bf16"}, relearns=True)
hot("expert added", CARRIED, "", {"model.experts.count": 3},
    {"model": {"type": "mmoe", "experts": {"count": 2, "layers": [16]}, "towers": {"layers": []}}} | MODE_ALL,
    relearns=True)
hot("eviction by epoch", CARRIED, "", {"run.verbose": True},
    {"tables.default.evict.each_epoch": True, "train.epochs": 2},
    says="trained rows begin each epoch")
hot("task added under eviction by epoch", CARRIED, "", {"tasks.share": {"label": "share"}, "run.verbose": True},
    {"tables.default.evict.each_epoch": True, "train.epochs": 2}, says="each epoch as loaded",
    topic="gradients learnt frozen")

# ---- hot starts: counters ----

hot("counter added", RESET, "counter/sold",
    {"data.counters.sold": {"of": "item"}, "features.sold": {"kind": "dense", "expr": "sold / 10000"}}, COUNTERS)
hot("counter removed", CARRIED, "", {"data.counters.rate": None, "features.rate": None}, COUNTERS, relearns=True)
hot("counter of other rows", RESET, "counter/shown", {"data.counters.shown.where": "like"}, COUNTERS)
hot("counter once per value", RESET, "counter/shown", {"data.counters.shown.once_per": "item"},
    {"data.counters.shown.half_life": 10**10} | COUNTERS)
hot("counter of other groups", RESET, "counter/shown", {"data.counters.shown.of": "item"}, COUNTERS)
hot("counter excluded", RESET, "counter/shown", {"hot_start.exclude": ["counter/shown"]}, COUNTERS)
hot("counter rewritten and declared", CARRIED, "",
    {"data.counters.rate.mean": "click", "hot_start.rename": {"counter/rate": "counter/rate"}},
    {"data.counters.rate.mean": "click > 0"} | COUNTERS, topic="files")
hot("other counter under an old rename", RESET, "counter/rate", {"data.counters.rate.mean": "like"},
    {"hot_start.rename": {"counter/rate": "counter/rate"}} | COUNTERS, oldest={"data.counters.rate.mean": "click > 0"})

# ---- hot starts: files and splits ----

LEARNS_ALL = TEST_FILE | MEMORY | NO_EARLY_STOP  # Validation rows would not be learnt.
# The topic `frozen`: a task that is added on learnt rows alone freezes the loaded tables, so no epoch restores them.
SAME_FILE = {"run.files": {"day1.csv": DAYS[1]}}
GROWN_FILE = {"run.files": {"day1.csv": DAYS[1] + DAYS[2]}}
hot("file grown", CARRIED, "", GROWN_FILE, COUNTERS, topic="files")
hot("file added", CARRIED, "", {"run.files": {"day1.csv": DAYS[1], "day2.csv": DAYS[2]}}, COUNTERS, topic="files")
hot("file replaced", CARRIED, "", {"run.files": {"day1.csv": DAYS[2]}}, COUNTERS, topic="files")
hot("sliding window", CARRIED, "", {"run.files": {"window.csv": DAYS[1][1:] + DAYS[2]}}, COUNTERS, topic="files")
hot("same holdout again", CARRIED, "", SAME_FILE | {"run.overfits": True}, HOLDOUT | MEMORY,
    says=r"has learnt all \d+ training rows|: 0 rows with labels, [1-9]\d* with the source's scores", topic="files learnt")
hot("holdout of learnt rows", CARRIED, "", SAME_FILE | HOLDOUT | {"run.all_learnt": True}, LEARNS_ALL, topic="files frozen")
hot("old holdout on a grown file", CARRIED, "", GROWN_FILE,
    HOLDOUT | MEMORY | {"run.held_out": (DAYS[1][-1], DAYS[2][-1])}, oldest={"run.held_out": None}, topic="files")
hot("test file learnt earlier", CARRIED, "", {"run.test_files": {"day1.csv": DAYS[1]}, "run.all_learnt": True},
    LEARNS_ALL, topic="files")
hot("one test file learnt two runs ago", CARRIED, "",
    {"run.test_files": {"day0.csv": DAYS[0], "evening.csv": DAYS[2][2:]}, "run.files": {"day2.csv": DAYS[2][:2]}},
    TEST_FILE | MEMORY, oldest=TEST_FILE, topic="files")
hot("early stopping added", CARRIED, "", EARLY_STOP | {"train.epochs": 2}, NO_EARLY_STOP)
hot("early stopping on learnt rows", CARRIED, "", SAME_FILE | EARLY_STOP, NO_EARLY_STOP | TEST_FILE,
    says=r"data\.valid: .*learnt", topic="files frozen")
hot("after a followed job", CARRIED, "", {"run.follows": False},
    {"run.follows": True, "train.epochs": 1} | COUNTERS | TEST_FILE | NO_EARLY_STOP, topic="files")

# ---- resumes ----

# These runs overfit, so their best checkpoint is not the last.
OVERFITS = MEMORY | EARLY_STOP | FINISHED | TEST_FILE | {"train.epochs": 6}
LENGTH = {"topic": "length"}
resume("more epochs", CARRIED, {"train.epochs": 2}, **LENGTH)
resume("limit of steps lifted", CARRIED, {"train.max_steps": None}, {"train.max_steps": 50} | NO_EARLY_STOP, **LENGTH)
resume("fewer epochs, in time", CARRIED, {"train.epochs": 1}, {"train.epochs": 3, "run.until": 40} | TEST_FILE, **LENGTH)
resume("fewer epochs, too late", CARRIED, {"train.epochs": 1}, {"train.epochs": 2} | FINISHED | TEST_FILE | NO_EARLY_STOP,
       model="earlier", says="past the last step", **LENGTH)
resume("fewer epochs after a holdout", REFUSED, {"train.epochs": 1},
       {"train.epochs": 2} | FINISHED | HOLDOUT | NO_EARLY_STOP, says="past the last step", **LENGTH)
resume("more epochs after a decay", CARRIED, {"train.epochs": 2}, {"train.schedule.decay": "cosine"} | FINISHED,
       model="other", says="decay", **LENGTH)
resume("early stopping on one task", CONVERTED, {"train.early_stop.task": "click"}, OVERFITS, model="other", **LENGTH)
resume("early stopping by auc", CONVERTED, {"train.early_stop": {"task": "click", "metric": "auc"}}, OVERFITS,
       model="other", **LENGTH)
resume("more patience", CARRIED, {"train.early_stop.patience": 3}, OVERFITS, **LENGTH)
resume("holdout added", CARRIED, HOLDOUT, TEST_FILE | MEMORY, **LENGTH)
resume("holdout removed", CARRIED, TEST_FILE, HOLDOUT | FINISHED)
resume("other holdout", CARRIED, {"run.held_out": DAYS[1][:1]}, HOLDOUT | MEMORY | FINISHED, **LENGTH)
resume("training file as test file", CARRIED, {"run.test_files": {"day1.csv": DAYS[1]}, "run.all_learnt": True},
       LEARNS_ALL, **LENGTH)
resume("increments", CARRIED, {"checkpoint": {"every": "50 steps", "increments": 3, "increments_share": 10}})
resume("more threads", CARRIED, {"cluster.threads": 2})
resume("resumed on a grown file", REFUSED, GROWN_FILE, says="data|files")
MOVED = {"data.train": "scratch"}
resume("log moved", CARRIED, MOVED, says="have moved")
resume("log moved and grown", REFUSED, MOVED | GROWN_FILE, says="day1.csv is not the file")
ADAM, LOWER_RATES = {DENSE: {"adam": {"lr": 0.01}}}, {f"{DENSE}.adam.lr": 0.007, f"{SPARSE}.adagrad.lr": 0.08}
resume("lower rates", CARRIED, LOWER_RATES, ADAM | ADAGRAD | {"run.until": 40}, model="other",
       says="learning rates change at step 40", **LENGTH)
resume("lower rates, too late", REFUSED, LOWER_RATES, ADAM | ADAGRAD | FINISHED, says="already finished", **LENGTH)
resume("resumed with another batch", CARRIED, {"train.batch_size": 128}, {"run.until": 40}, model="other", **LENGTH)
resume("resumed with a list loss", REFUSED, {"tasks.click.list_weight": 2}, LISTS, says="list_weight")
resume("resumed with another task", REFUSED, {"tasks.share": {"label": "share"}}, says="share")
resume("resumed with another optimiser", REFUSED, FTRL, ADAGRAD, says="optimizer")
resume("resumed with another counter", REFUSED, {"data.counters.shown.where": "like"}, COUNTERS, says="counter")

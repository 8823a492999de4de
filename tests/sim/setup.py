"""What a seed draws before any fault: the shape of its log, and the configuration of its job.

The log is written in ticks, usually of an hour. Faults end CALM ticks before the last one.
"""

import calendar
from dataclasses import dataclass

from clock import DAY, HOUR, MINUTE

CALM = 6
N_ALIVE = 30  # items at any time
LIST_LENGTH = 5  # that a client asks for
WAIT = 10 * MINUTE  # for a like
SESSION_GAP = 45 * MINUTE
DELAY, WINDOW, HALF_LIFE = 20 * MINUTE, 4 * HOUR, 3 * HOUR

# The keys of each kind of counter, and the factor by which its values are multiplied for the trace.
COUNTERS = {
    "rows": ({}, 1),
    "session": ({"gap": SESSION_GAP}, 1),
    "seconds": ({"gives": "seconds"}, 1),
    "clicks": ({"sum": "click", "delay": DELAY}, 1),
    "window": ({"where": "click", "window": WINDOW}, 1),
    "decay": ({"half_life": HALF_LIFE}, 1000),
    "once": ({"half_life": HALF_LIFE, "once_per": "click"}, 1000),
    "rate": ({"mean": "click", "smooth": 2, "prior": 0.25}, 1000),
    "likes": ({"where": "liked"}, 1),
}

# The feature `trace` writes down what training saw of a row. Its key holds the row's number, its
# counter plus one, and the edition of the side table that it was joined with, or 0 for a missing
# value. Its table counts how often the row was learnt. The weights begin at 0 and stay too small
# to change a score, but the sign of each is the label of a task.
COUNTER_UNIT, ROW_UNIT = 2**6, 2**32
MAX_COUNTER = ROW_UNIT // COUNTER_UNIT - 2

# The second number of an item's vector is its edition times this. Uploaded items have the edition 0.
EDITION_UNIT = 2**-20

_MONDAY = calendar.timegm((2021, 3, 1, 0, 0, 0))
_FORMATS = ("csv", "jsonl")
_WRITERS = {"download": 4, "hosts": 1, "flink": 4, "spark": 6, "rsync": 3, "spark_stream": 3, "logrotate": 4}  # weights


@dataclass
class Setup:
    # The world.
    n_ticks: int
    period: int
    start: int
    rhythm: bool  # nights and weekends differ from working hours
    outage: tuple | None  # (tick, seconds): nothing at all is logged for that long before it
    writer: str
    format: str
    parts: int  # files for each tick
    cron: bool  # the job is started now and then; otherwise it keeps running
    ranks: bool  # one of its starts is under mpirun
    # The job.
    has_time: bool
    events: bool
    timeout: int
    side: str | None  # "file" or "folder"
    counter: str | None  # one of COUNTERS
    unseen: int | None
    keep: float
    min_rows: int
    pass_rows: int
    guard: str
    checkpoint_passes: int
    retrieves: bool = False
    retrieves_twice: bool = False
    repeats: bool = False  # lists may have seen items, which are always candidates
    learns_lists: bool = False
    has_products: bool = False
    births: int = 0  # items that are born in each tick, while as many die
    relaunch: int | None = None  # the tick in which all items are replaced at once

    def first_item(self, tick):
        """The oldest of the items that are alive. None of them outlives an outage."""
        turns = [self.relaunch, self.outage and self.outage[0]] if self.births else []
        return self.births * tick + N_ALIVE * sum(turn is not None and tick >= turn for turn in turns)

    @property
    def n_items(self):
        """All that are ever alive."""
        return self.first_item(self.n_ticks - 1) + N_ALIVE

    @property
    def has_vectors(self):
        return self.side is not None and self.n_ticks % 2 == 1

    @property
    def counts_likes(self):
        """The task `like` predicts an amount, with the Tweedie loss."""
        return self.events and not self.learns_lists and self.n_ticks % 3 == 0

    def time_of(self, tick):
        """When the tick begins."""
        lost = self.outage[1] if self.outage and tick >= self.outage[0] else 0
        return self.start + tick * self.period + lost

    def end_of(self, tick):
        return self.time_of(tick) + self.period


def draw(rng):
    def chance(p):
        return rng.random() < p

    n_ticks, period = rng.randint(17, 21), HOUR
    is_long = chance(0.03)
    if is_long:
        n_ticks, period = rng.choice([(72, HOUR), (90, 8 * HOUR)])
    has_time = chance(0.85)
    cron = chance(0.3)
    writer = rng.choices(list(_WRITERS), _WRITERS.values())[0]
    has_tiny_files = writer == "hosts"
    if has_tiny_files:
        n_ticks, period = min(n_ticks, 21), HOUR
    s = Setup(
        n_ticks=n_ticks,
        period=period,
        start=_MONDAY + rng.randrange(7 * DAY // period) * period,
        rhythm=is_long or chance(0.5),
        outage=(rng.randint(3, n_ticks - CALM - 3), rng.choice([9 * HOUR, 3 * DAY])) if chance(0.06) else None,
        writer=writer,
        format=rng.choice(_FORMATS),
        parts=32 if has_tiny_files else rng.choice([1, 1, 2]),
        cron=cron,
        ranks=cron and chance(0.04),
        has_time=has_time,
        events=has_time and chance(0.55),
        timeout=rng.choice([1, 2]) * period,
        side=rng.choice([None, None, None, "file", "folder"]),
        counter=rng.choice([None, None, "rows", "session", "seconds"]) if has_time else None,
        unseen=6 * period if has_time and chance(0.25) else None,
        keep=0.5 if chance(0.15) else 1,
        min_rows=300 if has_tiny_files or chance(0.1) else 1,
        pass_rows=160 if chance(0.08) else 250000,
        guard="warn" if chance(0.1) else "enforce",
        checkpoint_passes=rng.choice([7, 200, 200]),
    )
    if s.counter and chance(0.6):
        s.counter = rng.choice(["clicks", "window", "decay", "rate", *["likes", "likes"] * s.events])
    s.retrieves = chance(0.2)
    if chance(0.7 if s.retrieves else 0.3):
        s.births = rng.choice([3, 6])
        s.relaunch = rng.randrange(3, n_ticks) if chance(0.3) else None
    s.retrieves_twice = s.retrieves and chance(0.5)
    s.repeats = s.retrieves and s.n_ticks % 2 == 0
    s.learns_lists = s.parts == 1 and chance(0.3)  # several files would scatter the lists
    if s.counter == "decay" and s.n_ticks % 2:
        s.counter = "once"
    s.has_products = s.start // period % 4 == 0
    return s


def configuration(s, folders, complete):
    """The job's configuration. `complete` is the follow.complete that suits the writer."""
    data = {"train": list(folders), "format": s.format, "joins": [], "counters": []}
    features = [{"names": ["user", "item"], "key": "uint64"}, {"names": ["hint", "slot"]}]
    tasks = {"click": {"label": "click"}}
    unnoticed = {"init": "zero", "optimizer": {"sgd": {"lr": 1e-6}}}
    tables = {"default": {"optimizer": {"adagrad": {"lr": 0.2, "initial_accumulator": 1e-3}}}, "trace": unnoticed}
    trace = f"row * {ROW_UNIT}"
    if s.has_time:
        data["time"] = "time"
    else:  # Nothing else would tell a repeated row from one that is alike by chance.
        features.append({"name": "request", "column": "row"})
        tables["request"] = unnoticed
    if s.side:
        data["joins"].append({"files": "items.csv" if s.side == "file" else "items", "format": "csv", "key": "item"})
        features.append({"name": "grade"})
        trace += " + coalesce(edition, 0)"
    if s.events:
        key, match = (["user", "item"], []) if s.side else ("user", ["item"])  # both ways to write the same join
        events = {"match": match, "wait": WAIT, "timeout": s.timeout, "flag": "liked"}
        data["joins"].append({"files": "likes", "format": "csv", "key": key, "events": events})
        tasks["like"] = {"label": "liked"}
    if s.counts_likes:  # Its predictions stay below 1, so the sign of the trace is still the label.
        tasks["like"]["loss"] = "tweedie"
    if s.counter:
        keys, factor = COUNTERS[s.counter]
        data["counters"].append({"name": "shown", "of": "user", "time": "time", **keys})
        trace += f" + coalesce(min(floor(shown * {factor} + 0.5), {MAX_COUNTER}) + 1, 0) * {COUNTER_UNIT}"
    model = {"type": "lr"}
    if s.retrieves or s.has_products:  # The same model, beside embeddings that it does not read.
        linear = {"name": "lr", "linear": {}, "of": ["*"], "except": ["who", "what"], "for": "tasks"}
        model = {"type": "blocks", "blocks": [linear], "output": "lr"}
        features += [{"name": "who", "column": "user"}, {"name": "what", "column": "item"}]
        tables |= {name: {"dim": 4, "init": {"normal": 0.1}} for name in ("who", "what")}
    if s.has_products:  # The blocks that model.interactions stands for. The trace needs lr, which lacks that key.
        model["blocks"] += [
            {"name": "interaction_pairs", "pairs": {}, "of": ["what", "who"]},
            {"name": "interactions", "mlp": {"out": 1, "init": "sum"}, "of": "interaction_pairs", "for": "tasks"},
        ]
        model["output"] = ["lr", "interactions"]
    if s.retrieves:
        data["user"] = "user"
        tables["what"]["id_dropout"] = 0.2
        tasks["next"] = {"label": "click", "retrieve": {"item": "what", "user_side": {"of": "who"}, "negatives": 8}}
    if s.has_vectors:  # They are too short to change a score much, but they change the model's bits.
        features.append({"name": "content", "column": "item", "key": "uint64"})
        tables["content"] = {"vectors": "vector", "dim": 2}
        others = ["content", *["who", "what"] * s.retrieves]
        blocks = [
            {"name": "lr", "linear": {}, "of": ["*"], "except": others, "for": "tasks"},
            {"name": "deep", "mlp": {"out": 1}, "of": ["content"], "for": "tasks"},
        ]
        model = {"type": "blocks", "blocks": blocks, "output": ["lr", "deep"]}
    if s.has_vectors and s.retrieves:
        tasks["next"]["retrieve"]["popularity"] = {"of": "content"}
    if s.repeats:
        tasks["next"]["retrieve"] |= {"keep_seen": True, "candidates": ["seen_items"]}
    if s.retrieves_twice:
        tasks["later"] = {"label": "click and item % 2 == 0", "retrieve": {}}
    if s.learns_lists:  # In a list of two rows, both losses move the trace in the same direction.
        data["group"] = "floor(row / 2)"
        for name in tasks.keys() & {"click", "like"}:
            tasks[name]["list_weight"] = 0.5
    if s.unseen:
        tables["user"] = {"evict": {"unseen": s.unseen}}
    if s.unseen and s.retrieves:
        tables["what"]["evict"] = {"unseen": s.unseen}
    if s.keep < 1:
        data["negatives"] = {"keep": s.keep}
    return {
        "version": 2,
        "name": "job",
        "data": data,
        "features": [*features, {"name": "trace", "expr": trace, "key": "uint64"}],
        "tables": tables,
        "tasks": tasks,
        "model": model,
        "ranking": {"scores": {"newest": "item + 0 * next"} if s.retrieves else {}},  # an order that needs no model
        "train": {"batch_size": 64, "lanes": 2},
        "guard": {"passes": s.guard, "ignore": ["trace"]},
        "follow": {
            "publish": "served",
            "complete": complete,
            "poll": "10 s",
            "min_rows": s.min_rows,
            "pass_rows": s.pass_rows,
            "checkpoint_passes": s.checkpoint_passes,
        },
        "checkpoint": {"every": "never"},
        "publish": {"keep": 10000, "with_counters": s.counter is not None or s.retrieves},
        "cluster": {"threads": 1, "deadline": 7 * DAY, "storage_deadline": 7 * DAY},
    }

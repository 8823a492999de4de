"""data.counters as docs/train/counters.md defines them, computed row by row with pandas.

Nothing here keeps a state: the value of a row comes from a filter over all rows of its group. A
counter is the dictionary that the configuration has, with durations in seconds. Its expressions
must mean the same in DataFrame.eval(), as column names and simple comparisons do.
"""

import ctypes
import math

import numpy as np
import pandas as pd

WINDOW_STEPS = 24
PRIOR_ROWS = 1000
HALF_LIVES_KEPT = 64
RECENT_VALUES = 8
XXH3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
XXH3.restype, XXH3.argtypes = ctypes.c_uint64, [ctypes.c_char_p, ctypes.c_size_t]


def code_of(value):
    """The number that stands for a value of `once_per`, and orders the rows of one time."""
    if pd.isna(value):
        return 0
    text = (value if isinstance(value, str) else str(int(value))).encode()
    return XXH3(text, len(text)) >> 11


def is_replaced(values, i):
    """Whether the value comes again while its group remembers it."""
    between = set()
    for value in values[i + 1 :]:
        if value == values[i]:
            return True
        between.add(value)
        if len(between) == RECENT_VALUES:
            break
    return False


def events_of(log, counter, time, known):
    """The events of all groups: the columns of `of`, and `time_`, `known_` and `value_`."""
    given = [counter[key] for key in ("sum", "mean", "value") if key in counter]
    events = log[groups_of(counter)].assign(
        time_=log[time],
        known_=log[known or time] + counter.get("delay", 0),
        value_=1 if not given else log[given[0]] if given[0] in log else log.eval(given[0]),
    )
    if "once_per" in counter:
        events["value_"] = log[counter["once_per"]].map(code_of)
    if "where" in counter:
        events = events[log.eval(counter["where"]).fillna(0).astype(bool)]
    return events.dropna()


def groups_of(counter):
    return [counter["of"]] if isinstance(counter["of"], str) else list(counter["of"])


def first_events(events):
    """The times and numbers from which `prior: auto` is learnt."""
    first = events.sort_values("time_")
    if len(first) > PRIOR_ROWS:
        first = first[first["time_"] <= first["time_"].iloc[PRIOR_ROWS - 1]]
    return first["time_"].to_numpy(float), first["value_"].to_numpy(float)


def prior_at(counter, first, now, wait):
    if counter.get("prior", "auto") != "auto":
        return counter["prior"]
    times, numbers = first
    settled = numbers[times + counter.get("delay", 0) + wait < now]
    return settled.mean() if len(settled) else math.nan


def first_that_counts(counter, known, now):
    """The index of the first of the known events that lies after the last gap or in the window."""
    if counter.get("window"):
        step = counter["window"] / WINDOW_STEPS
        return int((np.floor(known / step) < math.floor(now / step) - WINDOW_STEPS).sum())
    gap = counter.get("gap") or HALF_LIVES_KEPT * counter.get("half_life", math.inf)
    pauses = np.flatnonzero(np.diff(np.append(known, now)) > gap)
    return int(pauses[-1]) + 1 if len(pauses) else 0


def value_at(counter, known, values, now, prior):
    """The value for a row, from the events that were known before its time, in their order."""
    first = first_that_counts(counter, known, now)
    known, values = known[first:], values[first:]
    if "last" in counter:
        return list(values[-counter["last"] :])
    if counter.get("gives") == "seconds":
        return now - known[-1] if len(known) else math.nan
    if counter.get("gives") == "session":
        return round(1000 * (known[0] if len(known) else now))
    if counter.get("gives") == "age":
        return now - known[0] if len(known) else 0
    weights = 0.5 ** ((now - known) / counter.get("half_life", math.inf))
    if "once_per" in counter:
        return sum(weight for i, weight in enumerate(weights) if not is_replaced(values, i))
    total = (weights * values.astype(float)).sum()
    if "mean" not in counter:
        return total
    smooth = counter.get("smooth", 10)
    if smooth and not math.isnan(prior):
        return (total + smooth * prior) / (weights.sum() + smooth)
    return total / weights.sum() if len(known) else math.nan


def counter_values(log, counter, time="t", known=None, wait=0):
    """The counter's value for each row of the log: a number or NaN, or a list of ids.

    `known` names the column with the time at which a row's outcome became known, if the counter
    reads an event log. `wait` is the longest wait + early of the configuration's event logs. The
    ids of a list must be strings.
    """
    of, is_mean = groups_of(counter), "mean" in counter
    events = events_of(log, counter, time, known).sort_values(["known_", "value_"])
    first = first_events(events) if is_mean else None
    by = of if len(of) > 1 else of[0]
    by_group = dict(list(events.groupby(by)))
    values = {}
    for group, rows in log.dropna(subset=[*of, time]).groupby(by):
        own = by_group.get(group, events[:0])
        times, given = own["known_"].to_numpy(float), own["value_"].to_numpy()
        for index, now in rows[time].items():
            seen = times < now
            prior = prior_at(counter, first, now, wait) if is_mean else math.nan
            values[index] = value_at(counter, times[seen], given[seen], now, prior)
    missing = [] if "last" in counter else math.nan
    return pd.Series([values.get(index, missing) for index in log.index], log.index)


def join_events(log, events, on, wait, early=0, time="t"):
    """Whether each row has a late event, and the time at which that was known."""
    keyed = log.dropna(subset=[*on, time])
    pairs = keyed[[*on, time]].reset_index(names="index_")
    pairs = pairs.merge(events[[*on, time]].rename(columns={time: "at_"}), on=on)
    pairs = pairs[pairs["at_"].between(pairs[time] - early, pairs[time] + wait)]
    happened = pairs.groupby("index_")["at_"].min().reindex(keyed.index)
    known = np.maximum(keyed[time], (happened + early + 2**-19).fillna(keyed[time] + wait))
    return happened.notna().astype(float).reindex(log.index), known.reindex(log.index)

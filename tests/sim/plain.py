"""The plain model: labels, counters, eviction and lists, computed the slow and obvious way from the true log."""

import collections
import itertools

from clock import HOUR
from setup import DELAY, HALF_LIFE, SESSION_GAP, WAIT, WINDOW


def liked_rows(traffic):
    """The time of each row's first like, by the numbers of the rows that have one."""
    times = collections.defaultdict(list)
    for at, user, item in traffic.likes:
        times[user, item].append(at)
    own = {r.number: [at for at in times[r.user, r.item] if r.time <= at <= r.time + WAIT] for r in traffic.rows}
    return {number: min(likes) for number, likes in own.items() if likes}


def unseen_items(catalogue, rows, user):
    """The items that the user has in none of these rows."""
    return catalogue - {r.item for r in rows if r.user == user}


def is_popular_lately(items, rows, catalogue):
    """Whether these are the most clicked items if a click's weight halves every so many later clicks.

    Only the latest click of a user on an item counts.
    """
    latest = {(r.user, r.item): r for r in sorted(rows, key=lambda r: r.time) if r.click}
    clicks = sorted(latest.values(), key=lambda r: -r.time)
    for half_life in (2**k for k in range(len(clicks).bit_length() + 1)):
        weights = collections.Counter()
        for later, row in enumerate(clicks):
            weights[row.item] += 0.5 ** (later / half_life)
        # Clicks of one second have no order.
        if all(1.01 * weights[item] >= weights[other] for item in items for other in catalogue - set(items)):
            return True
    return False


def silences(traffic, heartbeats):
    """The times of more than an hour without a like or a heartbeat, as when the whole site is down.

    A reader cannot tell them from gaps of the event log, unless a heartbeat ends them.
    """
    pairs = itertools.pairwise(sorted({at for at, _, _ in traffic.likes} | heartbeats))
    return [(begin, end) for begin, end in pairs if end - begin > HOUR and end not in heartbeats]


def counter_values(kind, times):
    """The counter of a row at each of one user's times, which are sorted."""
    values, count, before = {}, 0, None
    for at, n in collections.Counter(times).items():
        if kind == "session" and before is not None and at - before > SESSION_GAP:
            count = 0
        if kind == "seconds":
            values[at] = None if before is None else at - before
        else:
            values[at] = count
        count, before = count + n, at
    return values


def weight(kind, row, at, liked):
    """What a row adds to the counter of one at this time. For "rate" it is the weight of its click."""
    if kind == "likes":
        return int(liked.get(row.number, at) < at)
    if row.time + (DELAY if kind == "clicks" else 0) >= at:
        return 0
    if kind == "window":
        step = WINDOW // 24
        return row.click * (row.time >= (at - WINDOW) // step * step)
    return {"clicks": row.click, "decay": 0.5 ** ((at - row.time) / HALF_LIFE), "rate": 1}[kind]


def counter_range(kind, at, sure, doubtful, liked):
    """The least and the greatest value at a time, if each doubtful row adds anything up to a whole row."""
    if kind == "once":
        latest = {row.click: row for row in sorted(sure, key=lambda r: r.time) if row.time < at}
        kind, sure = "decay", latest.values()
    total = sum(weight(kind, row, at, liked) for row in sure)
    if kind != "rate":
        return total, total + len(doubtful)
    clicks = sum(row.click * weight(kind, row, at, liked) for row in sure) + 2 * 0.25
    more = sum(row.click for row in doubtful)
    return clicks / (total + 2 + len(doubtful) - more), (clicks + more) / (total + 2 + more)


def rows_since_pause(times, end, pause):
    """How many of one user's sorted times follow the last pause of that length before `end`."""
    n = 0
    for at in reversed(times):
        if end - at >= pause:
            break
        n, end = n + 1, at
    return n

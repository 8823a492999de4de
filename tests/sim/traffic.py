"""The true log: every impression and every like, before any writer or fault touches them."""

import math
import time
from dataclasses import dataclass, field

from clock import HOUR
from setup import N_ALIVE, WAIT

N_USERS, N_SLOTS = 150, 4
COLUMNS = ("row", "user", "item", "hint", "slot", "time", "click")
_ROWS_AT_PEAK = 220  # in a tick


def click_rate(item):
    return 0.7 if item % 2 else 0.08


@dataclass(slots=True, eq=False)
class Row:
    number: int
    user: int
    item: int
    hint: int  # noise, unless a fault makes it leak the label
    slot: int | None
    time: int  # as it is logged
    click: int
    true_time: int


@dataclass(eq=False)
class Chunk:
    """Rows that a writer delivers together: a file, or what is appended to one at once.

    All rows of a user in a tick are in one chunk, so counters do not depend on the order of a
    tick's files. Faults note here what they did, and the rules allow nothing else.
    """

    tick: int
    rows: list
    paths: dict = field(default_factory=dict)  # where it has been -> since which look of the job
    ready: int | None = None  # the first look that could find it complete
    garbage: int = 0  # lines that cannot be parsed
    columns: tuple = COLUMNS
    spoilt: str | None = None  # how its rows are wrong, or unlike the usual ones
    withheld: tuple = ()  # it cannot be used; a warning must name one of these paths
    late: bool = False  # later rows may overtake it
    deleted: bool = False  # before the present run began
    labels_may_be_unknown: bool = False
    labels_may_be_missed: bool = False  # its likes came too late, or with wrong times

    def __str__(self):
        return f"{next(iter(self.paths), 'a file')} (tick {self.tick})"


class Traffic:
    def __init__(self, setup, rng):
        self.setup, self.rng = setup, rng
        self.rows = []  # by number
        self.likes = []  # (time, user, item)
        self.chunks = [self.split(t, self.draw_rows(t, self._volume(t)), setup.parts) for t in range(setup.n_ticks)]

    def _busyness(self, tick):
        """From 0 at four in the morning to 1 at four in the afternoon."""
        hour = (self.setup.time_of(tick) + self.setup.period / 2) / HOUR
        return 0.5 - 0.5 * math.cos(2 * math.pi * (hour - 4) / 24)

    def _is_weekend(self, tick):
        return time.gmtime(self.setup.time_of(tick)).tm_wday >= 5

    def _volume(self, tick):
        share = 0.8
        if self.setup.rhythm:
            share = (0.25 + 0.75 * self._busyness(tick)) * (0.65 if self._is_weekend(tick) else 1)
        mean = _ROWS_AT_PEAK * share
        return round(self.rng.gauss(mean, math.sqrt(mean)))

    def draw_rows(self, tick, n):
        """Adds rows of that tick to the log, with their likes."""
        random, begin, period = self.rng.random, self.setup.time_of(tick), self.setup.period
        mood = 1.0
        if self.setup.rhythm:
            mood = 0.92 + 0.12 * self._busyness(tick) + 0.05 * self._is_weekend(tick)
        rows = []
        for at in sorted(begin + int(random() * period) for _ in range(n)):
            number, item = len(self.rows), self.setup.first_item(tick) + int(random() * N_ALIVE)
            user = int(random() * N_USERS) if random() < 0.95 else N_USERS + number  # some never return
            click = int(random() < mood * click_rate(item))
            rows.append(Row(number, user, item, int(random() * 2), int(random() * N_SLOTS), at, click, at))
            self.rows.append(rows[-1])
            if click and random() < 0.4:
                self.likes.append((at + 1 + int(random() * 1.1 * WAIT), user, item))  # some are too late to count
        return rows

    @staticmethod
    def split(tick, rows, parts):
        chunks = (Chunk(tick, [r for r in rows if r.user % parts == p]) for p in range(parts))
        return [c for c in chunks if c.rows]

    def between(self, first, last):
        """The chunks of these ticks and of those between them."""
        return [c for chunks in self.chunks[max(first, 0) : last + 1] for c in chunks]

    def all_chunks(self):
        return self.between(0, len(self.chunks))

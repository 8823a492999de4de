"""A generated log of three days, with plain implementations of its counters and of the AUC.

A day has three blocks of rows. Tastes drift from day to day, so a model that has stopped learning falls behind.
"""

import collections
import functools
import itertools
import math
import random

BLOCK_ROWS = 3000
N_USERS, N_ITEMS = 40, 30
RETIRED_ITEM = 0  # It has no rows on the last day.
DAYS = ((0, 1, 2), (3, 4, 5), (6, 7, 8))  # their blocks
_TEST_BLOCK, _FRESH_BLOCKS = 9, (10, 11)
_DRIFT = 0.6  # in logits
_LABELS = ("click", "like", "share")


def start_of(block):
    """The time of its first row. There is one row in each second."""
    return 1_700_000_000 + block * BLOCK_ROWS


def day_of(block):
    return block // len(DAYS[0])


class Log:
    def __init__(self, seed):
        self.seed = seed
        self._block = functools.cache(self._draw_block)
        self._lines = functools.cache(self._format_block)

    def rows(self, blocks):
        return [row for block in sorted(blocks) for row in self._block(block, day_of(block))]

    def csv(self, blocks, day=None):
        header = ",".join(self._block(0, 0)[0]) + "\n"
        return header + "".join(self._lines(block, day_of(block) if day is None else day) for block in blocks)

    def test_csv(self, day):
        """Later rows with the tastes of that day."""
        return self.csv([_TEST_BLOCK], day)

    def fresh_csv(self, day):
        """More such rows, which no training reads."""
        return self.csv(_FRESH_BLOCKS, day)

    def _format_block(self, block, day):
        return "".join(",".join(map(str, row.values())) + "\n" for row in self._block(block, day))

    def _tastes(self, name, n, day):
        lasting, daily = random.Random(f"{self.seed} {name}"), random.Random(f"{self.seed} {name} {day}")
        return [lasting.uniform(-2, 2) + daily.uniform(-_DRIFT, _DRIFT) for _ in range(n)]

    def _draw_block(self, block, day):
        rng = random.Random(f"{self.seed} {block} {day}")
        items = [item for item in range(N_ITEMS) if item != RETIRED_ITEM or day < len(DAYS) - 1]
        pairs = list(itertools.product(range(N_USERS), items))
        pairs = rng.sample(pairs * math.ceil(BLOCK_ROWS / len(pairs)), BLOCK_ROWS)
        rows = [
            {
                "ts": ts,
                "user": user,
                "item": item,
                "sku": item,
                "code": N_ITEMS - item,  # the same ids with another meaning
                "slot": rng.randrange(4),
                "price": rng.randrange(1, 100),
                "seconds": rng.randrange(10 * item + 1),
            }
            for ts, (user, item) in enumerate(pairs, start_of(block))
        ]
        by_user = self._tastes("user", N_USERS, day)
        for label in _LABELS:
            by_item = self._tastes(label, N_ITEMS, day)
            _draw_labels(rows, label, [by_user[user] + by_item[item] for user, item in pairs], rng)
        return rows


def _draw_labels(rows, label, logits, rng):
    """Systematic sampling in the order of the logits. Independent draws would move a block's AUC by 0.01."""
    total = rng.random()
    for logit, _, i in sorted((logit, rng.random(), i) for i, logit in enumerate(logits)):
        whole, total = divmod(total + 1 / (1 + math.exp(-logit)), 1)
        rows[i][label] = int(whole)


def _count_once(values):
    count, recent = 0, []
    for value in values:
        count += value not in recent
        recent = [*(other for other in recent if other != value), value][-8:]
    return count


def counter_values(counter, rows):
    """The value of a counter after these rows, for each group. Its expressions must be plain columns."""
    groups = collections.defaultdict(list)
    for row in rows:
        if "where" not in counter or row[counter["where"]]:
            groups[row[counter["of"]]].append(row)
    if "once_per" in counter:  # with a half-life that is too long to matter
        return {group: _count_once(row[counter["once_per"]] for row in own) for group, own in groups.items()}
    if "mean" not in counter:
        return {group: len(own) for group, own in groups.items()}
    smooth, prior = counter["smooth"], counter["prior"]
    sums = {group: sum(row[counter["mean"]] for row in own) for group, own in groups.items()}
    return {group: (sums[group] + smooth * prior) / (len(own) + smooth) for group, own in groups.items()}


def auc(scores, labels):
    positives = collections.Counter(itertools.compress(scores, labels))
    wins = negatives = 0
    for score, n in sorted(collections.Counter(scores).items()):
        tied = n - positives[score]
        wins += positives[score] * (negatives + tied / 2)
        negatives += tied
    return wins / (negatives * (len(scores) - negatives))

"""Simulated users of a feed, whose true tastes are known. It knows nothing of mtps.

The world was fixed before any feed was measured in it. Do not change it to improve a result.

- Tastes. Each user has two favourite topics of ten. The table of items names the topic. Users and
  items also have a style that no column shows, so only behaviour reveals it.
- Clicks and likes. A click follows the taste and the item's appeal, such as its title. A like needs
  a click, and follows the taste and the item's quality. So likes are several times rarer.
- Bait. Appeal and quality are independent, except that 15 % of the items promise much and keep
  little. They are clicked but not liked.
- Position. A user scrolls on to the next place with a probability of 0.9, so the end of a list is
  often not displayed. The attention for a displayed item falls with the root of its position.
- Repeats. Nobody clicks an item twice. An item that was skipped has the same chance again.
- New items. One in a hundred is added each day.
- The past. For 30 days before the feed, users saw a front page on which editors favoured some
  items, whatever their quality. Only clicks and likes were logged.
- Visits. Once the feed exists, each user asks for one list of ten items a day.
"""
import numpy as np

DAY = 86400
FIRST_DAY = 1767225600  # of the feed, in Unix time
PAST_DAYS, PAST_VISITS = 30, 8
TOPICS, STYLES, PLACES = 10, 4, 10
BAIT_SHARE, NEW_SHARE = 0.15, 0.01
DISPLAYED = 0.9 ** np.arange(PLACES)
ATTENTION = 1 / np.sqrt(1 + np.arange(PLACES))


def sigmoid(x):
    return 1 / (1 + np.exp(-x))


class World:
    """The tastes, as click[user, item] at full attention and like[user, item] after a click."""

    def __init__(self, seed, n_users, n_items, n_days):
        rng = np.random.default_rng([seed, 0])
        self.seed, self.n_users = seed, n_users
        per_day = max(1, round(NEW_SHARE * n_items))
        self.born = np.r_[np.full(n_items, -PAST_DAYS), np.repeat(np.arange(n_days), per_day)]
        n = len(self.born)
        self.topic = rng.integers(TOPICS, size=n)
        self.prominence = rng.lognormal(0, 1, n)
        is_bait = rng.random(n) < BAIT_SHARE
        self.appeal = rng.normal(size=n) + 1.5 * is_bait
        self.quality = rng.normal(size=n) - 1.5 * is_bait
        favourites = rng.random((n_users, TOPICS)).argsort(axis=1) < 2
        style = rng.normal(size=(n_users, STYLES)) @ rng.normal(size=(STYLES, n)) / np.sqrt(STYLES)
        self.taste = 1.5 * favourites[:, self.topic] + 0.7 * style

    def click(self, user, items):
        return sigmoid(-1.8 + self.taste[user, items] + 0.7 * self.appeal[items])

    def like(self, user, items):
        return sigmoid(-2.2 + 0.7 * self.taste[user, items] + self.quality[items])

    def items_on(self, day):
        return np.flatnonzero(self.born <= day)

    def visits_on(self, day):
        """Pairs of a time and a user, in order. The last half hour of a day is quiet."""
        rng = np.random.default_rng([self.seed, 1, day])
        times = FIRST_DAY + day * DAY + np.sort(rng.integers(DAY - 1800, size=self.n_users))
        return zip(times.tolist(), rng.permutation(self.n_users).tolist(), strict=True)


class Audience:
    """The users of one feed, with what they have clicked so far."""

    def __init__(self, world):
        self.world = world
        self.clicked = np.zeros(world.taste.shape, bool)

    def worth(self, user, items):
        """The probability of a like for each item, at full attention."""
        w = self.world
        return w.click(user, items) * w.like(user, items) * ~self.clicked[user, items]

    def true_likes(self, user, items):
        """The expected number of likes of a list."""
        return float(self.worth(user, items) @ (DISPLAYED * ATTENTION)[:len(items)])

    def best_list(self, user, day):
        items = self.world.items_on(day)
        return items[np.argsort(-self.worth(user, items))[:PLACES]]

    def look_at(self, time, user, items):
        """Gives the events of a visit as (time, item, kind). All feeds meet the same luck."""
        w = self.world
        rng = np.random.default_rng([w.seed, 2, time, user])
        n = min(len(items), int((rng.random() < DISPLAYED).sum()))
        items, luck = items[:n], rng.random((2, PLACES))[:, :n]
        clicks = (luck[0] < w.click(user, items) * ATTENTION[:n]) & ~self.clicked[user, items]
        likes = clicks & (luck[1] < w.like(user, items))
        self.clicked[user, items[clicks]] = True
        events = []
        for item, is_clicked, is_liked in zip(items.tolist(), clicks, likes, strict=True):
            steps = [("display", 2)] + [("click", 3)] * int(is_clicked) + [("like", 30)] * int(is_liked)
            for kind, seconds in steps:
                time += seconds
                events.append((time, item, kind))
        return events

    def live_the_past(self):
        """Gives the clicks and likes on the front page as (time, user, item, kind), in order."""
        w = self.world
        rng = np.random.default_rng([w.seed, 3])
        items = w.items_on(-1)
        n_visits = PAST_VISITS * w.n_users
        times = FIRST_DAY - 1800 - rng.integers(PAST_DAYS * DAY, size=n_visits)
        rows = []
        for time, user in zip(np.sort(times).tolist(), rng.integers(w.n_users, size=n_visits).tolist(), strict=True):
            page = items[np.argsort(rng.exponential(size=len(items)) / w.prominence[items])[:PLACES]]
            rows += [(t, user, i, kind) for t, i, kind in self.look_at(time, user, page) if kind != "display"]
        return sorted(rows)

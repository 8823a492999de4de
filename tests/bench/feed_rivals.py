"""The simple methods of feeds.py. Each maps the numbers of some users to their scores for all items."""

from collections.abc import Callable, Iterator
from typing import Any

import implicit
import numpy as np
import pandas as pd
import scipy.sparse

HALF_LIVES = {"an hour": 3600, "a day": 86400, "a week": 7 * 86400, "a month": 30 * 86400, "all time": np.inf}
EASE_ITEMS = 6000

Scorer = Callable[[Any], Any]


class Rivals:
    def __init__(self, past: pd.DataFrame, now: float) -> None:
        self.users, self.items = pd.Index(past.user.unique()), pd.Index(past.item.unique())
        self.places = self.users.get_indexer(past.user), self.items.get_indexer(past.item)
        self.ages = now - past.time.to_numpy()
        self.period = float(np.quantile(self.ages, 0.1))
        self.had = self.faded(np.inf).sign()
        events_since = past.groupby("user").time.rank(method="min", ascending=False).to_numpy() - 1
        self.latest = self.summed(0.02 + 0.8**events_since).minimum(1.5)

    def summed(self, weights: Any) -> Any:
        return scipy.sparse.csr_matrix((weights, self.places), dtype="float32")

    def faded(self, half_life: float) -> Any:
        return self.summed(np.exp2(-self.ages / half_life))

    def demand(self, half_life: float) -> Any:
        return np.asarray(self.faded(half_life).sum(axis=0)).ravel()

    def popular(self, half_life: float) -> Scorer:
        demand = self.demand(half_life)
        return lambda users: np.tile(demand, (len(users), 1))

    def own_items(self) -> Scorer:
        counts, demand = self.faded(2 * self.period), self.demand(self.period / 2)
        return lambda users: counts[users].toarray() + demand / demand.max() / 100

    def neighbours(self) -> Scorer:
        model = implicit.nearest_neighbours.BM25Recommender(K=100)
        model.fit(self.had.astype("float64"), show_progress=False)
        return lambda users: (self.latest[users] @ model.similarity).toarray()

    def als(self) -> Scorer:
        model = implicit.als.AlternatingLeastSquares(64, 0.05, alpha=40, random_state=1)
        model.fit(self.had, show_progress=False)
        return lambda users: model.user_factors[users] @ model.item_factors.T

    def ease(self, half_life: float, penalty: float, histories: Any) -> Scorer:
        """The linear autoencoder of Steck (2019), on the items that are most in demand."""
        kept = scipy.sparse.identity(len(self.items), "float32", "csc")[:, np.argsort(-self.demand(half_life / 2))[:EASE_ITEMS]]
        pairs = self.faded(half_life).minimum(1) @ kept
        gram = (pairs.T @ pairs).toarray()
        gram[np.diag_indices_from(gram)] += penalty
        weights = np.linalg.inv(gram)
        weights /= -weights.diagonal()
        np.fill_diagonal(weights, 0)
        return lambda users: histories[users] @ kept @ weights @ kept.T

    def each(self) -> Iterator[tuple[str, Scorer]]:
        for name, half_life in HALF_LIVES.items():
            yield f"popular in {name}", self.popular(half_life)
        yield "own items", self.own_items()
        yield "item neighbours", self.neighbours()
        yield "ALS", self.als()
        yield "EASE", self.ease(np.inf, 300, self.had)
        yield "EASE, fading", self.ease(6 * self.period, 100, self.latest)

    def lists(self, scorer: Scorer, asked: Any, k: int) -> dict[bool, dict[str, Any]]:
        """The lists with and without repeats. Popular items win ties."""
        found: dict[bool, dict[str, Any]] = {True: {}, False: {}}
        ties = self.demand(np.inf).astype("float64") / len(self.ages) / 1e7
        for users in np.array_split(self.users.get_indexer(asked), 1 + len(asked) // 256):
            scores = scorer(users) + ties
            for repeats, allowed in ((True, scores), (False, np.where(self.had[users].toarray(), -np.inf, scores))):
                found[repeats].update(zip(self.users[users], self.items.to_numpy()[np.argpartition(-allowed, k)[:, :k]], strict=True))
        return found

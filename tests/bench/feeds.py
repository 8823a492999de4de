#!/usr/bin/env python3
"""Measures the feed of an unedited draft of `mtps init`. tests/bench/data.md describes the data.

    tests/bench/feeds.py events FILE [SEEDS]   a CSV with user, item, time and event, beside simple methods
    tests/bench/feeds.py kinds FILE [SEEDS]    the same, and the draft without its tasks for behaviours
    tests/bench/feeds.py sessions FOLDER       Diginetica: the draft, and configs/diginetica.yaml
    tests/bench/feeds.py similar FOLDER        Diginetica: related items of configs/diginetica.yaml, beside item neighbours
    tests/bench/feeds.py pairs FOLDER          Gowalla: the draft, and a bare `retrieve`
    tests/bench/feeds.py last FOLDER           Amazon Beauty: the draft

`events` hides the newest tenth of the rows, and asks once for 20 items for each of their users who has earlier
rows. It prints the recall of the items that are new to the user, and of those that the user bought or liked,
with standard errors over the users. Times are in seconds. The others use the test rows of their data sets.
`similar` asks for the 20 items that go with a session's last one, and prints how often the next item is among them.
MTPS names the program, and RUN a run that `similar` need not train again. The script needs pandas and zstandard, and
`events`, `kinds` and `similar` also need scipy and implicit.
"""

import json
import os
import re
import resource
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import pandas as pd

TOP = Path(__file__).resolve().parents[2]
MTPS = Path(os.environ.get("MTPS", TOP / "build/release/bin/mtps")).resolve()
K = 20
GOALS = ("buy", "like")
PERIODS = {"an hour": 3600, "a day": 86400, "a week": 7 * 86400, "all time": float("inf")}
BARE = """version: 2
data: {train: train.csv, eval: test.csv, user: user}
features: [{names: [user, item]}]
tasks: {next: {retrieve: {item: item}}}
"""

Lists = Mapping[Any, Iterable[Any]]


def mtps(*words: str | Path) -> str:
    return subprocess.run([MTPS, *words, "-q"], check=True, stdout=subprocess.PIPE, text=True).stdout


def train(config: str | Path, run: str, *keys: str) -> dict[str, Any]:
    sets = [word for key in keys for word in ("--set", key)]
    result: dict[str, Any] = json.loads(mtps("train", "-c", config, "--run-dir", run, "--json", *sets))
    return result


def processor_seconds() -> float:
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


# ---- a log of events, split by time ----


class Split:
    def __init__(self, log: pd.DataFrame) -> None:
        self.now = int(log.time.quantile(0.9))
        self.past, later = log[log.time < self.now], log[log.time >= self.now]
        self.had = self.past.groupby("user").item.agg(set).to_dict()
        pairs = zip(later.user, later.item, strict=True)
        new = later[[user in self.had and item not in self.had[user] for user, item in pairs]]
        self.targets = {"all": new.groupby("user").item.agg(set)}
        if new.event.isin(GOALS).any():
            self.targets["goal"] = new[new.event.isin(GOALS)].groupby("user").item.agg(set)
        self.users = self.targets["all"].index

    def show(self, name: str, runs: list[Lists]) -> None:
        """A user's recall is the mean over the runs."""
        line = f"{name:24}"
        for kind, wanted in self.targets.items():
            by_run = [[len(items.intersection(run.get(user, ()))) / len(items) for user, items in wanted.items()] for run in runs]
            recall = pd.DataFrame(by_run).mean()
            line += f"  {kind} {recall.mean():.4f} ± {recall.sem():.4f}"
        print(line, flush=True)

    def popular(self, seconds: float) -> Lists:
        best = list(self.past[self.past.time >= self.now - seconds].item.value_counts().index)
        return {user: [item for item in best[: K + len(self.had[user])] if item not in self.had[user]][:K] for user in self.users}

    def of_implicit(self, model: Any) -> Lists:
        import scipy.sparse

        pairs = self.past[["user", "item"]].drop_duplicates()
        users, items = pd.Index(pairs.user.unique()), pd.Index(pairs.item.unique())
        places = users.get_indexer(pairs.user), items.get_indexer(pairs.item)
        matrix = scipy.sparse.csr_matrix(([1.0] * len(pairs), places), dtype="float64")
        model.fit(matrix, show_progress=False)
        asked = users.get_indexer(self.users)
        found, _ = model.recommend(asked, matrix[asked], N=K)
        return {user: items[row[row >= 0]] for user, row in zip(self.users, found, strict=True)}


def lists_of(run: str) -> Lists:
    mtps("recommend", run, "-i", "users.csv", "--top-k", str(K), "-o", f"{run}.csv")
    lists: Lists = pd.read_csv(f"{run}.csv").groupby("user").item.agg(list).to_dict()
    return lists


def without_holdout(run: str, seed: int, *keys: str) -> Lists:
    """The first training gives only figures, so the model is the same without it."""
    train("draft.yaml", f"{run}{seed}", f"seed={seed}", "data.holdout=null", *keys)
    return lists_of(f"{run}{seed}")


def events(file: Path, seeds: int = 1) -> Split:
    import implicit

    split = Split(pd.read_csv(file))
    split.past.to_csv("train.csv", index=False)
    pd.DataFrame({"user": split.users, "time": split.now}).to_csv("users.csv", index=False)
    for name, seconds in PERIODS.items():
        split.show(f"popular in {name}", [split.popular(seconds)])
    split.show("item neighbours", [split.of_implicit(implicit.nearest_neighbours.BM25Recommender(K=100))])
    split.show("ALS", [split.of_implicit(implicit.als.AlternatingLeastSquares(64, 0.05, alpha=40, random_state=1))])
    start = processor_seconds()
    mtps("init", "--data", "train.csv", "-o", "draft.yaml")
    train("draft.yaml", "draft", "seed=1")
    print(f"init and train took {processor_seconds() - start:.0f} processor seconds")
    split.show("mtps", [lists_of("draft"), *(without_holdout("draft", seed) for seed in range(2, seeds + 1))])
    return split


def kinds(file: Path, seeds: int = 1) -> None:
    split = events(file, seeds)
    behaviours = re.findall(r"w_(\w+) \* \1", Path("draft.yaml").read_text())
    keys = ["ranking=null", "model.blocks.goal_taste=null", *(f"tasks.{name}=null" for name in behaviours)]
    split.show("mtps without behaviours", [without_holdout("plain", seed, *keys) for seed in range(1, seeds + 1)])


# ---- data sets with test rows of their own ----


def read(folder: Path, name: str) -> pd.DataFrame:
    return pd.concat(map(pd.read_csv, sorted(folder.glob(f"{name}.csv*"))))


def show(name: str, result: dict[str, Any], k: int = K) -> None:
    print(f"{name}: recall@{k} {result['eval']['next'][f'served.recall@{k}']:.4f}", flush=True)


def sessions(folder: Path) -> None:
    """Each test case becomes a session of its own, whose last row is the target."""
    read(folder, "train").to_csv("train.csv", index=False)
    rows = []
    for number, case in enumerate(read(folder, "test").itertuples()):
        items = [*str(case.history).split(), case.item]
        rows += [(f"t{number}", i, item, int(i == len(items) - 1)) for i, item in enumerate(items)]
    pd.DataFrame(rows, columns=["session", "position", "item", "is_target"]).to_csv("cases.csv", index=False)
    mtps("init", "--data", "train.csv", "-o", "draft.yaml")
    show("draft", train("draft.yaml", "draft", "data.holdout=null", "data.eval={files: cases.csv, where: is_target}"))
    show("shipped", train(TOP / "configs/diginetica.yaml", "shipped", "vars.dir=."))


def show_hits(name: str, lists: Lists, cases: pd.DataFrame) -> None:
    hits = pd.Series([item in lists.get(last, ()) for last, item in zip(cases.newest, cases.item, strict=True)])
    print(f"{name:40} hit@{K} {hits.mean():.4f} ± {hits.sem():.4f}", flush=True)


def show_neighbours(log: pd.DataFrame, cases: pd.DataFrame) -> None:
    """No list has the given item itself, as with mtps."""
    import implicit.nearest_neighbours as neighbours
    import scipy.sparse

    views = scipy.sparse.csr_matrix(([1.0] * len(log), (pd.factorize(log.session)[0], log.item)), dtype="float64")
    for counted, matrix in (("views", views), ("sessions", views.sign())):
        for kind in (neighbours.CosineRecommender, neighbours.TFIDFRecommender, neighbours.BM25Recommender):
            model = kind(K=100, num_threads=1)
            model.fit(matrix, show_progress=False)
            lists = {last: [i for i in model.similar_items(last, K + 1)[0] if i != last][:K] for last in cases.newest.unique()}
            show_hits(f"implicit {kind.__name__}, {counted}", lists, cases)


def show_vectors(folder: Path, cases: pd.DataFrame) -> None:
    """The second is what mtps gives if the user's side reads no history."""
    import numpy as np

    items = pd.Index(map(int, (folder / "item_ids.txt").read_text().split()))
    table = np.fromfile(folder / "item_vectors.f32", "float32").reshape(len(items), -1)
    vectors, biases = np.ascontiguousarray(table[:, :-1]), table[:, -1]
    lists: dict[int, dict[int, Any]] = {0: {}, 1: {}}
    for given in np.array_split(items.get_indexer(cases.newest.unique()), 100):
        cosines = vectors[given] @ vectors.T
        cosines[range(len(given)), given] = -np.inf
        for weight, found in lists.items():
            best = np.argpartition(-20 * cosines - weight * biases, K)[:, :K]
            found.update(zip(items[given], items.to_numpy()[best], strict=True))
    show_hits("cosine of the items' vectors", lists[0], cases)
    show_hits("20 times that cosine, plus the bias", lists[1], cases)


def similar(folder: Path) -> None:
    log, cases = read(folder, "train"), read(folder, "test")
    cases["newest"] = [int(str(history).split()[-1]) for history in cases.history]
    print(f"the next item is the last one again in {(cases.newest == cases.item).mean():.1%} of the cases")
    show_neighbours(log, cases)
    run = os.environ.get("RUN", "shipped")
    if "RUN" not in os.environ:
        train(TOP / "configs/diginetica.yaml", run, f"vars.dir={folder}", "data.eval=null", "data.eval_counters=null")
    pd.DataFrame({"item": cases.newest.unique()}).to_csv("given.csv", index=False)
    log.drop_duplicates("item").to_csv("items.csv", index=False)
    mtps("export", run, "-o", "bundle", "--version", "1", "--item-vectors", "items.csv")
    show_vectors(Path("bundle/1"), cases)
    for name, words in (("mtps", []), ("mtps, explored", ["--explore"]), ("mtps, explored without new items", ["--explore", "--new-share=0"])):
        mtps("recommend", "bundle", "--similar", "-i", "given.csv", "--top-k", str(K), "-o", "lists.csv", *words)
        show_hits(name, pd.read_csv("lists.csv").groupby("item").similar_item.agg(list).to_dict(), cases)


def pairs(folder: Path) -> None:
    for name in ("train", "test"):
        read(folder, name).to_csv(f"{name}.csv", index=False)
    mtps("init", "--data", "train.csv", "--eval", "test.csv", "-o", "draft.yaml")
    show("draft", train("draft.yaml", "draft"))
    Path("bare.yaml").write_text(BARE)
    show("bare retrieve", train("bare.yaml", "bare"))


def last(folder: Path) -> None:
    """A user's last event but one is in the history of the test, but is never learnt."""
    log = read(folder, "events")
    log[log.from_end > 2].drop(columns="from_end").to_csv("train.csv", index=False)
    log[log.from_end <= 2].to_csv("later.csv", index=False)
    mtps("init", "--data", "train.csv", "-o", "draft.yaml")
    test = "data.eval={files: later.csv, where: from_end == 1}"
    show("draft", train("draft.yaml", "draft", "data.holdout=null", test, "data.eval_counters=continued", "metrics.top_k=[10]"), 10)


def main() -> None:
    commands: dict[str, Any] = {command.__name__: command for command in (events, kinds, sessions, similar, pairs, last)}
    if len(sys.argv) < 3 or sys.argv[1] not in commands:
        sys.exit(__doc__)
    os.environ["OPENBLAS_NUM_THREADS"] = "1"  # as implicit asks
    path = Path(sys.argv[2]).resolve()
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        commands[sys.argv[1]](path, *map(int, sys.argv[3:]))


if __name__ == "__main__":
    main()

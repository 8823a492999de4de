#!/usr/bin/env python3
"""Measures the feed of an unedited draft of `mtps init`. tests/bench/data.md describes the data.

    tests/bench/feeds.py events FILE [SEEDS]   a CSV of events, beside simple methods
    tests/bench/feeds.py draft FILE [SEEDS]    the same without them
    tests/bench/feeds.py followed FILE [SEEDS] the draft, following the rows in 60 files
    tests/bench/feeds.py sessions FOLDER       Diginetica: the draft, and configs/diginetica.yaml
    tests/bench/feeds.py similar FOLDER        Diginetica: related items of configs/diginetica.yaml, beside item neighbours
    tests/bench/feeds.py pairs FOLDER          Gowalla: the draft, and a bare `retrieve`
    tests/bench/feeds.py last FOLDER           Amazon Beauty: the draft

The first three hide the newest tenth of the rows, and ask once for 20 items for up to 5,000 of their users who have earlier
rows. They print the recall of all of a user's items, of the new ones, and of the new ones that the user bought or liked,
with standard errors over the users. ROLES names the columns (user,item,time). The others use the test rows of their data sets.
`similar` asks for the 20 items that go with a session's last one, and prints how often the next item is among them.
MTPS names the program, and RUN a run that `similar` need not train again. The script needs pandas and zstandard, and
`events` and `similar` also need scipy and implicit.
"""

import json
import os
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
USER, ITEM, TIME = os.environ.get("ROLES", "user,item,time").split(",")
BARE = """version: 2
data: {train: train.csv, eval: test.csv, user: user}
features: [{names: [user, item]}]
tasks: {next: {retrieve: {item: item}}}
"""

Lists = Mapping[Any, Iterable[Any]]
Feed = Mapping[bool, Lists]  # with and without repeats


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
    """Writes train.csv and users.csv."""

    def __init__(self, file: Path) -> None:
        rows = pd.read_csv(file, dtype=str, keep_default_na=False)
        is_unix = rows[TIME].str.isdigit().all()
        times = (rows[TIME] if is_unix else pd.to_datetime(rows[TIME]).dt.as_unit("s")).astype("int64")
        self.now = times.quantile(0.9, interpolation="higher")
        self.rows, self.times = rows[times < self.now], times[times < self.now]
        log = pd.DataFrame({"user": rows[USER], "item": rows[ITEM], "time": times, "event": rows.get("event")}).query("user != ''")
        self.past = log[log.time < self.now]
        later = log[(log.time >= self.now) & log.user.isin(self.past.user)]
        self.users = later.groupby("user").size().sample(frac=1, random_state=1).index[:5000]
        later = later[later.user.isin(self.users)]
        new = later[~later.set_index(["user", "item"]).index.isin(self.past.set_index(["user", "item"]).index)]
        kinds = {"all": later, "new": new, "goal": new[new.event.isin(GOALS)]}
        if len(new) == len(later):
            del kinds["all"]
        self.targets = {kind: part.groupby("user").item.agg(set) for kind, part in kinds.items() if len(part)}
        self.rows.to_csv("train.csv", index=False)
        pd.DataFrame({USER: self.users, TIME: rows[TIME][times == self.now].iloc[0]}).to_csv("users.csv", index=False)

    def show(self, name: str, runs: list[Feed]) -> None:
        """A user's recall is the mean over the runs."""
        line = f"{name:24}"
        for kind, wanted in self.targets.items():
            lists = [run[kind == "all"] for run in runs]
            by_run = [[len(items.intersection(run.get(user, ()))) / len(items) for user, items in wanted.items()] for run in lists]
            recall = pd.DataFrame(by_run).mean()
            line += f"  {kind} {recall.mean():.4f} ± {recall.sem():.4f}"
        print(line, flush=True)


def lists_of(model: str, option: str) -> Lists:
    mtps("recommend", model, "-i", "users.csv", "--top-k", str(K), option, "-o", "lists.csv")
    lists: Lists = pd.read_csv("lists.csv", dtype=str, keep_default_na=False).groupby(USER)[ITEM].agg(list).to_dict()
    return lists


def feed_of(model: str) -> Feed:
    return {True: lists_of(model, "--keep-seen"), False: lists_of(model, "--drop-seen")}


def draft(file: Path, seeds: int = 1) -> Split:
    split = Split(file)
    start = processor_seconds()
    mtps("init", "--data", "train.csv", "--user", USER, "-o", "draft.yaml")
    train("draft.yaml", "run1", "seed=1")
    print(f"init and train took {processor_seconds() - start:.0f} processor seconds")
    # The first training gives only figures, so the model is the same without it.
    for seed in range(2, seeds + 1):
        train("draft.yaml", f"run{seed}", f"seed={seed}", "data.holdout=null")
    split.show("mtps", [feed_of(f"run{seed}") for seed in range(1, seeds + 1)])
    return split


def events(file: Path, seeds: int = 1) -> None:
    from feed_rivals import Rivals

    split = draft(file, seeds)
    rivals = Rivals(split.past, split.now)
    for name, scorer in rivals.each():
        split.show(name, [rivals.lists(scorer, split.users, K)])


def followed(file: Path, seeds: int = 1) -> None:
    split = Split(file)
    mtps("init", "--data", "train.csv", "--user", USER, "-o", "draft.yaml")
    os.mkdir("files")
    n_earlier = split.times.rank(method="min").astype(int) - 1
    for number, rows in split.rows.groupby(60 * n_earlier // len(n_earlier)):
        rows.to_csv(f"files/{number:02}.csv", index=False)
    keys = ["--set=data.train.files=files", "--set=follow.stop_when_idle=0"]
    for seed in range(1, seeds + 1):
        mtps("train", "draft.yaml", f"--run-dir=run{seed}", f"--seed={seed}", "--follow", f"--publish=served{seed}", *keys)
    split.show("mtps, followed", [feed_of(f"served{seed}") for seed in range(1, seeds + 1)])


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
    commands: dict[str, Any] = {command.__name__: command for command in (events, draft, followed, sessions, similar, pairs, last)}
    if len(sys.argv) < 3 or sys.argv[1] not in commands:
        sys.exit(__doc__)
    os.environ["OPENBLAS_NUM_THREADS"] = "1"  # as implicit asks
    path = Path(sys.argv[2]).resolve()
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        commands[sys.argv[1]](path, *map(int, sys.argv[3:]))


if __name__ == "__main__":
    main()

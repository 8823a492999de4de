#!/usr/bin/env python3
"""Measures how well an unedited draft of a feed finds new items. tests/bench/data.md describes the data.

    tests/bench/new_items.py LOG SOURCE FOLDER [--seeds N] [--cut DATE] [--without-vectors] [OPTION OF INIT...]

    retail   SOURCE is the CSV of Online Retail. The 30 days from --cut are the test.
    ml-100k  SOURCE is a folder. The test has all ratings of 15 % of the films, and each user's last tenth of the rest.
    ml-1m    The same for every 14th user, with a random tenth, because these files have no times.

FOLDER gets the split, the vectors and the runs; a later call reuses the split and the vectors. The script prints
recall@20, as a mean over the known users, of the test items that the user has not had. MTPS names the program.
The script needs pandas, pyarrow, zstandard and sentence-transformers.
"""

import argparse
import os
import shutil
from pathlib import Path

import numpy as np
import pandas as pd
from feeds import mtps, processor_seconds

TOP = 20
PAIR = ["user_id", "item_id"]
Log = tuple[pd.DataFrame, pd.Series]  # the events with a column `is_test`, and each item's text


def retail(args: argparse.Namespace) -> Log:
    rows = pd.read_csv(args.source, dtype={"StockCode": str}, parse_dates=["InvoiceDate"]).dropna()
    rows = rows[rows.Quantity > 0]
    rows["user_id"] = rows.CustomerID.astype(int)
    rows["item_id"] = "s" + rows.StockCode.str.replace(" ", "")
    rows["time"] = (rows.InvoiceDate - pd.Timestamp(0)) // pd.Timedelta(seconds=1)
    rows["is_test"] = rows.InvoiceDate >= args.cut
    events = rows.loc[rows.InvoiceDate <= args.cut + pd.Timedelta(days=30), [*PAIR, "time", "is_test"]]
    return events.drop_duplicates().sort_values("time", kind="stable"), rows.groupby("item_id").Description.first()


def ml_100k(args: argparse.Namespace) -> Log:
    films = pd.read_table(args.source / "ml-100k.item.tsv.zst", index_col=0, keep_default_na=False)
    texts = films.apply(lambda film: "{} ({}). {}".format(*film), axis=1)
    events = pd.read_table(args.source / "ml-100k.inter.tsv.zst", usecols=[0, 1, 3])
    events = events.set_axis([*PAIR, "time"], axis=1).sort_values("time", kind="stable")
    events["is_test"] = events.item_id.isin(texts.sample(frac=0.15, random_state=0).index)
    others = events[~events.is_test].groupby("user_id").item_id
    events.loc[~events.is_test, "is_test"] = (others.cumcount() + 1) / others.transform("size") > 0.9
    return events, texts


def ml_1m(args: argparse.Namespace) -> Log:
    events = pd.read_csv(args.source / "ratings.csv.zst", usecols=[0, 1]).set_axis(PAIR, axis=1)
    events = events[events.user_id % 14 == 0]
    films = pd.read_csv(
        args.source / "movies.dat.zst", sep="::", header=None, index_col=0, engine="python", encoding="latin1"
    )
    texts = (films[1] + ". " + films[2].str.replace("|", " "))[films.index.isin(events.item_id)]
    is_new = events.item_id.isin(texts.sample(frac=0.15, random_state=3).index)
    return events.assign(is_test=is_new | (np.random.default_rng(0).random(len(events)) < 0.1)), texts


LOGS = {"retail": retail, "ml-100k": ml_100k, "ml-1m": ml_1m}


def write_split(events: pd.DataFrame, texts: pd.Series) -> None:
    from sentence_transformers import SentenceTransformer  # It takes long to load.

    is_test = events.pop("is_test")
    train = events[~is_test]
    test = events[is_test & events.user_id.isin(train.user_id)]
    train.to_csv("train.csv", index=False)
    test.to_csv("test.csv", index=False)
    items = pd.DataFrame({"item_id": np.union1d(train.item_id, test.item_id)})
    # Only the filter reads this column. A flag of 0 or 1 would be drafted as a feature.
    items["fresh"] = np.random.default_rng(0).uniform(0.1, 0.9, len(items)) + ~items.item_id.isin(train.item_id)
    encoder = SentenceTransformer("sentence-transformers/all-MiniLM-L6-v2")
    items["vector"] = list(encoder.encode(texts[items.item_id].tolist()))
    items.to_parquet("items.parquet", index=False)


def write_requests(log: str, train: pd.DataFrame, test: pd.DataFrame) -> None:
    users = test[["user_id"]].drop_duplicates()
    if "time" in train:
        users["time"] = train.time.max() + 3600
    if log == "ml-100k":  # Its test continues each user's last visit.
        users["idle"] = 20
    users.to_csv("users.csv", index=False)


def is_among(rows: pd.DataFrame, others: pd.DataFrame) -> pd.Series:
    return pd.Series(rows.set_index(PAIR).index.isin(others.set_index(PAIR).index), rows.index)


def recalls(targets: pd.DataFrame, lists: pd.DataFrame) -> pd.Series:
    return is_among(targets, lists).groupby(targets.user_id).mean()


def cosine_lists(train: pd.DataFrame, items: pd.DataFrame) -> pd.DataFrame:
    vectors = pd.DataFrame(np.stack(items.vector), items.item_id)
    is_old = vectors.index.isin(train.item_id)
    vectors -= vectors[is_old].mean()
    vectors = vectors.div(np.linalg.norm(vectors, axis=1), axis=0)
    new = vectors[~is_old]
    pairs = [
        (user, item)
        for user, had in train.groupby("user_id").item_id
        for item in (new @ vectors.loc[had.unique()].mean()).nlargest(TOP).index
    ]
    return pd.DataFrame(pairs, columns=PAIR)


def recommend(run: str, name: str, *options: str) -> pd.DataFrame:
    path = f"{run}/{name}.csv"
    mtps("recommend", run, "-i", "users.csv", "--top-k", str(TOP), "--drop-seen", "-o", path, *options)
    return pd.read_csv(path)


def measure(seed: int, targets: pd.DataFrame, new_ids: pd.Series, has_vectors: bool) -> dict[str, float]:
    run, is_new, start = f"runs/{seed}", targets.item_id.isin(new_ids), processor_seconds()
    keys = ["--set=data.holdout=null", "--set=cluster.threads=1"]
    mtps("train", "draft.yaml", "--run-dir", run, "--seed", str(seed), *keys)
    result = {"training seconds": processor_seconds() - start}
    lists = recommend(run, "all")
    result["of old items"] = recalls(targets[~is_new], lists).mean()
    result["new items' places"] = lists.item_id.isin(new_ids).mean()
    if has_vectors:
        found = recalls(targets[is_new], recommend(run, "new", "--filter", "fresh > 1"))
        result |= {"among new items": found.mean(), "its standard error": found.sem()}
    return result


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__.replace("%", "%%"), allow_abbrev=False)
    parser.add_argument("log", choices=LOGS)
    parser.add_argument("source", type=lambda path: Path(path).resolve())
    parser.add_argument("folder", type=Path)
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--cut", type=pd.Timestamp, default="2011-09-15")
    parser.add_argument("--without-vectors", action="store_true")
    args, init = parser.parse_known_args()
    folder = args.folder / (f"retail-{args.cut.date()}" if args.log == "retail" else args.log)
    folder.mkdir(parents=True, exist_ok=True)
    os.chdir(folder)
    if not Path("items.parquet").exists():
        write_split(*LOGS[args.log](args))
    train, test, items = pd.read_csv("train.csv"), pd.read_csv("test.csv"), pd.read_parquet("items.parquet")
    write_requests(args.log, train, test)
    targets, new_ids = test[~is_among(test, train)].drop_duplicates(PAIR), items.item_id[items.fresh > 1]
    cosine = recalls(targets[targets.item_id.isin(new_ids)], cosine_lists(train, items)).mean()
    print(f"{len(new_ids)} new items; the cosine has {cosine:.3f}, and chance {TOP / len(new_ids):.3f}", flush=True)
    if not args.seeds:
        return
    shutil.rmtree("runs", ignore_errors=True)
    Path("draft.yaml").unlink(missing_ok=True)
    join = [] if args.without_vectors else ["--join", "items.parquet:item_id"]
    mtps("init", "--data", "train.csv", "-o", "draft.yaml", *join, *init)
    table = pd.DataFrame({seed: measure(seed, targets, new_ids, bool(join)) for seed in range(1, args.seeds + 1)})
    print(table.assign(mean=table.mean(axis=1)).round(4).to_string())


if __name__ == "__main__":
    main()

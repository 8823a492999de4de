#!/usr/bin/env python3
"""AUC and log loss of what `mtps init` drafts, trained unedited, beside LightGBM's defaults.

    tests/bench/drafts.py [--mtps PROGRAM] [--label COLUMN] [--keep FOLDER] [SET...]

A SET is the name of a table that is generated here, or a folder. A folder contains train.csv
and test.csv with a binary label, or the files of one of these public sets: Census-Income,
Bank Marketing, Hillstrom, LightGBM's binary example, MovieLens 100K or 1M. Files may be
compressed. Prints one row for each set, with both models scored on the same test rows.
Needs the modules lightgbm, numpy, pandas, scikit-learn and zstandard.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Callable
from pathlib import Path

import lightgbm
import numpy as np
import pandas as pd
from sklearn import datasets, metrics

TOP = Path(__file__).resolve().parents[2]
LABEL = "label"
Split = tuple[pd.DataFrame, pd.DataFrame]  # training rows, test rows


def table(x: np.ndarray, y: np.ndarray, digits: int = 4) -> pd.DataFrame:
    """Columns x0, x1, ... and the label."""
    frame = pd.DataFrame(
        np.round(x, digits), columns=[f"x{i}" for i in range(x.shape[1])]
    )
    frame[LABEL] = y.astype(int)
    return frame


def collisions(rng: np.random.Generator, n: int) -> pd.DataFrame:
    """Two kinds of particle decays: momenta, angles, and masses that follow from them."""
    signal = rng.random(n) < 0.53
    pt = rng.gamma(2.0, 0.5, (n, 5)) * np.where(signal, 1.1, 1.0)[:, None]
    eta = rng.normal(0, np.where(signal, 0.9, 1.1)[:, None], (n, 5))
    phi = rng.uniform(-np.pi, np.pi, (n, 5))
    # Of a signal the first two come from one heavy particle.
    phi[:, 1] = np.where(signal, phi[:, 0] + rng.normal(2.4, 0.9, n), phi[:, 1])
    phi = (phi + np.pi) % (2 * np.pi) - np.pi

    def mass(a: int, b: int) -> np.ndarray:
        energy = np.cosh(eta[:, a] - eta[:, b]) - np.cos(phi[:, a] - phi[:, b])
        return np.sqrt(2 * pt[:, a] * pt[:, b] * np.clip(energy, 0, None))

    masses = np.stack([mass(0, 1), mass(0, 2), mass(1, 2), mass(2, 3), mass(3, 4)], 1)
    masses *= rng.lognormal(0, 0.1, masses.shape)
    tags = rng.choice([0.0, 1.09, 2.17], (n, 3), p=[0.5, 0.2, 0.3])
    return table(np.hstack([pt, eta, phi, tags, masses]), signal, 3)


def steps(rng: np.random.Generator, n: int) -> pd.DataFrame:
    """Thresholds on single columns and on pairs."""
    x = rng.normal(0, 1, (n, 12))
    score = (
        1.5 * (x[:, 0] > 0.5)
        - (x[:, 1] < -0.3)
        + 2.0 * ((x[:, 2] > 0) & (x[:, 3] < 0.7))
    )
    score += 1.2 * ((np.abs(x[:, 4]) > 1) ^ (x[:, 5] > 0))
    return table(x, rng.random(n) < 1 / (1 + np.exp(2.2 - 1.6 * score)))


def counts(rng: np.random.Generator, n: int) -> pd.DataFrame:
    """Counts and amounts of a shop's customers, with long tails, codes and gaps."""
    visits = rng.negative_binomial(1, 0.08, n)
    orders = rng.binomial(visits, rng.beta(1, 8, n))
    spent = np.where(orders > 0, orders * rng.lognormal(3, 1, n), 0)
    age = rng.integers(18, 90, n)
    days = rng.exponential(60, n).astype(int)
    plan = rng.choice(["basic", "plus", "pro", "trial"], n, p=[0.5, 0.3, 0.1, 0.1])
    region = rng.integers(1, 60, n)
    effect = rng.normal(0, 0.7, 60)
    score = (
        -1.2 + 0.9 * (orders > 2) + 0.4 * np.log1p(spent) - 0.02 * days + effect[region]
    )
    score += np.where(plan == "trial", -1.5, 0) + 0.8 * ((age > 30) & (age < 45))
    frame = pd.DataFrame({"visits": visits, "orders": orders, "spent": np.round(spent, 2), "age": age,
                          "days_since": days, "plan": plan, "region": region})  # fmt: skip
    frame[LABEL] = (rng.random(n) < 1 / (1 + np.exp(-score))).astype(int)
    frame.loc[rng.random(n) < 0.1, "spent"] = np.nan
    return frame


def wide(rng: np.random.Generator, n: int) -> pd.DataFrame:
    """Three hundred columns, of which a few matter."""
    x, y = datasets.make_classification(
        n,
        300,
        n_informative=12,
        n_redundant=10,
        n_clusters_per_class=4,
        flip_y=0.05,
        random_state=int(rng.integers(99)),
    )
    return table(x, y)


def rings(rng: np.random.Generator, n: int) -> pd.DataFrame:
    """Hastie's ten normal numbers, whose squares are summed."""
    x, y = datasets.make_hastie_10_2(n, random_state=int(rng.integers(99)))
    return table(x, y > 0)


def friedman(rng: np.random.Generator, n: int) -> pd.DataFrame:
    """Friedman's first function, above its median."""
    x, y = datasets.make_friedman1(n, 10, noise=2.0, random_state=int(rng.integers(99)))
    return table(x, y > np.median(y))


def digits(rng: np.random.Generator, n: int) -> pd.DataFrame:
    """Odd or even, of 64 pixels."""
    x, y = datasets.load_digits(return_X_y=True)
    order = rng.permutation(len(y))
    return table(x[order], y[order] % 2)


def tumours(rng: np.random.Generator, n: int) -> pd.DataFrame:
    """Breast cancer, Wisconsin: 569 rows."""
    x, y = datasets.load_breast_cancer(return_X_y=True)
    order = rng.permutation(len(y))
    return table(x[order], y[order])


def clicks(rng: np.random.Generator, n: int) -> pd.DataFrame:
    """Users and items with tastes, a price and an hour."""
    users, items = rng.integers(0, 2000, n), (400 * rng.beta(0.6, 2, n)).astype(int)
    u, i = rng.normal(0, 1, (2000, 4)), rng.normal(0, 1, (400, 4))
    price, hour = np.round(rng.lognormal(2, 0.8, 400), 2)[items], rng.integers(0, 24, n)
    score = (
        (u[users] * i[items]).sum(1) * 0.7
        + i[items, 0]
        - 0.6 * np.log(price)
        + 0.8 * (hour > 17)
    )
    frame = pd.DataFrame(
        {"user_id": users, "item_id": items, "price": price, "hour": hour}
    )
    frame[LABEL] = (rng.random(n) < 1 / (1 + np.exp(-score))).astype(int)
    return frame


# name: how it is made, rows to train on, rows to test on
MADE: dict[str, tuple[Callable[[np.random.Generator, int], pd.DataFrame], int, int]] = {
    "collisions": (collisions, 7000, 10000),
    "steps": (steps, 20000, 10000),
    "counts": (counts, 30000, 20000),
    "wide": (wide, 5000, 5000),
    "rings": (rings, 4000, 8000),
    "friedman": (friedman, 2000, 8000),
    "digits": (digits, 1200, 597),
    "tumours": (tumours, 400, 169),
    "clicks": (clicks, 100000, 20000),
}


def find(folder: Path, name: str) -> Path | None:
    """The file of this name, compressed or not."""
    endings = ("", ".zst", ".gz")
    return next((p for e in endings if (p := folder / f"{name}{e}").exists()), None)


def every_fifth(frame: pd.DataFrame) -> Split:
    test = np.arange(len(frame)) % 5 == 4
    return frame[~test], frame[test]


def census(folder: Path) -> Split:
    train, test = (
        pd.read_csv(find(folder, f"census-income.{part}.csv")).rename(
            columns={"income": LABEL}
        )
        for part in ("train", "test")
    )
    return train, test


def bank(folder: Path) -> Split:
    frame = pd.read_csv(find(folder, "bank-full.csv"), sep=";")
    frame[LABEL] = (frame.pop("y") == "yes").astype(int)
    return every_fifth(frame)


def hillstrom(folder: Path) -> Split:
    """Does a customer visit? The two later outcomes are no inputs."""
    frame = pd.read_csv(find(folder, "hillstrom.csv")).drop(
        columns=["conversion", "spend"]
    )
    return every_fifth(frame.rename(columns={"visit": LABEL}))


def lightgbm_example(folder: Path) -> Split:
    names = [LABEL, *(f"x{i}" for i in range(28))]
    train, test = (
        pd.read_csv(find(folder, f"binary.{part}"), sep="\t", names=names)
        for part in ("train", "test")
    )
    return train, test


def liked(ratings: pd.DataFrame) -> Split:
    """Is a rating four or five?"""
    ratings[LABEL] = (ratings.pop("rating") >= 4).astype(int)
    return every_fifth(ratings.sample(frac=1, random_state=1))


def movielens_100k(folder: Path) -> Split:
    ratings, users, items = (
        pd.read_csv(find(folder, f"ml-100k.{part}.tsv"), sep="\t").rename(
            columns=lambda name: name.split(":")[0]
        )
        for part in ("inter", "user", "item")
    )
    return liked(ratings.merge(users, on="user_id").merge(items, on="item_id"))


def movielens_1m(folder: Path) -> Split:
    def part(name: str, names: list[str]) -> pd.DataFrame:
        return pd.read_csv(
            find(folder, name),
            sep="::",
            names=names,
            engine="python",
            encoding="latin1",
        )

    ratings = pd.read_csv(find(folder, "ratings.csv"))[
        ["user_id", "movie_id", "rating"]
    ]
    users = part("users.dat", ["user_id", "gender", "age", "occupation", "zip"])
    movies = part("movies.dat", ["movie_id", "title", "genres"])
    return liked(ratings.merge(users, on="user_id").merge(movies, on="movie_id"))


# the file by which a public set is recognised: how the set is read
PUBLIC: dict[str, Callable[[Path], Split]] = {
    "census-income.train.csv": census,
    "bank-full.csv": bank,
    "hillstrom.csv": hillstrom,
    "binary.train": lightgbm_example,
    "ml-100k.inter.tsv": movielens_100k,
    "movies.dat": movielens_1m,
}


def load(name: str, label: str) -> Split:
    if name in MADE:
        make, n_train, n_test = MADE[name]
        frame = make(np.random.default_rng(7), n_train + n_test)
        return frame[:n_train], frame[n_train : n_train + n_test]
    folder = Path(name)
    for file, read in PUBLIC.items():
        if find(folder, file):
            return read(folder)
    files = [find(folder, f"{part}.csv") for part in ("train", "test")]
    if not all(files):
        raise SystemExit(
            f"{name}: expected a folder with train.csv and test.csv; see --help"
        )
    train, test = (pd.read_csv(file).rename(columns={label: LABEL}) for file in files)
    return train, test


def boosted_trees(train: pd.DataFrame, test: pd.DataFrame) -> tuple[float, float]:
    """AUC and log loss with the defaults: numbers as numbers, texts as categories."""
    rows = pd.concat([train, test]).drop(columns=LABEL)
    rows.columns = pd.Index(
        [f"x{i}" for i in range(rows.shape[1])]
    )  # LightGBM refuses some names.
    rows = rows.astype(
        {c: "category" for c in rows if not pd.api.types.is_numeric_dtype(rows[c])}
    )
    model = lightgbm.LGBMClassifier(n_jobs=1, verbose=-1)
    model.fit(rows[: len(train)], train[LABEL])
    scores = np.asarray(model.predict_proba(rows[len(train) :]))[:, 1]
    return float(metrics.roc_auc_score(test[LABEL], scores)), float(
        metrics.log_loss(test[LABEL], scores)
    )


def processor_seconds(command: list[str], work: Path) -> tuple[float, str]:
    """Runs the command, and gives the processor time of it and its children, and its output."""
    before = sum(os.times()[2:4])
    done = subprocess.run(
        command, cwd=work, check=True, stdout=subprocess.PIPE, text=True
    )
    return sum(os.times()[2:4]) - before, done.stdout


def drafted(
    mtps: str, train: pd.DataFrame, test: pd.DataFrame, work: Path
) -> tuple[float, float, float, float]:
    """AUC and log loss of the draft, and the processor seconds of init and of train."""
    work.mkdir(parents=True, exist_ok=True)
    shutil.rmtree(work / "runs", ignore_errors=True)
    train.to_csv(work / "train.csv", index=False)
    test.to_csv(work / "test.csv", index=False)
    options = (
        f"-q --data train.csv --eval test.csv --label {LABEL} --force -o draft.yaml"
    )
    init_s, _ = processor_seconds([mtps, "init", *options.split()], work)
    options = "-q --json -c draft.yaml --set cluster.threads=1"
    train_s, out = processor_seconds([mtps, "train", *options.split()], work)
    result = json.loads(out)["eval"][LABEL]
    return float(result["auc"]), float(result["logloss"]), init_s, train_s


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--mtps", type=Path, default=TOP / "build/release/bin/mtps")
    parser.add_argument(
        "--label", default=LABEL, help="label column of train.csv (default: label)"
    )
    parser.add_argument(
        "--keep", type=Path, help="folder for the data and drafts (default: removed)"
    )
    parser.add_argument(
        "sets",
        nargs="*",
        metavar="SET",
        help=f"a folder, or one of {', '.join(MADE)} (default: all of these)",
    )
    args = parser.parse_args()
    scratch = tempfile.TemporaryDirectory()
    top = args.keep or Path(scratch.name)
    print(
        "| set | training rows | test rows | AUC | LightGBM | log loss | LightGBM | init s | train s |"
    )
    print("| --- " * 9 + "|")
    for given in args.sets or MADE:
        name = Path(given).name
        train, test = load(given, args.label)
        trees_auc, trees_loss = boosted_trees(train, test)
        auc, loss, init_s, train_s = drafted(
            str(args.mtps.resolve()), train, test, top / name
        )
        print(
            f"| {name} | {len(train):,} | {len(test):,} | {auc:.4f} | {trees_auc:.4f} "
            f"| {loss:.4f} | {trees_loss:.4f} | {init_s:.0f} | {train_s:.0f} |",
            flush=True,
        )


if __name__ == "__main__":
    main()

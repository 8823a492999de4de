#!/usr/bin/env python3
"""Measures three sections of studies.md, and prints the means over the seeds.

    tests/bench/studies.py products        the products of embeddings, on a generated log
    tests/bench/studies.py sorted DATA     MovieLens 1M in four orders
    tests/bench/studies.py small DATA      the first rows of five logs, with the automatic batch and with 1,024 rows

DATA has the folders movielens-1m, bank-marketing, hillstrom and ebnerd-week1 (data.md), with compressed files.
MTPS names the program. The script needs pandas, pyarrow and zstandard.
"""

import argparse
import json
import os
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import old_embeddings
import pandas as pd
import short_files

MTPS = Path(os.environ.get("MTPS", old_embeddings.TOP / "build/release/bin/mtps")).resolve()
Figures = Iterator[tuple[str, dict[str, float]]]  # a row's name, and its cells


def write(config: str, **files: pd.DataFrame) -> None:
    Path("m.yaml").write_text(f"data: {{train: train.csv, eval: test.csv}}\n{config}\n")
    for name, rows in files.items():
        rows.to_csv(f"{name}.csv", index=False)


def train(seed: int, *keys: str, run: str = "run") -> dict[str, dict[str, float]]:
    sets = [f"--set={key}" for key in ("cluster.threads=1", *keys)]
    command = [MTPS, "train", "m.yaml", "-q", "--json", "--fresh", f"--seed={seed}", f"--run-dir={run}", *sets]
    return json.loads(subprocess.check_output(command))["eval"]


def products(_: Path, seeds: range) -> Figures:
    rows = old_embeddings.videos().rows.to_pandas()
    early, test = len(rows) * 2 // 5, len(rows) * 19 // 20
    config = "features: [{names: [user_id, video_id, author_id]}]\ntasks: [click, like]\nmodel: {type: mmoe}"
    write(config, train=rows[:test], test=rows[test:], early=rows[:early], late=rows[early:test])
    group, multiplied, late = "data.group=request_id", 'model.interactions=["*"]', "data.train=late.csv"
    ways = {
        "mmoe": [],
        "deepfm": ["model.type=deepfm"],
        "mmoe with products": [multiplied],
        "later rows, mode: all": [late, "hot_start={from: early, mode: all}"],
        "later rows, mode: all, with products": [late, multiplied, "hot_start={from: early, mode: all}"],
        "later rows, mode: sparse, with products": [late, multiplied, "hot_start={from: early, mode: sparse}"],
        "later rows, cold, with products": [late, multiplied],
    }
    for seed in seeds:
        train(seed, group, "data.train=early.csv", run="early")
        for name, keys in ways.items():
            yield name, {task: metrics["list_auc"] for task, metrics in train(seed, group, *keys).items()}


def sorted_logs(data: Path, seeds: range) -> Figures:
    rows = pd.read_csv(data / "movielens-1m/ratings.csv.zst").sample(frac=1, random_state=1)
    mixed = rows[:960_000]
    orders = {"mixed": mixed} | {by: mixed.sort_values(by, kind="stable") for by in ("user_id", "movie_id", "rating")}
    config = (
        "features: [{names: [user_id, movie_id]}]\ntasks: {good: {label: rating > 3}, worst: {label: rating == 1}}\n"
        "model: {type: share_bottom, bottom: {layers: [32]}, towers: {layers: [16]}}"
    )
    write(config, test=rows[len(mixed) :], **orders)
    for seed in seeds:
        for order in orders:
            result = train(seed, f"data.train={order}.csv", "data.shuffle_window=10240")
            yield order, {"auc": result["good"]["auc"], "pcoc": result["worst"]["pcoc"]}


def small_logs(data: Path, seeds: range) -> Figures:
    news = [pd.read_csv(data / f"ebnerd-week1/{part}.csv.zst") for part in ("train", "test")]
    logs = {
        "KuaiRand-Pure": short_files.kuairand(data),
        "Bank Marketing": short_files.bank(data / "bank-marketing/bank-full.csv.zst"),
        "Hillstrom": short_files.hillstrom(data / "hillstrom/hillstrom.csv.zst"),
        "Census-Income": short_files.census(data),
        "EB-NeRD": short_files.Log(*news, "user_id, article_id, device_type", "click", "long_read", "", "", ""),
    }
    for name, log in logs.items():
        for rows in log.train[:14_000], log.train[:50_000]:
            config = f"features: [{log.features}]\ntasks: [{log.common}, {log.rare}]\nmodel: mmoe"
            write(config, train=rows, test=log.test)
            for seed in seeds:
                results = {batch: train(seed, f"train.batch_size={batch}") for batch in ("1024", "auto")}
                yield f"{name}, {len(rows)} rows", {batch: result[log.common]["auc"] for batch, result in results.items()}


def main() -> None:
    studies = {"products": products, "sorted": sorted_logs, "small": small_logs}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("study", choices=studies)
    parser.add_argument("data", nargs="?", type=Path, default=Path())
    parser.add_argument("--seeds", type=int, default=2)
    args = parser.parse_args()
    data = args.data.resolve()
    with tempfile.TemporaryDirectory() as work:
        os.chdir(work)
        names, cells = zip(*studies[args.study](data, range(1, args.seeds + 1)), strict=True)
    print(pd.DataFrame(cells, index=names).groupby(level=0, sort=False).mean().to_string(float_format="%.3f"))


if __name__ == "__main__":
    main()

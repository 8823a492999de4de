#!/usr/bin/env python3
"""Compares the held-out AUC, pcoc and the processor time of `train.batch_size: auto` with those of the base batch.

  rare       a generated log with six ids, clicks, and purchases in one row of 450
  drift      the same in the order of time, while the effects of ids change and new items arrive
  deep       the click log of peers/click_log.py, with its network of three layers of 400 units
  tastes     the log of taste_log.py, in which users' tastes multiply with items' styles
  draft      that log with the configuration of `mtps init --quick`
  added      a hot start that adds a task to a model of that log, on the later half of its rows
  movielens  MMoE on MovieLens-1M (--movielens DIR): has the user watched this film?

A BATCH above 1,024 gets 8 lanes, and the other settings of auto.
Logs are generated in FOLDER unless they are there. It needs NumPy and pyarrow."""

import argparse
import json
import math
import resource
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import numpy as np
import pyarrow as pa
import taste_log
from pyarrow import csv, parquet

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tests/bench/peers"))
import click_log  # noqa: E402

FILE_ROWS = 1_000_000
HELD_OUT = {"valid": 998, "test": 999}  # the numbers that seed their rows
IDS = {"user": 23, "item": 9, "shop": 0, "genre": 4, "hour": 5, "page": 16}  # as these features of the click log
RAISED = ["train.base_batch_size=1024", "train.lanes=8", "train.staleness=1", "train.network_staleness=0", "cluster.wire=bf16"]


def effect(ids: np.ndarray, salt: int) -> np.ndarray:
    """A number from -1 to 1 for each id."""
    mixed = (ids + np.uint32(salt)) * np.uint32(0x9E3779B1)
    mixed = (mixed ^ mixed >> np.uint32(15)) * np.uint32(0x85EBCA6B)
    return mixed.astype("f4") / 2**31 - 1


def shop_rows(rng: np.random.Generator, time: np.ndarray) -> pa.Table:
    """From time 0 to 1, each id's effect turns into an unrelated one, and each item is replaced twice."""
    n = len(time)
    ids = {name: click_log.zipf_ids(rng, feature, n) for name, feature in IDS.items()}
    ids["item"] += (2 * time + (effect(ids["item"], 0) + 1) / 2).astype("u4") << np.uint32(8)
    old, new = np.cos(time * math.pi / 2), np.sin(time * math.pi / 2)
    e = {name: old * effect(values, 1) + new * effect(values, 2) for name, values in ids.items()}
    price = rng.standard_normal(n, "f4").round(1)
    click = -1.6 + 0.5 * sum(e.values()) + e["user"] * e["genre"] + e["shop"] * e["hour"] + price * e["page"] / 2
    buy = -5.7 + click / 2 + effect(ids["item"], 3) + effect(ids["genre"], 3) * e["page"] - price / 2
    labels = {name: (rng.logistic(size=n) < logit).astype("i1") for name, logit in (("click", click), ("buy", buy))}
    return pa.table(ids | labels | {"price": price})


def click_rows(rng: np.random.Generator) -> pa.Table:
    labels, counts, ids = click_log.draw(rng, FILE_ROWS)
    return pa.table([labels, *counts, *ids], names=click_log.COLUMNS)


def stored(path: Path, make_rows: Callable[[], pa.Table]) -> str:
    if not path.exists():
        parquet.write_table(make_rows(), path.with_suffix(".tmp"), row_group_size=100_000, use_dictionary=False)
        path.with_suffix(".tmp").rename(path)
    return str(path)


def generated_file(args: argparse.Namespace, number: int) -> str:
    def make_rows() -> pa.Table:
        rng = np.random.default_rng([0, number])
        time = np.minimum((number + np.arange(FILE_ROWS, dtype="f4") / FILE_ROWS) / args.millions, 1)
        return click_rows(rng) if args.log == "deep" else shop_rows(rng, time * (args.log == "drift"))

    name = f"drift-{args.millions}" if args.log == "drift" else args.log
    return stored(args.folder / f"{name}-{number:03}.parquet", make_rows)


def generated_config(args: argparse.Namespace) -> dict:
    files = [generated_file(args, number) for number in range(args.millions)]
    data = {"train": files, "eval": generated_file(args, HELD_OUT[args.on]), "shuffle": args.log != "drift"}
    if args.log == "deep":
        return {
            "data": data,
            "features": [{"names": ["C1..26"]}, {"names": ["I1..13"], "kind": "dense", "transform": ["log1p"]}],
            "tables": {"default": {"optimizer": {"adagrad": {"lr": 0.05, "initial_accumulator": 1e-6}}}},
            "tasks": {"click": {"label": "click"}},
            "model": {"type": "dnn", "bottom": {"layers": [400, 400, 400]}, "towers": {"layers": []}},
        }
    return {
        "data": data,
        "features": [{"names": list(IDS), "kind": "id"}, {"name": "price", "kind": "dense"}],
        "tables": {"default": {"dim": 8}},
        "tasks": {"click": {"label": "click"}, "buy": {"label": "buy"}},
        "model": {"type": "share_bottom", "bottom": {"layers": [32]}, "towers": {"layers": [16]}},
    }


def tastes_config(args: argparse.Namespace) -> dict:
    world = taste_log.World()

    def file(part: str, start: int, end: int) -> str:
        seed = [{"train": 1, "test": 2, "valid": 3}[part], start]
        return stored(args.folder / f"tastes-{part}-{start:03}.parquet", lambda: world.rows(FILE_ROWS, seed, start, end))

    files = [file("train", number, number + 1) for number in range(args.millions)]
    return {
        "data": {"train": files, "eval": file(args.on, args.millions, args.millions)},
        "features": [{"names": ["user", "item", "city", "genre"], "kind": "id"}],
        "tasks": {"click": {"label": "click"}, "share": {"label": "share"}},
        "model": {"type": "share_bottom", "bottom": {"layers": [64]}, "towers": {"layers": [16]}},
    }


def draft_config(args: argparse.Namespace) -> dict:
    data, draft = tastes_config(args)["data"], f"drafted-{args.millions}.yaml"
    command = [args.mtps.resolve(), "init", "-q", "--quick", "--force", "--data", *data["train"], "--eval", data["eval"]]
    command += ["--label", "click", "share", "--user", "user", "--item", "item", "-o", draft]
    subprocess.run(command, cwd=args.folder, stdout=subprocess.DEVNULL, check=True)
    return {"include": draft}


def added_config(args: argparse.Namespace) -> dict:
    config, source = tastes_config(args), f"source-{args.millions}"
    path = write_config(args.folder / f"{source}.yaml", config)
    command = [args.mtps.resolve(), "train", "-q", path, "--run-dir", source, "--seed=2", "--set=train.batch_size=1024"]
    subprocess.run(command, cwd=args.folder, stdout=subprocess.DEVNULL, check=True)
    config["data"]["train"] = config["data"]["train"][args.millions // 2 :]
    config["tasks"]["finish"] = {"label": "finish"}
    return config | {"hot_start": {"from": source, "mode": "all"}}


def watched_rows(folder: Path) -> pa.Table:
    """Each rating, and for each ten random films unless its user has rated them, in random order."""
    ratings, rng = csv.read_csv(folder / "ratings.csv.zst"), np.random.default_rng(0)
    user, film, stars = (ratings[name].to_numpy().astype("i4") for name in ("user_id", "movie_id", "rating"))
    rated = np.zeros((user.max() + 1, film.max() + 1), "i1")
    rated[user, film] = stars
    drawn = np.stack([np.repeat(user, 10), rng.choice(np.unique(film), 10 * len(user))])
    pairs = np.hstack([[user, film], drawn[:, rated[drawn[0], drawn[1]] == 0]])
    user, film = pairs[:, rng.permutation(pairs.shape[1])]
    labels = {"watched": rated[user, film] > 0, "hate": rated[user, film] == 1}
    return pa.table({"user_id": user, "movie_id": film} | {name: v.astype("i1") for name, v in labels.items()})


def movielens_config(args: argparse.Namespace) -> dict:
    rows = watched_rows(args.movielens)
    n_test = len(rows) // 20
    return {
        "data": {
            "train": stored(args.folder / "watched-train.parquet", lambda: rows[n_test:]),
            "eval": stored(args.folder / "watched-test.parquet", lambda: rows[:n_test]),
        },
        "features": [{"names": ["user_id", "movie_id"], "kind": "id"}],
        "tasks": {"watched": {"label": "watched"}, "hate": {"label": "hate"}},
        "model": "mmoe",
    }


CONFIGS = {"tastes": tastes_config, "draft": draft_config, "added": added_config, "movielens": movielens_config}
CONFIGS |= dict.fromkeys(["rare", "drift", "deep"], generated_config)


def write_config(path: Path, config: dict) -> Path:
    path.write_text(json.dumps({"version": 2} | config))
    return path


def processor_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def train(args: argparse.Namespace, config: Path, *options: str) -> bytes:
    with tempfile.TemporaryDirectory(dir=args.folder) as run_dir:
        command = [args.mtps.resolve(), "train", "-q", "--json", config, "--run-dir", run_dir, *options]
        command += [f"--set={each}" for each in ("cluster.threads=1", "checkpoint.every=never", *args.set)]
        return subprocess.run(command, cwd=args.folder, stdout=subprocess.PIPE, check=True).stdout


def print_batch(args: argparse.Namespace, config: Path, batch: str) -> None:
    start = processor_seconds()
    seeds = range(args.first_seed, args.first_seed + args.seeds)
    raised = RAISED if batch != "auto" and int(batch) > 1024 else []
    options = [f"--set={each}" for each in (f"train.batch_size={batch}", *raised)]
    results = [json.loads(train(args, config, *options, f"--seed={seed}")) for seed in seeds]
    line = f"{args.log} {batch:>6} {results[0]['steps']:6} steps {(processor_seconds() - start) / args.seeds:6.1f} s"
    for task in results[0]["eval"]:
        aucs = [result["eval"][task]["auc"] for result in results]
        line += f"  {task} {np.mean(aucs):.4f}"
        if args.seeds > 1:
            line += f" ± {np.std(aucs, ddof=1) / math.sqrt(args.seeds):.4f}"
        line += f" pcoc {np.mean([result['eval'][task]['pcoc'] for result in results]):.2f}"
    print(line, flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=lambda text: Path(text).resolve())
    parser.add_argument("log", choices=CONFIGS)
    parser.add_argument("batches", nargs="*", metavar="BATCH", help="default: the base batch and auto")
    parser.add_argument("--millions", type=int, default=30, help="rows of a generated log (default: 30)")
    parser.add_argument("--seeds", type=int, default=3, help="print their mean and its standard error (default: 3)")
    parser.add_argument("--first-seed", type=int, default=1)
    parser.add_argument("--on", choices=HELD_OUT, default="test", help="movielens has only test rows")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE")
    parser.add_argument("--movielens", type=Path, default=ROOT / "samples/movielens-1m")
    parser.add_argument("--mtps", type=Path, default=ROOT / "build/release/bin/mtps")
    args = parser.parse_intermixed_args()
    args.folder.mkdir(parents=True, exist_ok=True)
    if args.log in ("tastes", "draft", "added") and args.millions > taste_log.MOST_FILES:
        parser.error(f"this log has at most {taste_log.MOST_FILES} million rows")
    config = write_config(args.folder / f"{args.log}.yaml", CONFIGS[args.log](args))
    train(args, config, "--dry-run")  # fills the cache, so that no time includes that
    for batch in args.batches or ("1024", "auto"):
        print_batch(args, config, batch)


if __name__ == "__main__":
    main()

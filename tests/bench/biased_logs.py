#!/usr/bin/env python3
"""Measures the corrections of docs/serve/ranking.md on generated logs, whose truth is known.

  negatives   a log with 2 % clicks, trained on all rows and with a tenth of the negatives
  position    lists that an older ranker sorted, with and without an effect of the position

It needs NumPy. The scores come from `mtps predict`, and all metrics are computed here."""

import argparse
import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import numpy as np

LIST_LENGTH = 10


def run(*words, folder):
    done = subprocess.run(
        [str(w) for w in words], cwd=folder, capture_output=True, text=True, check=False
    )
    if done.returncode:
        sys.exit(done.stderr)
    return done.stdout


def write(path, **columns):
    table = np.column_stack(list(columns.values()))
    np.savetxt(path, table, fmt="%d", delimiter=",", header=",".join(columns), comments="")


def draw(rng, logit):
    return rng.random(len(logit)) < 1 / (1 + np.exp(-logit))


def ranks(x):
    """Ranks from 1, with the mean rank for ties."""
    _, group, count = np.unique(x, return_inverse=True, return_counts=True)
    return (np.cumsum(count) - (count - 1) / 2)[group]


def auc(score, label):
    n = label.sum()
    return (ranks(score)[label].sum() - n * (n + 1) / 2) / (n * (len(label) - n))


class Runs:
    def __init__(self, mtps, folder):
        self.mtps, self.folder, self.count = mtps, folder, 0

    def train(self, config):
        """Returns the run's folder and the seconds that the command took."""
        self.count += 1
        name = f"run{self.count}"
        (self.folder / "job.yaml").write_text(json.dumps({"version": 2, "name": name, **config}))
        start = time.perf_counter()
        run(self.mtps, "train", "-q", "-c", "job.yaml", folder=self.folder)
        return f"runs/{name}", time.perf_counter() - start

    def predict(self, ckpt, path):
        text = run(self.mtps, "predict", "-q", "--ckpt", ckpt, "-i", path, folder=self.folder)
        return np.loadtxt(text.splitlines()[1:], delimiter=",", ndmin=2)


# ---- sampled negatives ----


def write_rare_clicks(folder, rng, n_train, n_test):
    sizes = {"user": 2000, "item": 1000, "author": 300, "tag": 50, "hour": 24, "device": 5}
    ids = {name: rng.integers(size, size=n_train + n_test) for name, size in sizes.items()}
    click = sum(rng.normal(0, 0.45, size)[ids[name]] for name, size in sizes.items())
    click = draw(rng, click - click.mean() - 4.45)
    buy = click & draw(rng, rng.normal(-1, 0.7, sizes["tag"])[ids["tag"]])
    columns = {**ids, "click": click, "buy": buy}
    write(folder / "train.csv", **{name: v[:n_train] for name, v in columns.items()})
    write(folder / "test.csv", **{name: v[n_train:] for name, v in columns.items()})
    return list(sizes), click[n_train:], buy[n_train:]


def negatives(runs, args):
    rng = np.random.default_rng(1)
    names, click, buy = write_rare_clicks(runs.folder, rng, args.rows, args.rows // 4)
    config = {
        "features": [{"names": names}],
        "tables": {"default": {"dim": 16}},
        "tasks": {"click": {"label": "click"}, "buy": {"label": "buy"}},
        "model": {
            "type": "mmoe",
            "funnel": ["click", "buy"],
            "experts": {"count": 4, "layers": [128, 64]},
            "towers": {"layers": [32]},
        },
        "train": {"batch_size": 1024, "schedule": {"decay": {"cosine": {"floor": 0}}}},
    }
    runs.train({**config, "data": {"train": "train.csv"}, "train": {"max_steps": 1}})  # the cache
    print(f"{args.rows} rows, {100 * click.mean():.2f} % clicks, {100 * buy.mean():.2f} % buys")
    print("keep  seed  seconds  click auc  click pcoc  buy auc  buy pcoc")
    for seed in range(1, args.seeds + 1):
        for keep in 1, 0.1:
            data = {"train": "train.csv", "negatives": {"keep": keep}}
            ckpt, seconds = runs.train({**config, "seed": seed, "data": data})
            s = runs.predict(ckpt, "test.csv")
            print(
                f"{keep:4}  {seed:4}  {seconds:7.2f}  {auc(s[:, 0], click):9.4f}  "
                f"{s[:, 0].sum() / click.sum():10.3f}  {auc(s[:, 1], buy):7.4f}  "
                f"{s[:, 1].sum() / buy.sum():8.3f}"
            )


# ---- position ----


def write_lists(folder, rng, n_rows, n_items):
    """An older ranker knows the quality only roughly, and always errs the same way."""
    quality = rng.normal(0, 0.7, n_items)
    belief = quality + rng.normal(0, 1.4, n_items)
    item = rng.integers(n_items, size=(n_rows // LIST_LENGTH, LIST_LENGTH))
    order = np.argsort(-(belief[item] + rng.normal(0, 0.7, item.shape)), axis=1)
    item = np.take_along_axis(item, order, axis=1).ravel()
    position = np.tile(np.arange(1, LIST_LENGTH + 1), len(order))
    effect = -1.2 * np.log(position)
    for name, shift in ("fair", 0), ("biased", effect - effect.mean()):
        click = draw(rng, quality[item] + shift - 1.5)
        write(folder / f"{name}.csv", item=item, position=position, click=click)
    write(folder / "items.csv", item=np.arange(n_items))
    return quality, item, click


def position(runs, args):
    rng = np.random.default_rng(1)
    quality, item, click = write_lists(runs.folder, rng, args.rows, args.rows // 500)
    tower = {"name": "position", "kind": "one_hot", "training_only": True}
    cases = {
        "no effect": ("fair.csv", []),
        "effect, ignored": ("biased.csv", []),
        "effect, bias tower": ("biased.csv", [tower]),
    }
    print(f"{args.rows} rows, {len(quality)} items")
    print("type     seed  log                 rank correlation  pcoc")
    for kind in args.types:
        for seed in range(1, args.seeds + 1):
            for case, (log, more) in cases.items():
                config = {
                    "seed": seed,
                    "data": {"train": log},
                    "features": [{"name": "item"}, *more],
                    "tasks": {"click": {"label": "click"}},
                    "model": {"type": kind},
                    "train": {"batch_size": 256, "epochs": args.epochs},
                }
                if kind == "dnn":
                    config["model"]["bottom"] = {"layers": [32]}
                score = runs.predict(runs.train(config)[0], "items.csv")[:, 0]
                rho = np.corrcoef(ranks(score), ranks(quality))[0, 1]
                pcoc = f"{score[item].sum() / click.sum():.3f}" if log == "biased.csv" else ""
                print(f"{kind:8} {seed:4}  {case:19} {rho:16.3f}  {pcoc}")


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("what", choices=["negatives", "position"])
    parser.add_argument("--mtps", type=Path, default=Path("build/release/bin/mtps"))
    parser.add_argument("--rows", type=int, help="default: 8 million, and 1 million")
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--epochs", type=float, default=1, help="of position")
    parser.add_argument("--types", nargs="+", choices=["lr", "dnn"], default=["lr", "dnn"])
    args = parser.parse_args()
    args.rows = args.rows or (8_000_000 if args.what == "negatives" else 1_000_000)
    with tempfile.TemporaryDirectory() as folder:
        measure = negatives if args.what == "negatives" else position
        measure(Runs(args.mtps.resolve(), Path(folder)), args)


if __name__ == "__main__":
    main()

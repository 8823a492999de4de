"""What the oracles share: running mtps, reading its checkpoints, comparing, and the loop over seeds."""

import argparse
import collections
import io
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import h5py
import numpy as np
import pandas as pd

MTPS = os.path.abspath(os.environ["MTPS"])
PATIENCE = 300  # seconds after which a command counts as hung
MOST_UNSUITABLE = 0.2  # of the seeds
wrong_rules = set()  # which the oracle follows for now, to show that it can fail


class Differs(Exception):
    """mtps and the oracle disagree, or mtps has refused a valid job."""


class Unsuitable(Exception):
    """The oracle has no answer for the drawn rows."""


def mtps(*words, ranks=1):
    launcher = [MTPS, "launch", "--local", str(ranks)] if ranks > 1 else []
    done = subprocess.run([*launcher, MTPS, *map(str, words)], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=PATIENCE, check=False)
    with open("transcript.txt", "a") as transcript:
        print("$ mtps", *words, f"\n{done.stderr}", file=transcript)
    if done.returncode:
        raise Differs(f"mtps {words[0]} ends with {done.returncode}: {done.stderr[-500:]}")
    return done.stdout


def write_config(path, config):
    Path(path).write_text(json.dumps(config, indent=1, ensure_ascii=False))
    return path


def train(config, run, *words, ranks=1):
    mtps("train", write_config(f"{run}.yaml", config), "--run-dir", run, *words, ranks=ranks)
    return Checkpoint(run)


def predict(*words):
    return pd.read_csv(io.StringIO(mtps("predict", *words)))


def maybe(dice, chance, **keys):
    return keys if dice.random() < chance else {}


def draw_ranks(dice):
    return 3 if dice.random() < 0.05 else 1


def below(arrays, prefix):
    return {name.removeprefix(prefix): array for name, array in arrays.items() if name.startswith(prefix)}


def read_arrays(path):
    arrays = {}

    def visit(name, item):
        if isinstance(item, h5py.Dataset):
            arrays[name.removesuffix("/..")] = item[()]

    with h5py.File(path, "r") as file:
        file.visititems(visit)
    return arrays


class Checkpoint:
    """The last checkpoint of a run, read by docs/spec/checkpoint-format.md."""

    def __init__(self, run):
        folder = max(Path(run).glob("checkpoints/step-*"))
        dense = read_arrays(folder / "dense.h5")
        self.tensors, self.slots = below(dense, "tensor/"), below(dense, "slot/")
        self.state = below(read_arrays(folder / "train_state.h5"), "state/")
        shards = [below(read_arrays(path), "table/") for path in sorted(folder.glob("sparse-*.h5"))]
        self.sparse = {name: np.concatenate([shard[name] for shard in shards]) for name in shards[0]}
        self.tables = [name.removesuffix("/weights") for name in self.sparse if name.endswith("/weights")]


def same(what, got, want, relative=0, absolute=0):
    """None and NaN both stand for a missing value."""
    got, want = np.asarray(got, float), np.asarray(want, float)
    if got.shape != want.shape:
        raise Differs(f"{what}: the shape is {got.shape} instead of {want.shape}")
    wrong = np.flatnonzero(~np.isclose(got, want, relative, absolute, equal_nan=True))
    if len(first := wrong[:3]):
        raise Differs(f"{what}: {len(wrong)} of {got.size} values differ; at {first}, {got.flat[first]} instead of {want.flat[first]}")


# ---- the loop over seeds


def check_in_folder(check, seed, keep=None):
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        try:
            return check(seed)
        except Exception:
            if keep:
                shutil.copytree(folder, os.path.join(keep, f"seed-{seed}"), dirs_exist_ok=True)
            raise
        finally:
            os.chdir("/")


def verdict(holds, sentence):
    print("ok   " if holds else "FAIL ", sentence, flush=True)
    return holds


def notices(check, seeds, rule):
    """Whether one of these seeds, which all agree, differs under a wrong rule."""
    wrong_rules.add(rule)
    try:
        for seed in seeds:
            check_in_folder(check, seed)
    except Differs as reason:
        return verdict(True, f"seed {seed} notices the wrong rule '{rule}': {str(reason)[:100]}")
    finally:
        wrong_rules.clear()
    return verdict(False, f"no seed notices the wrong rule '{rule}'")


def seed_range(text):
    first, _, last = text.partition("..")
    return range(int(first), int(last or first) + 1)


def main(check, possible_wrong_rules, description):
    """check(seed) works in the current folder. It raises Differs, or returns words for what it has drawn."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("seeds", type=seed_range, help="FIRST..LAST, or one seed")
    parser.add_argument("--keep", type=os.path.abspath, metavar="FOLDER", help="keep the files of the seeds that fail")
    parser.add_argument("--wrong-rules", action="store_true", help="then make the oracle wrong in several ways, and expect differences")
    args = parser.parse_args()
    verdicts, agreeing, drawn = [], [], collections.Counter()
    for seed in args.seeds:
        try:
            drawn.update(check_in_folder(check, seed, args.keep))
            agreeing.append(seed)
        except Unsuitable as reason:
            print(f"      seed {seed} is left out: {reason}", flush=True)
        except Differs as reason:
            verdicts.append(verdict(False, f"seed {seed}: {reason}"))
    kinds = ", ".join(f"{kind} ({n})" for kind, n in sorted(drawn.items()))
    has_enough = len(agreeing) >= (1 - MOST_UNSUITABLE) * len(args.seeds)
    verdicts.append(verdict(has_enough and all(verdicts), f"{len(agreeing)} of {len(args.seeds)} seeds agree: {kinds}"))
    if args.wrong_rules:
        verdicts += [notices(check, agreeing, rule) for rule in possible_wrong_rules]
    sys.exit(not all(verdicts))

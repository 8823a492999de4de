"""Checks docs/reference/guarantees.md on drawn configurations.

Of five seeds, two draw their keys from the option table (draw.py), two a short file, and one a draft (everyday.py).
Each seed trains its configuration, and draws which checks it gets. Every check begins with the files that this training has left.
"""

import collections
import contextlib
import itertools
import json
import os
import random
import re
import shutil
import sys

import draw
import equal_parts
import everyday
import nights
import routes
import seeds
from seeds import Broken, Refused
from trial import MTPS, USAGE, DoesNotApply, Trial, compare, sets

# Every pair of these has its own code somewhere, and should meet in some configuration that trains.
TRAITS = """features.pool.attention features.training_only features.cross features.bucketize features.width
    features.weight_split features.kind=one_hot features.table tasks.duration tasks.row_weight model.members
    model.cross model.funnel model.balance tables.admit tables.dtype=bf16 train.staleness train.precision=bf16
    data.joins data.joins.events data.counters data.negatives data.one_pass=True calibration ranking
    checkpoint.increments hot_start pretrain follow tasks.retrieve data.holdout""".split()
EXCLUSIVE = {("hot_start", "pretrain"), ("data.one_pass=True", "follow"), ("model.members", "tasks.retrieve")}

OBSERVING = {"log.every": "2 steps", "log.level": "debug", "checkpoint.every": "4 steps", "checkpoint.keep": 2}
# A value of each key, and the beginnings of the names of the decisions that follow from it.
ONE_KEY = {
    "train.max_steps": (1000, ("train.steps", "train.epochs")),
    "train.epochs": (3, ("train.steps",)),
    "train.schedule.warmup_steps": (2, ()),
    "log.every": ("100 steps", ()),
    "checkpoint.every": ("1000 steps", ()),
    "train.clip_norm": (5, ("hot_start.reset.optimiser", "hot_start.converted.optimiser")),
    "train.average_weights": (True, ()),
    "train.precision": ("bf16", ()),
    "cluster.threads": (2, ()),
    "publish.keep": (3, ()),
    "data.verify": (True, ()),
    "data.join_memory": ("32 MiB", ()),
}
MISMATCH = 78  # exit code
WHOLE_RUN = 10**12  # steps


def compare_decisions(route, got, want):
    for name in sorted(got.keys() | want.keys() | {"train.batch_size"}):
        if name not in got or got[name] != want.get(name):
            raise Broken(f"{route} decides {name} as {got.get(name)} instead of {want.get(name)}")


def pausing(t):
    """A run that is paused, and goes on with other threads or on several ranks, ends with the same bits."""
    # A draft has many steps, and checkpoints are slow on a busy machine.
    averages = t.config.get("train", {}).get("average_weights")
    keys = OBSERVING | ({"checkpoint.every": "50 steps"} if averages or everyday.kind_of(t.seed) == "draft" else {})
    observing = sets({key: value for key, value in keys.items() if t.dice.random() < 0.3})
    t.pause("parts", t.dice.randint(1, 5) + (100 if averages else 0), *observing)
    # With `auto`, a followed job takes its lanes from its workers at every start, and lanes shape the bits.
    keeps_lanes = "follow" not in t.config or t.config["train"].get("lanes", "auto") != "auto"
    ranks = 3 if keeps_lanes and t.dice.random() < 0.12 else 1
    t.train("parts", f"--set=cluster.threads={t.dice.randint(1, 3)}", *observing, ranks=ranks)
    if t.digest("parts") != t.digest("whole"):
        raise Broken(f"the resumed run has another digest {' '.join(observing)}")
    if "follow" not in t.config:
        names = t.decisions("whole").keys() - OBSERVING.keys()  # a resume also lists what it takes from its checkpoint
        compare_decisions("the resumed run", *({name: d for name, d in t.decisions(run).items() if name in names}
                                               for run in ("parts", "whole")))


def keys_named(name, tree, path=()):
    for key, value in tree.items() if isinstance(tree, dict) else enumerate(tree):
        if key == name:
            yield ".".join((*path, key)), value
        elif isinstance(value, (dict, list)):
            yield from keys_named(name, value, (*path, str(key)))


@contextlib.contextmanager
def moved_to(t, place):
    """Leaves only copies of all sources, and gives the options that name them."""
    written = json.loads(t.mtps("config", "get", "job.yaml"))
    sources = {key: [files] if isinstance(files, str) else files for key, files in keys_named("files", written) if files}
    names = {path.split("/")[0] for files in sources.values() for path in files}
    (t.folder / place).mkdir(parents=True)
    for name in names:
        path = t.folder / name
        (shutil.copytree if path.is_dir() else shutil.copyfile)(path, t.folder / place / name)
        path.rename(f"{path}.away")
    yield sets({key: [f"{place}/{path}" for path in files] for key, files in sources.items()})
    shutil.rmtree(t.folder / place)
    for name in names:
        (t.folder / f"{name}.away").rename(t.folder / name)


def moved_files(t):
    """A run whose files move at each pause ends with the same bits, metrics and bundle."""
    if "follow" in t.config:
        raise DoesNotApply
    t.pause("parts", t.dice.randint(1, 3))
    if t.dice.random() < 0.3:
        with moved_to(t, "scratch/1") as options:
            t.pause("parts", 4, *options)
    with moved_to(t, t.folder.resolve() / "scratch/2") as options:
        t.train("parts", *options, ranks=3 if t.dice.random() < 0.12 else 1)
        scores = None if t.trust else t.predict(t.export_all("parts"))[0]
    if scores:
        compare("the bundle of the moved run", scores, t.predict(t.export_all("whole"))[0])
    got, want = (json.loads((t.folder / run / "result.json").read_text()).get("eval") for run in ("parts", "whole"))
    if t.digest("parts") != t.digest("whole") or got != want:
        raise Broken("the run on moved files has another digest or other metrics")


def new_rates(t):
    """The same change of rates at the same step gives the same bits, and a finished run refuses it."""
    if "follow" in t.config:
        raise DoesNotApply
    stored = json.loads(t.mtps("config", "get", "whole/config.yaml"))
    # A table of biases follows the items' table only until the user names it, so its other keys are repeated.
    repeated = {f"tables.{name}.{key}": value for name, table in stored["tables"].items() for key, value in table.items()
                if name.startswith("item_bias") and key in t.config.get("tables", {}).get("item", {})}
    halved = sets(repeated | {key: {kind: keys | {"lr": keys["lr"] / 2}}
                              for key, choice in keys_named("optimizer", stored) for kind, keys in choice.items()
                              if "lr" in keys})  # a named table stores only the keys that were written
    t.train("whole", *halved, codes=(MISMATCH,))
    t.pause("once", 1)
    if not t.code:
        raise DoesNotApply
    shutil.copytree(t.folder / "once", t.folder / "twice", symlinks=True)
    t.train("once", *halved)
    skips_steps = "skipped: a loss or gradient" in t.messages
    t.pause("twice", t.dice.randint(2, 5), *halved)
    t.train("twice", *halved, "--set=cluster.threads=2")
    if t.digest("once") != t.digest("twice"):
        raise Broken("a further pause changes the run with new rates")
    if t.digest("once") == t.digest("whole") and "early_stop" not in stored["train"] and not skips_steps:
        raise Broken("the new rates have no effect")
    if not t.decisions("twice")["train.rate_changes"]["value"].startswith("at step 1: "):
        raise Broken("the run has forgotten when its rates changed")


def one_key(t):
    """A dry run decides as the run did, and one more key changes only the decisions that follow from it."""
    def dry_run(keys):
        return json.loads(t.train("dry", "--dry-run", "--json", *sets(keys), may_refuse=bool(keys) and not t.log))

    dry = dry_run({})
    # A followed job takes what depends on rows from its first pass, and the dry run from all files.
    compared = ("train.", "cluster.") if "follow" in t.config else ""
    compare_decisions("the dry run", *({name: d for name, d in side.items() if name.startswith(compared)}
                                       for side in (dry["decisions"], t.decisions("whole"))))
    if (t.folder / "whole/holdout").exists():
        compare_decisions("the dry first training", dry["holdout"]["decisions"], t.decisions("whole/holdout"))
    for key in t.dice.sample(list(ONE_KEY), 2 if t.log else 1):
        value, related = ONE_KEY[key]
        try:
            changed = dry_run({key: value})
        except Refused:
            continue
        if key in changed["decisions"]["train.batch_size"]["reason"]:
            continue  # the run says that this key has decided its batch
        compare_decisions(f"a run with {key}", *(
            {name: d["value"] for name, d in run["decisions"].items() if not name.startswith((key, *related))}
            for run in (changed, dry)))


def added_task(t):
    """Frozen tasks keep their scores, also if the rows come again without their labels."""
    if "follow" in t.config or any("max_rows" in table.get("evict", {}) for table in t.config.get("tables", {}).values()):
        raise DoesNotApply
    if not t.log and t.config["model"]["type"] == "lr" and t.config["model"].get("members", 1) > 1:
        raise DoesNotApply
    want = t.predict(t.export_all("whole"))[0]
    keys = {"hot_start": None, "hot_start.from": "whole", "hot_start.mode": "all", "hot_start.new_task.only_new": WHOLE_RUN,
            "tasks.added": {"label": "share" if t.log else "play > 5"}}
    if not t.log and "present" in t.config["tasks"]["click"]:
        # Its positives are then all among those of click, so data.negatives keeps the same rows.
        keys["tasks.added"]["present"] = t.config["tasks"]["click"]["present"]
    if t.log and (absent := t.dice.choice([None, "columns", "cells"])):
        labels = ["click", *t.config["tasks"].keys() & {"like", "play"}]  # a draft may read the others as features
        t.log.hide_labels(t.folder, labels, absent)
        keys |= {"data.optional_columns": sorted(labels), "train.early_stop": None}
    try:
        t.train("wider", *sets(keys), may_refuse=True)
    except Refused as reason:
        if t.log or reason.code != USAGE:
            raise Broken(f"the task is refused: {reason}") from None
        print(f"      seed {t.seed} gets no added task: {reason}")
        raise DoesNotApply from None
    got = t.predict(t.export_all("wider"), *(sets(keys) if t.trust else []))[0]
    compare("the model with an added task", [{name: row[name] for name in want[0]} for row in got], want, routes.REORDERED)


def warnings_of(t, run, *words, ranks=1):
    """Trains, and gives the warnings about the data and the hot start, and what the run says that it has read."""
    t.train(run, *words, ranks=ranks)
    found = re.findall(r" W w\d+ (?:data|hot) +(.*)| I w00 data +((?:kept|labelled share) .*)", t.messages)
    return sorted("".join(texts).replace(f"{run}/", "RUN/") for texts in found)


def cache(t):
    """After a change that keeps the size of a file, the old cache gives the model and the warnings of an empty one.

    The cache that the second run has filled gives those warnings too.
    """
    keys = []
    if t.log:  # only parsing finds a hexadecimal id that is read as a number
        keys = ["--set=data.hex_ids=false"]
        everyday.rewrite([t.folder / "log/1.csv"], lambda row: row | {"user": "1234e5"} if row["user"] == "u3" else row)
        t.train("filling", *keys)
    files = sorted(path for pattern in ("log/*", "items*.*", "items/*") for path in t.folder.glob(pattern))
    path = t.dice.choice(files)
    path.write_bytes(path.read_bytes().replace(b"u1", b"u2").replace(b"s1", b"s2"))
    ranks = 3 if "follow" not in t.config and t.dice.random() < 0.25 else 1
    partly = warnings_of(t, "cached", *keys, ranks=ranks)
    empty = warnings_of(t, "uncached", "--set=data.cache=empty-cache", *keys, ranks=ranks)
    full = warnings_of(t, "refilled", "--set=data.cache=empty-cache", *keys, ranks=ranks)
    for kind, got in ("old", partly), ("full", full):
        if got != empty:
            raise Broken(f"the run with the {kind} cache says {got} instead of {empty}")
    if t.digest("cached") != t.digest("uncached"):
        raise Broken(f"the cache changes the model after {path.name} has changed")
    compare("the run with the cache", t.predict("cached")[0], t.predict("uncached")[0])


def stored(t):
    """What the program of --old has stored keeps its scores, and its paused run keeps its batch."""
    models = ["whole", t.export_all("whole"), *["published"] * any(t.folder.glob("published/[0-9]*"))]
    want = [t.predict(model)[0] for model in models]
    t.pause("parts", t.dice.randint(1, 5))
    begun = next(run for run in ("parts", "parts/holdout") if (t.folder / run / "decisions.json").exists())
    batch = t.decisions(begun)["train.batch_size"]["value"]
    t.program = MTPS
    for model, scores in zip(models, want, strict=True):
        compare(model, t.predict(model)[0], scores, 1e-6)
    shutil.rmtree(t.folder / models[1])
    compare("a new export", t.predict(t.export_all("whole"))[0], want[1], 1e-6)
    t.train("parts")
    if t.decisions(begun)["train.batch_size"]["value"] != batch:
        raise Broken(f"the resumed run does not keep its batch of {batch}")


# The chance of each check for a draw from the option table, and for a short file or a draft.
CHANCES = {
    pausing: (0.7, 0.5),
    moved_files: (0.3, 0.2),
    new_rates: (0.25, 0.1),
    one_key: (0.5, 0.4),
    added_task: (0.4, 0.4),
    nights.refused_night: (0, 0.35),
    cache: (0.2, 0.1),
    equal_parts.equal_parts: (0, 0.3),
    nights.unread_files: (0, 0.35),
    routes.same_scores: (0.7, 0.15),
    routes.same_metrics: (0.4, 0.3),
    routes.same_rows_on_ranks: (0.1, 0.1),
}


def checks_of(t):
    if t.args.old:
        return [stored]
    if t.args.all:
        return [check for check, chances in CHANCES.items() if chances[bool(t.log)]]
    if t.args.only:
        return [check for check, chances in CHANCES.items() if check.__name__ in t.args.only and chances[bool(t.log)]]
    return [check for check, chances in CHANCES.items()
            if random.Random(f"{t.seed} gets {check.__name__}").random() < chances[bool(t.log)]]


def try_seed(t, passed):
    t.train_whole()
    inputs = {path: path.read_bytes() for pattern in ("log/*", "items*.*", "items/*") for path in t.folder.glob(pattern)}
    before = set(t.folder.iterdir())
    for check in checks_of(t):
        t.dice = random.Random(f"{t.seed} {check.__name__}")
        try:
            check(t)
            passed[check.__name__] += 1
        except DoesNotApply:
            pass
        except Broken as fault:
            raise Broken(f"{check.__name__}: {fault}") from None
        for path in {*t.folder.iterdir(), *t.folder.glob("log/*"), *t.folder.glob("items/*")} - before - inputs.keys():
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        for path, contents in inputs.items():
            if not path.exists() or path.read_bytes() != contents:
                path.write_bytes(contents)


def check_pairs(trained, n_seeds):
    pairs = set(itertools.combinations(TRAITS, 2)) - EXCLUSIVE
    met = set()
    for config in trained:
        keys = set(draw.keys_of(config))
        met |= pairs & set(itertools.combinations([trait for trait in TRAITS if trait in keys], 2))
    needed = 1 if n_seeds >= 1000 else 0.7 if n_seeds >= 15 else 0
    rest = sorted(pairs - met) if len(met) < needed * len(pairs) else ""
    return seeds.verdict(not rest, f"{len(met)} of {len(pairs)} pairs of traits were trained together {rest}")


def draw_with_average(seed):
    return draw.with_average(seed, everyday.draw(seed) or draw.draw(seed, True))


def main():
    parser = seeds.parser()
    parser.add_argument("--onnx", action="store_true")
    parser.add_argument("--store", action="store_true")
    parser.add_argument("--no-library", action="store_true")
    parser.add_argument("--all", action="store_true")
    parser.add_argument("--old", type=os.path.abspath)
    parser.add_argument("--only", nargs="+", choices=[check.__name__ for check in CHANCES])
    args = parser.parse_args()
    passed = collections.Counter()
    well, trained = seeds.run(args, "guarantees", lambda *drawn: try_seed(Trial(*drawn, args), passed), to_train=True,
                              other_draw=everyday.draw if args.old else draw_with_average)
    needed = ["stored"] if args.old else args.only or [check.__name__ for check in CHANCES]
    well &= seeds.verdict(len(args.seeds) < 40 or all(passed[name] for name in needed),
                          "checks that passed: " + ", ".join(f"{name} {passed[name]}" for name in needed))
    from_table = [config for config in trained if "cluster" in config]  # the others leave out that section
    return check_pairs(from_table, sum(not everyday.kind_of(seed) for seed in args.seeds)) and well


if __name__ == "__main__":
    sys.exit(not main())

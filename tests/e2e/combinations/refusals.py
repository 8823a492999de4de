"""`config check` refuses a configuration if and only if `train` does so for a reason that needs no rows.

A drawn configuration gets one mistake at a time: a name that is misspelt or names another column,
a key that is left out, or a number at the edge of its range.
"""

import copy
import json
import os
import random
import shutil
import subprocess
import sys

import dataset
import draw
import seeds
from seeds import Broken

MISTAKES_PER_SEED = 12
# Bad values in the rows, missing files and a training that diverges have other exit codes.
OF_CONFIGURATION = (64, 78)
NAMES = {*dataset.LOG_COLUMNS, *dataset.ITEMS[0], *dataset.USERS[0], "shown", "latest", "shared"}


def places(value, path=()):
    if isinstance(value, dict | list):
        for key in value if isinstance(value, dict) else range(len(value)):
            yield (*path, key), value[key]
            yield from places(value[key], (*path, key))


def mentions_name(value):
    return isinstance(value, str) and bool(NAMES.intersection(value.replace("/", " ").split()))


def with_mistake(config, dice):
    """Gives the changed configuration, and the change in words."""
    config = copy.deepcopy(config)
    kind = dice.choice(["typo", "typo", "other", "other", "drop", "number"])
    fits = {"drop": lambda _: True, "number": lambda v: type(v) is int}.get(kind, mentions_name)
    # Without these keys a followed job would not end, and a header is part of the data.
    found = [p for p, v in places(config) if fits(v) and p[0] != "follow" and "columns" not in p[:4]]
    path = dice.choice(found)
    parent = config
    for key in path[:-1]:
        parent = parent[key]
    if kind == "drop":
        del parent[path[-1]]
        return config, f"without {path}"
    choices = {"typo": ["typo"], "other": sorted(NAMES), "number": [0, 1]}[kind]
    parent[path[-1]] = dice.choice(choices)
    return config, f"with {parent[path[-1]]!r} at {path}"


def refusal(folder, *words):
    """Gives the exit code and the error's line."""
    command = [os.environ["MTPS"], *words, "job.yaml", "--set", "follow.publish=published"]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=150, check=False)
    if not 0 <= done.returncode <= 78:
        raise Broken(f"mtps {words[0]} ends with {done.returncode}: {done.stderr[-300:]}")
    lines = [line for line in done.stderr.splitlines() if line.startswith("error: ")]
    if "only 'mtps train --follow' takes" in done.stderr:
        return 64, "it needs --follow"
    if "a followed job learns no file without its time" in done.stderr:
        return 64, "no file has the time"  # the check only warns, since it reads just the first file
    return done.returncode, " ".join(lines)


def needs_levels(config, reason):
    """Whether the error is about the width of a one_hot feature, which is its number of values in the rows."""
    names = [feature.get("name") for feature in config.get("features", []) if feature.get("kind") == "one_hot"]
    return "their widths must be equal" in reason and any(f"'{name}' is [" in reason for name in names)


def disagreement(folder, config):
    (folder / "job.yaml").write_text(json.dumps(config))
    checked, objection = refusal(folder, "config", "check")
    trained, reason = refusal(folder, "train", "--run-dir", "run", "--set", "train.max_steps=1")
    for made in ("run", "published"):
        shutil.rmtree(folder / made, ignore_errors=True)
    if trained in OF_CONFIGURATION and not checked and not needs_levels(config, reason):
        return f"config check accepts what train refuses: {reason}"
    # A followed job only warns of a side table that does not fit, since a better one may come.
    if checked and not trained and "follow" not in config:
        return f"config check refuses what train accepts: {objection}"
    return None


def check(seed, config, folder):
    for source in [config["data"], *(source for source, _, _ in dataset.sources(config))]:
        draw.drop(source, "command")  # config check runs none
    if "hot_start" in config:  # its patterns are checked without a checkpoint too
        draw.drop(config["hot_start"], "from", "exclude", "rename")
        config["hot_start"]["mode"] = "cold"
    dataset.write(folder, config)
    dice = random.Random(seed)
    trials = [(config, "as drawn"), *(with_mistake(config, dice) for _ in range(MISTAKES_PER_SEED))]
    faults = [f"{how}, {fault}" for changed, how in trials if (fault := disagreement(folder, changed))]
    if faults:
        raise Broken("\n      ".join(faults))


if __name__ == "__main__":
    well, _ = seeds.run(seeds.parser().parse_args(), "refusals", check, to_train=True)
    sys.exit(not well)

"""A value that the user types is obeyed, refused or named.

Each key that shapes a result gets another value in each context. The training must then give another model or other metrics,
refuse the value, or name the key. If it says that the key has no effect, the result must stay the same.

    all           tries every key in every context
    SEED COUNT    tries so many of these pairs
"""

import collections
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys

import dataset
import draw
import recipes
from seeds import Broken, verdict

REFUSALS = 64, 65, 66, 78
NO_EFFECT = re.compile("has no effect|does not use")
NAMING = re.compile(r"^warning: | W ")

BASE = {
    "version": 2, "data.train": {"files": ["log"]}, "data.eval": {"files": ["eval.txt"]},
    "features.user": {}, "features.item": {}, "features.price": {"kind": "dense", "transform": ["standardize"]},
    "tasks.click.label": "click", "tasks.like.label": "like",
    "tables.default.dim": 4, "train.batch_size": 100, "train.lanes": 1, "cluster.threads": 1,
}
MMOE = {"model.type": "mmoe", "model.experts": {"count": 2, "layers": [5]}, "model.towers.layers": [4]}
RETRIEVAL = {"tasks.click.retrieve": {"item": "item", "negatives": 5}, "data.user": "user"}
HOT = {**MMOE, "hot_start.from": "earlier"}
CONTEXTS = {
    "mmoe": {**MMOE, "data.time": "ts", "data.valid.fraction": 0.25, "features.shop": {}, "features.shown": {"kind": "dense"},
             "data.joins": [{"files": ["items.txt"], "key": "item"}], "data.counters": [{"name": "shown", "of": ["user"]}]},
    "lr": {"model.type": "lr", "tasks.like": None},
    "deepfm": {"model.type": "deepfm", "model.bottom.layers": [5], "data.format": "jsonl"},
    "ple": {"model.type": "ple", "model.experts": {"layers": [5], "levels": 2}, "model.towers.layers": []},
    "aitm": {"model.type": "aitm", "model.funnel": ["click", "like"], "model.towers.layers": [4], "version": 1},
    "two_tower": {"model.type": "two_tower", "model.user": {"features": ["user"], "layers": [4]},
                  "model.item": {"features": ["item", "price"], "layers": [5, 4]}},
    "blocks": {"model.blocks": [{"name": "deep", "mlp": {"out": 1}, "of": ["*"], "for": "tasks"}], "model.output": ["deep"]},
    "retrieval": {**RETRIEVAL, "tasks.like": None, "features.price": None, "train.epochs": 1},
    "pretrain": {**recipes.RECIPES["PRETRAIN"].keys, "model.type": "share_bottom", "model.bottom.layers": [5],
                 "features.page": {"kind": "one_hot"}, "train.schedule.decay.step.every": 1,
                 "features.seen": {"split": " ", "pool": {"attention": {"target": "item", "layers": []}}}},
    "hot cold": {**HOT, "hot_start.mode": "cold"},
    "hot sparse": {**HOT, "hot_start.mode": "sparse"},
    "hot all": {**HOT, "hot_start.mode": "all"},
    "follow": {**MMOE, "data.eval": None, "data.time": "ts",
               "follow": {"enabled": True, "complete": "rename", "stop_when_idle": 0}},
}
# The run that the hot starts begin with has other rows and one task less.
EARLIER = {**MMOE, "data.train": {"files": ["valid.txt"]}, "tasks.like": None, "train.batch_size": 20}
ENDING = "--set", "follow.stop_when_idle=0", "--set", "follow.complete=rename"

# The element that gets a key.
ELEMENTS = {
    "data.joins.*": "0", "data.counters.*": "shown",
    "features.transform": "price", "features.default": "price", "features.width": "price", "features.training_only": "price",
    "features.max_levels": "page", "features.pool.*": "seen", "features.weight_split": "seen", "features.cross": "shop",
    "features.*": "user",
    "tables.*": "default",
    "model.blocks.*": "deep",
    "tasks.*": "click",
    "hot_start.perturb.*": "table/user",
}
# Values in place of those of draw.py, which has none for these keys, or such that change nothing in this data.
VALUES = {
    "data.columns": [["n", "ts", "item", "user", *dataset.LOG_COLUMNS[4:]]], "data.joins.key": ["user"],
    "data.joins.events.wait": [20], "data.joins.events.flag": ["shared"], "data.joins.events.match": [["user"]],
    "data.counters.name": ["other"], "data.counters.of": [["item"]], "data.counters.time": ["n % 50"],
    "data.counters.sum": ["play"], "data.counters.mean": ["click"], "data.counters.last": [3],
    "data.counters.value": ["item"], "data.counters.others": [2], "data.counters.delay": [600], "data.valid.fraction": [0.5],
    "data.format": ["tsv"], "data.time": ["n % 50"], "data.user": ["item"],
    "features.name": ["page"], "features.names": [["page"]], "features.except": [["page"]], "features.kind": ["one_hot"],
    "features.column": ["page"], "features.expr": ["n % 7"], "features.cross": [["item", "user"]], "features.bucketize": [3],
    "features.split": ["1"], "features.weight_split": ["1"], "features.table": ["item"], "features.key": ["uint64"],
    "features.width": [2], "features.pool.attention.target": ["user"], "features.training_only": [True],
    "features.pool": ["mean"],
    "tables.vectors": ["cover"], "tables.center": [True], "tables.init": ["zero"], "tables.admit.min_count": [30],
    "tables.evict.max_rows": [1],
    "model.cross.layers": [1], "model.type": ["dnn"], "model.blocks.name": ["other"], "model.blocks.except": [["user"]],
    "model.blocks.for": [["click"]], "model.blocks.count": [2], "model.user.features": [["user", "price"]],
    "model.item.features": [["item"]], "model.wide.only": [["user"]], "model.balance": ["mgda"],
    "model.funnel": [["like", "click"]], "model.experts.count": [3], "model.experts.shared": [3], "model.experts.levels": [3],
    "tasks.label": ["like"], "tasks.loss": ["mse"], "tasks.duration": ["length"], "tasks.own_dim": [1],
    "tasks.retrieve.item": ["item", "user"], "tasks.retrieve.item_side.of": [["user"]],
    "train.schedule.decay.step.floor": [0.9], "train.lanes": [2], "cluster.wire": ["bf16"],
    "train.epochs": [2], "train.max_steps": [2],
    "train.schedule.decay": ["cosine", "none"], "train.clip_norm": [1e-3], "train.form": ["project"],
    "pretrain.labels": [{"loves": "1 - loved"}], "pretrain.features": [["item"]],
    "hot_start.from": ["earlier", "missing"], "hot_start.exclude": [["table/user"]],
    "hot_start.rename": [{"table/user": "table/item"}], "hot_start.rows.max_age": [1], "hot_start.rows.min_count": [7],
    "hot_start.new_task.gate": ["click"], "hot_start.mode": ["sparse+shared"],
    "follow.complete": ["unchanged"], "follow.stop_when_idle": [0.01], "follow.min_rows": [400],
    "follow.enabled": [True, False],
    "*.missing": [["", "u3"]], "*.items.count": ["viewers"], "*.files": [["log/1.txt"]], "*.items.of": ["favourites"],
    "*.items.split": [";"], "*.items.name": ["other"], "*.items.in": [{"loved": "watched"}], "*.optimizer": ["sgd"],
    "*.eps": [0.01], "*.l1": [0.01], "*.l2": [0.1], "*.initial_accumulator": [0.3], "*.lr": [0.04], "*.layers": [[7, 4]],
    "*.of": [["item"]], "*.output": [["deep", "deep"]], "*.own": [2],
}

# The keys that are not tried, and why.
LEFT_OUT = {
    **dict.fromkeys(("tables.optimizer.[!a]*", "tables.optimizer.adam.*", "train.optimizer.[!a]*", "train.optimizer.adagrad.*",
                     "model.wide.optimizer.[!f]*"), "the default optimiser stands for the others, whose keys e2e.keys tries"),
    **dict.fromkeys(("data.trim", "data.encoding", "data.command", "data.optional_columns", "data.bad_rows.max"),
                    "it always applies, but shows only on other files"),
    "train.device": "it needs a card; e2e.device_runs tries it",
    "hot_start.freeze.*": "--set cannot add an entry to this list; e2e.changes freezes parts",
    **dict.fromkeys(("data.join_memory", "data.dictionary_limit", "train.table_memory"), "it is a limit that these rows do not reach"),
}
# The keys that may stay silent without changing anything: (keys, contexts, reason).
EXCEPTIONS = [
    ("data.header data.quotes data.backslash data.short_rows data.skip_empty_rows data.values data.hex_ids data.typed_values "
     "data.match_spelling features.keep_missing_items data.decimal data.dates data.joins.replace", "*", "it applies, but these files read the same with both values"),
    ("data.time data.user", "*", "the model keeps it for later hot starts, erasures and requests"),
    ("data.group", "retrieval,follow", "it groups the figures of passes, and is the default of data.user"),
    ("data.eval_counters tasks.retrieve.columns tasks.retrieve.draw_new", "retrieval", "it shapes the lists of a bundle"),
    ("train.staleness train.network_staleness model.balance.dwa.temperature", "*", "it begins to act after 100 steps"),
    ("train.eval_every train.early_stop.*", "mmoe", "the last validation of this run is also its best"),
    ("train.rescale_beta2", "*", "a resume may still raise the batch"),
    ("train.products train.precision train.form", "lr,two_tower,blocks,retrieval", "it changes only the speed and the rounding"),
    ("follow.publish", "*", "its result is a folder of versions"),
    ("follow.* guard.* calibration.* tables.evict.unseen", "follow", "it acts on later files, or on the published versions"),
    ("hot_start.*", "follow", "it applies when the job's configuration changes"),
    ("hot_start.include hot_start.state.dense hot_start.statistics hot_start.relearn", "hot *,pretrain", "the mode does that already"),
    ("hot_start.resize train.continued_epochs tables.evict.unseen_days tables.init*",
     "hot sparse,hot all,pretrain", "it depends on the checkpoint, which here has the same sizes and ids, and is one day old"),
]


def first_match(table, path):
    """The key's own entry, or else that of the first pattern that matches."""
    return table.get(path) or table.get(draw.matches(path, table))


def exception(path, context):
    return next((reason for keys, contexts, reason in EXCEPTIONS
                 if draw.matches(path, keys.split()) and draw.matches(context, contexts.split(","))), None)


def mtps(*words):
    return subprocess.run([os.environ["MTPS"], *words], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=150, check=False)


def metrics_of(done):
    """A followed job prints nothing if it can read none of its files."""
    if not done.stdout:
        return None
    printed = json.loads(done.stdout.splitlines()[-1])
    return printed.get("eval"), printed.get("valid")


def namings(done):
    return {re.sub(r"^[\d:.]+ ", "", line) for line in done.stderr.splitlines() if NAMING.search(line)}


def shaping_rows():
    """The rows of the keys that shape a result. A choice stands for those of its words that have no keys."""
    rows = {row.path: row for row in draw.ROOT.walk()}
    for line in mtps("config", "keys").stdout.splitlines():
        key, _, shapes = line.split("\t")
        row = rows[re.sub(r"\[\]|\.(TABLE|TASK|PATTERN)\b", "", key)]
        if shapes not in ("", "nothing") and row.type not in ("group", "list", "named", "nothing") and not draw.matches(row.path, LEFT_OUT):
            yield row


def key_of(row):
    """The row's path as --set takes it."""
    element = first_match(ELEMENTS, row.path)
    section = r"^(features|tables|tasks|data\.\w+|model\.blocks|hot_start\.perturb)\."
    return re.sub(section, rf"\1.{element}.", row.path) if element else row.path


class Context:
    """A configuration with its data, in a folder of its own."""

    def __init__(self, name):
        self.name, self.folder = name, pathlib.Path(name.replace(" ", "-")).resolve()
        self.folder.mkdir()
        os.chdir(self.folder)
        self.write("job.yaml", CONTEXTS[name])
        if name.startswith("hot"):
            self.write("earlier.yaml", EARLIER)
            self.must(mtps("train", "earlier.yaml", "--run-dir", "earlier"))
        done = self.must(self.train())
        self.metrics, self.digest, self.said = metrics_of(done), self.read_digest(), namings(done)
        self.settings = json.loads(self.must(mtps("config", "get", "job.yaml")).stdout)

    def write(self, file, keys):
        removed = tuple(f"{path}." for path, value in keys.items() if value is None)
        config = recipes.nest({path: value for path, value in (BASE | keys).items() if not path.startswith(removed)})
        config["features"] = [{"name": name, **feature} for name, feature in config["features"].items()]
        dataset.write(self.folder, {**config, "data": {**config["data"], "valid": {"files": ["valid.txt"]}}})
        pathlib.Path(file).write_text(json.dumps(config))

    def must(self, done):
        if done.returncode:
            raise Broken(f"{self.name}: `mtps {' '.join(done.args[1:])}` ends with {done.returncode}: {done.stderr[-400:]}")
        return done

    def train(self, *options):
        shutil.rmtree("run", ignore_errors=True)
        return mtps("train", "job.yaml", "--json", "--run-dir", "run", *options)

    def read_digest(self):
        return self.must(mtps("ckpt", "digest", "run")).stdout

    def value_for(self, row):
        """The first value that the context does not have already."""
        present = self.settings
        for part in key_of(row).split("."):
            if isinstance(present, list):
                present = next((e for n, e in enumerate(present) if part in (str(n), e.get("name"))), None)
            else:
                present = present.get(part) if isinstance(present, dict) else None
        values = first_match(VALUES, row.path) or first_match(draw.VALUES, row.path) or draw.derived_values(row)
        usual = {row.default if present is None else json.dumps(present).strip('"'), *(present if row.type == "choice" and present else ())}
        return next((value for value in values if json.dumps(value).strip('"') not in usual), None)

    def outcome(self, row):
        """What becomes of another value, and the option that sets it."""
        value = self.value_for(row)
        option = f"{key_of(row)}={json.dumps(value)}"
        if value is None:
            return "without a value", option
        # A job that begins to follow its log must still end.
        done = self.train("--set", option, *(ENDING if row.path == "follow.enabled" and value else ()))
        if done.returncode in REFUSALS:
            return "refused", option
        words = "|".join(row.path.split(".")[1:] or [row.key])
        lines = [line for line in namings(self.must(done)) - self.said if re.search(rf"\b({words})\b", line)]
        if metrics_of(done) != self.metrics or self.read_digest() != self.digest:
            is_denied = any(NO_EFFECT.search(line) and "--set: " in line for line in lines)
            return "falsely named" if is_denied else "changed", option
        return "named" if lines else "excepted" if exception(row.path, self.name) else "silent", option


def main(words):
    rows = list(shaping_rows())
    pairs = [(name, row) for name in CONTEXTS for row in rows]
    if words != ["all"]:
        seed, count = map(int, words)
        pairs = random.Random(seed).sample(pairs, count)
    counts, top = collections.Counter(), os.getcwd()
    for name in CONTEXTS:
        os.chdir(top)
        context = Context(name)
        for row in (row for other, row in pairs if other == name):
            outcome, option = context.outcome(row)
            counts[outcome] += 1
            if outcome in ("silent", "falsely named", "without a value"):
                verdict(False, f"{name}: {option} is {outcome}")
    summary = ", ".join(f"{n} {outcome}" for outcome, n in counts.most_common())
    is_sound = counts.keys() <= {"changed", "refused", "named", "excepted"} and counts["changed"] and counts["named"]
    return verdict(is_sound, f"{len(pairs)} pairs of {len(rows)} keys and {len(CONTEXTS)} contexts: {summary}")


if __name__ == "__main__":
    sys.exit(not main(sys.argv[1:]))

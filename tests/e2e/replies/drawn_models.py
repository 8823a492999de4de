"""Takes a model from the draws of the other property tests, trains it, and exports it in drawn forms."""

import csv
import json
import os
import random
import shutil
from typing import NamedTuple
from unittest import mock

import dataset
import draw
import everyday
import one_list
from seeds import Refused
from trial import MTPS, Trial

ITEM_COUNTERS = [
    {"name": "item_rows", "of": ["item"]},
    {"name": "item_trend", "of": ["item"], "half_life": 900},
    {"name": "shop_rate", "of": ["shop"], "mean": "click", "prior": "auto"},
    {"name": "shop_trend", "of": ["shop"], "window": 2400},
    {"name": "user_item", "of": ["user", "item"]},
    {"name": "user_shop", "of": ["user", "shop"], "half_life": 900},
]


def add_item_counters(config, dice):
    """Counters of the item and its side table have caches of their own, and the other draws have few of them."""
    if not any(f == "shop" or isinstance(f, dict) and f.get("name") == "shop" for f in config["features"]) or dice.random() < 0.3:
        return
    config["data"]["time"] = "ts"
    for counter in dice.sample(ITEM_COUNTERS, 3):
        config["data"].setdefault("counters", []).append(counter)
        if dice.random() < 0.25 or "two_tower" in str(config["model"]):
            config.setdefault("ranking", {}).setdefault("scores", {})[f"by_{counter['name']}"] = f"click + log1p({counter['name']})"
        else:
            config["features"].append({"name": counter["name"], "kind": "dense", "transform": ["log1p"]})


# Each source writes the data files. It gives the configuration, the rows of the log from which requests take
# their values, and rows with values for the side tables' columns.


def option_table(m):
    config = draw.draw(m.seed, to_train=True)
    draw.drop(config, "hot_start", "pretrain", "checkpoint")  # they take time, and change only the weights
    add_item_counters(config, m.dice)
    dataset.write(m.folder, config)
    rows = [{column: dataset.sent_text(config, cell) for column, cell in row.items()} for row in dataset.log(560, 640)]
    return config, rows, dataset.ITEMS + dataset.COVERS + dataset.DEALS


def short_file(m):
    log = everyday.Log(m.seed)
    log.write(m.folder)
    rows = log.day(2)[-40:] + log.day(3)[-40:] + log.day(4)[:40]
    config = draw.with_average(m.seed, everyday.draw_short_file(m.dice, log))
    add_item_counters(config, m.dice)
    return config, rows, read_rows(m.folder / "items/1.csv")


def retrieval(m):
    rows, config = one_list.draw_log(m.dice), one_list.draw_config(m.dice)
    items = [{"item": f"{i}.0", "genre": str(i % 4)} for i in range(20, one_list.N_ITEMS)]
    everyday.write_rows(m.folder / "log.csv", rows[-900:-60])
    everyday.write_rows(m.folder / "items.csv", items)
    config["data"]["train"] = "log.csv"
    for side in "user_side", "item_side":
        if m.dice.random() < 0.7:
            config["tasks"]["next"]["retrieve"].setdefault(side, {"of": ["item"]})["layers"] = m.dice.choice([[8], [24, 8]])
    return config, rows[-100:], items


def drafted_feed(m):
    rows = [{name: row[name] for name in ("time", "user", "item")} for row in one_list.draw_log(m.dice)]
    everyday.write_rows(m.folder / "log.csv", rows[-1200:-60])
    m.mtps("init", "--quick", "--data", "log.csv", "-o", "draft.yaml")
    config = json.loads(m.mtps("config", "get", "draft.yaml", "--written"))
    draw.drop(config["data"], "holdout", "valid", "eval", "shuffle_window")
    config["train"] = {"batch_size": 256, "epochs": 1}
    return config, rows[-100:], []


def graph(m):
    import random_graphs  # noqa: PLC0415 (it needs NumPy)

    rows, config = random_graphs.draw_config(m.seed)
    rows.write(m.folder / "rows.csv")
    config["train"]["batch_size"] = 32
    return config, read_rows(m.folder / "rows.csv"), []


# Models that the draws seldom give, with the options of their exports. Their names serve as seeds.
RARE = {
    # No feature of the item reaches the first layer, so other inputs decide who computes it.
    "linear": ({"features": ["user", "item", {"name": "price", "kind": "dense"}], "model": {"type": "lr"}}, []),
    # The first layer belongs to a side of the retrieval task, which also runs alone.
    "projected_sides": ({"tasks": {"next": {"label": "click", "retrieve": {
        "item": "item", "user_side": {"of": ["user"], "layers": [16]}, "item_side": {"of": ["item"], "layers": [16]}}}}},
        ["--project", "--with-counters"]),
    # A list of numbers stands beside the ids of a history, on the user's side of a retrieval task.
    "number_lists": ({"features": ["user", "item", {"name": "seen", "split": " ", "table": "item", "max_len": 2},
                                   {"name": "ages", "split": " ", "bucketize": 5, "max_len": 2}],
                      "tasks": {"next": {"label": "click", "retrieve": {
                          "item": "item", "user_side": {"of": ["seen", "ages"], "layers": [16]},
                          "item_side": {"of": ["item"], "layers": [16]}}}}}, ["--with-counters"]),
    # With --without-joins, the item's vector is listed as an input, and still replaces the stored one.
    "sent_vectors": ({"data": {"train": {"files": ["log"]}, "joins": [{"files": ["covers.txt"], "key": "item"}]},
                      "features": ["user", "item", {"name": "cover", "column": "item", "table": "covers"}],
                      "tables": {"covers": {"vectors": "cover", "dim": 4}},
                      "model": {"type": "dnn", "bottom": {"layers": [8]}}}, ["--without-joins"]),
}


def rare(m):
    config = {"version": 2, "data": {"train": {"files": ["log"]}, "user": "user"}, "features": ["user", "item"],
              "tasks": {"click": {"label": "click"}}, "train": {"batch_size": 32}} | RARE[m.seed][0]
    dataset.write(m.folder, config)
    return config, dataset.ASKED, dataset.COVERS


SOURCES = {option_table: 10, short_file: 2, retrieval: 3, drafted_feed: 1, graph: 4}  # with their weights


def source_of(seed):
    if seed in RARE:
        return rare
    return random.Random(f"{seed} source").choices(list(SOURCES), SOURCES.values())[0]


def read_rows(path):
    return list(csv.DictReader(path.read_text().splitlines()))


def versions_in(folder):
    return sorted(int(path.parent.name) for path in folder.glob("[0-9]*/model.mtps"))


class Export(NamedTuple):
    """A folder of versions, of which the newest is tested, and how it is served."""

    folder: os.PathLike
    options: list
    variables: dict
    forms: set


FORMS = {"--project", "--shared=user", "--rows=f16", "--rows=int8", "--min-count=20", "--with-joins", "--with-counters",
         "--without-counters", "delta", "published", "packed counters", "--mmap", "--precision=bf16", "computed vectors"}


class Model(Trial):
    """The run `whole` has the model, and the run `early` has other weights, for the version before it."""

    def __init__(self, seed, folder):
        self.seed, self.folder, self.program, self.log = seed, folder, MTPS, None
        self.dice = random.Random(f"{seed} model")
        self.config, self.rows, self.side_rows = source_of(seed)(self)
        self.config["cluster"] = {"threads": 1}
        self.retrieval_tasks = {name for name, task in self.config["tasks"].items() if "retrieve" in task}
        self.write("job.yaml", self.config)
        self.train("whole", "--publish=published", may_refuse=source_of(seed) is option_table)
        self.train("early", "--set=train.max_steps=1")

    def draw_contents(self):
        data = self.config["data"]
        needs_states = self.retrieval_tasks or any("others" in counter for counter in data.get("counters", []))
        has_states = needs_states or data.get("counters") and self.dice.random() < 0.85
        has_joins = data.get("joins") and self.dice.random() < 0.75
        return ["--with-counters" if has_states else "--without-counters", "--with-joins" if has_joins else "--without-joins"]

    def export_versions(self, name, options, is_delta):
        shutil.rmtree(self.folder / name, ignore_errors=True)
        self.mtps("export", "early", "-o", name, "--version=1", *options, may_refuse=True)
        self.mtps("export", "whole", "-o", name, "--version=2", *options, *[f"--delta-from={name}"] * is_delta)
        return {*options, *["delta"] * is_delta}

    def draw_versions(self, name):
        """Gives the forms. Many models refuse --project, so it is tried most often."""
        dice = self.dice
        if self.seed in RARE:
            return self.export_versions(name, RARE[self.seed][1], False)
        if dice.random() < (0.5 if "follow" in self.config else 0.1) and versions_in(self.folder / "published"):
            shutil.copytree(self.folder / "published", self.folder / name)
            return {"published"}
        options = self.draw_contents() + ["--min-count=20"] * (dice.random() < 0.15)
        shared = ["--shared=user"] * (dice.random() < 0.3)
        rows = dice.choice([[], [], ["--rows=f16"], ["--rows=int8"]])
        for wish in [["--project", *shared]] * (dice.random() < 0.5) + [rows + shared] * bool(shared):
            try:
                return self.export_versions(name, options + wish, False)
            except Refused:
                continue
        return self.export_versions(name, options + rows, dice.random() < 0.3)

    def draw_export(self, name):
        dice, folder = self.dice, self.folder / name
        with mock.patch.dict(os.environ, {"MTPS_ALWAYS_PACK": "1"} if dice.random() < 0.5 else {}):
            forms = self.draw_versions(name)
        bundle = (folder / f"{versions_in(folder)[-1]}/model.mtps").read_bytes()
        if b'"family/' in bundle:
            forms.add("packed counters")
        if b'"projected": 1' not in bundle:  # an ensemble only warns
            forms.discard("--project")
        options = [option for option in ("--mmap", "--precision=bf16") if dice.random() < 0.25]
        variables = {"MTPS_ITEM_VECTORS": "computed"} if self.retrieval_tasks and dice.random() < 0.3 else {}
        return Export(folder, options, variables, {*forms, *options, *["computed vectors"] * len(variables)})

"""The drawn configurations of tests/e2e/combinations, and what users do with them. Each seed also draws its steps."""

import argparse
import random

import draw
import everyday
import pandas as pd
import python_calls
import questions
from record import Failed
from shapes import ShapedLog
from trial import Trial, sets

# A rerun writes one of these keys, or leaves it out. TASK is the rarest task.
CHANGED_KEYS = {
    "tasks.TASK.weight": [1, 1, 2], "tasks.TASK.own_dim": [0, 2], "train.epochs": [1, 3], "train.batch_size": [128, 1024],
    "train.optimizer": [{"adam": {"lr": 0.0005}}], "train.clip_norm": [5], "seed": [5], "log.every": ["5 steps"],
}
# A hot start takes each key with its chance.
HOT_KEYS = {
    "hot_start.mode": (0.7, ["all", "all", "sparse+shared"]),
    "train.epochs": (0.5, [2, 3, 5]),
    "hot_start.new_task.only_new": (0.3, [2, 8, 30, 10**6]),
    "hot_start.new_task.ramp": (0.1, [5]),
    "hot_start.freeze": (0.15, [[{"names": ["table/*"], "until": 6}], [{"names": ["table/*"]}]]),
    "train.schedule.warmup_steps": (0.1, [4]),
    "train.max_steps": (0.1, [5, 1000]),
}
OWN_FOLDER = 'cd "shard-${OMPI_COMM_WORLD_RANK:-$PMI_RANK}" && "$@"'


def alternatives(schema):
    """The JSON Schemas of a key's value, and of its elements."""
    if isinstance(schema, dict):
        yield schema
        for inner in [*schema.get("anyOf", []), schema.get("items"), schema.get("additionalProperties")]:
            yield from alternatives(inner)


def draw_only(schemas, row=draw.ROOT):
    """Removes the keys and words that a release's JSON Schema lacks from the draws, since that release would refuse them."""
    forms = [form for schema in schemas for form in alternatives(schema)]
    words = {word for form in forms for word in form.get("enum", [])}
    if row.type == "enum":
        row.words = [word for word in row.words if word in words]
    for key, inner in list(row.rows.items()):
        if known := [form["properties"][key] for form in forms if key in form.get("properties", {})]:
            draw_only(known, inner)
        elif key not in words:
            del row.rows[key]


class User(Trial):
    """A Trial that records its commands instead of judging them."""

    def __init__(self, seed, folder):
        folder.mkdir()
        self.record, self.is_stuck, self.draft = None, False, None
        self.sets = []  # for every training
        super().__init__(seed, everyday.draw(seed) or draw.draw(seed, True), folder, argparse.Namespace(old=None))

    def write_files(self):
        if not self.log:
            # With the wrong sign, the releases read other numbers, which could hide other differences. So few seeds keep it.
            if self.config["data"].get("decimal") == "comma" and self.seed % 7 != 6:
                self.config["data"]["decimal"] = "point"
            super().write_files()
            return
        self.log = ShapedLog(self.seed)
        self.asked_rows = self.log.asked()
        if "init" in self.config:
            self.draft, self.config = self.config["init"], {"data": {}}
        else:
            self.log.widen(self.config)
            self.write("job.yaml", self.config)
        self.log.write(self.folder)

    def mtps(self, *words, codes=(0,), may_refuse=False, **how):
        done = self.record.mtps(*words, **how)
        if done.returncode not in codes:
            raise Failed
        return done.stdout

    def traits(self):
        """What was drawn for all steps, as far as a reader or intended.py needs it."""
        if self.log:
            return {"kind": everyday.kind_of(self.seed), "has_new_items": self.log.has_new_items}
        return {"kind": "option table"}

    def settings(self):
        return [f"--set={setting}" for setting in self.sets]

    def train(self, run, *words, **how):
        try:
            super().train(run, "--json", *self.settings(), *words, **how)
        finally:
            self.record.note_run(run)

    def export(self, folder, *options, run="whole"):
        """What the options do not name is left to each release's defaults."""
        self.record.note_settings(run)
        self.mtps("export", run, "-o", folder, *options, *self.states * ("--with-counters" not in options))
        return folder

    def predict(self, *model):
        rows, _ = super().predict(*model)
        if self.log:
            truth = pd.DataFrame(map(self.log.truth, self.asked_rows))
            scores = pd.DataFrame(rows).rename(columns={"added": "share"}).filter(truth.columns).apply(pd.to_numeric)
            self.record.note("true AUC", questions.aucs(truth.add_prefix("true_"), scores))

    def evaluate(self, model, *words):
        self.mtps("eval", model, "later.csv" if self.log else self.asked, *self.trust, *words)


def train(t, _):
    """Each release trains its own draft. Without a model, the seed has no further step."""
    t.is_stuck = True
    if t.draft:
        t.mtps("init", *t.draft, "-o", "job.yaml")
        t.config = t.record.note_draft("job.yaml")
        t.counters = [counter["name"] for counter in t.config["data"].get("counters", [])]
    if "hot_start" in t.config:
        t.train_earlier_model()
        t.record.note_settings("earlier")  # they show causes even if the hot start is refused
    t.train("whole", "--publish", "published")
    t.record.note_versions("published")
    t.is_stuck = False
    t.predict("whole")


def export(t, dice):
    bundle = t.export_all("whole")
    t.record.drawn["model"] = model = dice.choice([bundle, "published"])
    t.predict(model)
    t.evaluate(bundle, *dice.choice([[], ["--json"]]))
    if options := dice.choice([None, None, None, ["--rows=f16"], ["--rows=int8"], ["--project"], ["--shared=user"]]):
        t.record.drawn.update(options=options, retrieves="next" in t.config["tasks"])
        t.predict(t.export("other.bundle", *options))


def pause(t, dice):
    t.pause("parts", dice.randint(1, 5))


def resume(t, dice):
    t.train("parts", ranks=3 if dice.random() < 0.2 else 1)


def hot_start(t, dice):
    keys = {key: dice.choice(values) for key, (chance, values) in HOT_KEYS.items() if dice.random() < chance}
    if dice.random() < 0.75:
        keys["tasks.added"] = {"label": "share" if t.log else "play > 5"}
    else:
        draw.drop(keys, "hot_start.new_task.only_new", "hot_start.new_task.ramp")
    if "follow" in t.config or t.config["data"].get("one_pass"):
        draw.drop(keys, "train.epochs")
    if t.log and dice.random() < 0.8:
        keys |= {"data.train": "next", "data.eval": None, "data.holdout": None}
    if t.log and "train.epochs" in keys and dice.random() < 0.6:
        keys["train.batch_size"] = 32  # the small log then has as many steps as a real one
    t.record.drawn.update(keys)
    words = sets({"hot_start": None, "hot_start.from": "whole"} | keys)
    t.train("hot", *words)
    model = t.export_all("hot") if dice.random() < 0.5 else "hot"
    t.predict(model, *words * bool(t.trust))
    t.evaluate(model, "--json", *words * bool(t.trust))


def rerun(t, dice):
    """The same command comes again with one changed key. If it succeeds, a new run shows what that key would give."""
    key, value = dice.choice([(key, value) for key, values in CHANGED_KEYS.items() for value in values])
    key = key.replace("TASK", "like" if "like" in t.config["tasks"] else "click")
    first, second = dice.sample([{key: value}, {}], 2)
    pauses = dice.random() < 0.3
    t.record.drawn.update(first=first, second=second, pauses=pauses)
    t.pause("again", 2, *sets(first)) if pauses else t.train("again", *sets(first))
    t.train("again", *sets(second))
    t.train("afresh", *sets(second))
    t.record.note("is the rerun's model", t.record.facts["train 2: digest"] == t.record.facts["train 3: digest"])


def ranks(t, dice):
    """Under mpirun, the ranks share one command, or a script gives each its own folder."""
    way = dice.choice(["prints", "evaluates", "one file", "own folders", "own folders"])
    model = "whole.bundle" if way == "own folders" else dice.choice(["whole", "whole.bundle"])
    t.record.drawn.update(way=way, model=model)
    if way == "own folders":
        for rank in range(2):
            everyday.write_rows(t.folder / f"shard-{rank}/rows.csv", t.asked_rows[rank::2])
        t.mtps("predict", f"../{model}", "rows.csv", "-o", "scores.csv", ranks=2, script=OWN_FOLDER)
    else:
        t.mtps("eval" if way == "evaluates" else "predict", model, t.asked, *["-o", "scores.csv"] * (way == "one file"), ranks=2)
    for name in {"own folders": ["shard-0/scores", "shard-1/scores"], "one file": ["scores"]}.get(way, []):
        path = t.folder / f"{name}.csv"
        t.record.note_table(path.read_text() if path.exists() else "", f" in {name}")


def night(t, test):
    done = t.record.mtps("retrain", "job.yaml", "--hot", "--runs", "nights", "--test", test, "--publish", "served", "--json",
                         "--set=cluster.threads=1", *t.settings())
    t.record.is_published = not done.returncode
    t.record.note_versions("served")
    t.record.note_run("nights/current")
    t.predict("served")


def first_night(t, _):
    night(t, "test.csv")


def second_night(t, dice):
    t.log.write_day(t.folder / "log/3.csv", 3)
    t.log.write_offers(t.folder, dice.randint(3, 8))
    night(t, "later.csv")


# Steps that go together, and their chances for a draw from the option table, a short file and a draft.
CHANCES = {
    (train, export): (1, 1, 1),
    (python_calls.library,): (0.4, 0.3, 0.2),
    (pause, resume): (0.3, 0.2, 0.1),
    (hot_start,): (0.25, 0.9, 0.25),
    (rerun,): (0.1, 0.6, 0.05),
    (ranks,): (0, 0.25, 0.1),
    (python_calls.python_run,): (0, 0.15, 0),
    (python_calls.fit, python_calls.fit_on): (0, 0, 0.8),
    (first_night, second_night): (0, 0.15, 0.05),
}


def scenario(seed, folder):
    column = [None, "short", "draft"].index(everyday.kind_of(seed))
    return User(seed, folder), {step.__name__.replace("_", " "): step for steps, chances in CHANCES.items() for step in steps
                                if random.Random(f"{seed} gets {steps[0].__name__}").random() < chances[column]}

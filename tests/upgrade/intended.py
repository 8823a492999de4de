"""The intended differences from the last release. After a release, raise RELEASE and empty the list."""

import re
from collections.abc import Callable
from dataclasses import dataclass

RELEASE = "0.10.0"


@dataclass
class Intended:
    reason: str
    steps: str  # a regular expression for the whole name of the step
    facts: str  # the same for the facts that may differ
    applies: Callable  # takes what the step has drawn and the old and the new facts, and looks for the cause itself

    def excuses(self, step, fact, old, new):
        return re.fullmatch(self.steps, step) and re.fullmatch(self.facts, fact) and self.applies(old.drawn, old.facts, new.facts)


def says(facts, text):
    return any(": says " in name and text in name for name in facts)


def now_works(call, old, new):
    return old.get(f"{call}: raises") != new.get(f"{call}: raises") == "nothing"


def adds_feature(drawn):
    return "added feature" in drawn.get("habits", ()) or "new-column" in drawn.get("story", "")


def has_no_new_error(old, new):
    return new["retrain: exit code"] in (0, 1, old["retrain: exit code"])


def change(old, new, decision, default):
    """By how much a training's decision has risen."""
    names = [f"{command}: decisions.{decision}" for command in ("train", "retrain")]
    return sum(new.get(name, default) - old.get(name, default) for name in names)


# What follows from other weights, and what follows from another number of steps.
WEIGHTS = (r"\w+: (digest|scores\..*|true AUC\..*|result\.(test\.)?(eval|valid|calibration|health|old_tasks|comparison)\..*(?<!\.rows)"
           r"|says .*(than that of a constant|AUC|lower recall).*)")
STEPS = r"\w+: (checkpoints|result\.(test\.)?(steps?|checkpoint)|decisions\.train\.steps)|export: printed\..*"
NIGHTS = r"night \d|second night"
VERDICT = (r"retrain: (exit code|published versions|result.*|printed|says .*served.*)"
           r"|(predict|recommend): ((scores|true AUC)\..*|says .*( is stale|column network is empty).*)")
UNMATCHED = "says .* of the rows get no values from the side table"
REFUSED_RATE = "does not match the configuration: train.optimizer.adam.lr"
STEP_COUNTS = {"hot_start.new_task.only_new", "hot_start.new_task.ramp", "hot_start.freeze"}

INTENDED = [
    Intended("An added task's learning rate counts the steps of all epochs, because the task overfitted in later ones.",
             f"hot start|{NIGHTS}", rf"\w+: decisions\.hot_start\.new_task\.lr_scale|{WEIGHTS}",
             lambda drawn, old, new: (drawn.get("train.epochs", 1) > 1 or "two epochs" in drawn.get("habits", ()))
             and change(old, new, "hot_start.new_task.lr_scale", 1) < 0),
    Intended("With that lower rate, a night that was refused may be published.",
             NIGHTS, f"{VERDICT}|(predict|recommend): header|retrain: says .*was not published either.*",
             lambda drawn, old, new: "two epochs" in drawn.get("habits", ())
             and change(old, new, "hot_start.new_task.lr_scale", 1) < 0
             and (old["retrain: exit code"], new["retrain: exit code"]) == (1, 0)),
    Intended("A hot start with step counts keeps its larger batch, because frozen weights thawed too early.",
             "hot start", rf"train: decisions\.(train\.(batch_size|lanes)|hot_start\.(converted\..*|new_task\.lr_scale))|{WEIGHTS}|{STEPS}",
             lambda drawn, old, new: drawn.keys() & STEP_COUNTS and change(old, new, "train.batch_size", 0) > 0),
    Intended("A night stays a hot start if labels have left the event log, because training from scratch forgot them.",
             NIGHTS, rf"retrain: (decisions\..*|says .*(from scratch|--hot|training rows have|all training labels).*)"
                     r"|retrain: says .*(has no column 'network'|is published again).*"  # the release may fail before it compares the models
                     rf"|retrain: says hot start: (task|optimiser)/.*|{WEIGHTS}|{STEPS}|{VERDICT}",
             lambda drawn, old, new: "expiring events" in drawn.get("habits", ()) and has_no_new_error(old, new)
             and says(old, "is trained from scratch") and not says(new, "is trained from scratch")),
    Intended("A hot night with an added feature learns only the new rows, because repeating the old ones overfitted.",
             NIGHTS, rf"retrain: (decisions\..*|says .*(a second time|from scratch|--hot|the added feature|an extreme label).*)"
                     rf"|retrain: says .*(below the new model's predictions|pairs of rows with one item agree).*|{WEIGHTS}|{STEPS}|{VERDICT}",
             lambda drawn, old, new: adds_feature(drawn) and has_no_new_error(old, new)
             and "retrain: decisions.rows.new" in new.keys() - old.keys()),
    Intended("Before such a night trains from scratch, it may warn of the feature, but not of repeated rows, because it repeats none.",
             NIGHTS, "retrain: says .*(are learnt a second time|learns only from the new rows).*",
             lambda drawn, old, new: adds_feature(drawn) and says(new, "is trained from scratch")),
    Intended("A night's checks see the files that counters leave unread, because a young test passed for a complete one.",
             NIGHTS, r"retrain: result\.comparison\..*late_labels.*",
             lambda drawn, old, new: "late-" in drawn.get("story", "") and new.get("retrain: decisions.rows.skipped") == 0),
    Intended("A sparse side table may shrink, because that refused sound nights.",
             NIGHTS, rf"{VERDICT}|(predict|recommend): header|retrain: says .*",  # the release ends before it compares the models
             lambda drawn, old, new: any(says(old, text) and not says(new, text) for text in
                                         (f"{table}.csv: this side table has far fewer keys" for table in ("offers", "promoted")))),
    Intended("Ranks in their own folders all work, because their rows stayed unscored.",
             "ranks", r"predict: (.* in shard-1/scores.*|lines printed|says .*all ranks but the first do nothing.*)",
             lambda drawn, old, new: drawn["way"] == "own folders"
             and new.get("predict: rows written in shard-1/scores") == old["predict: rows written in shard-0/scores"]),
    Intended("A rerun without its written weight warns, because it returned the old result in silence.",
             "rerun", r"train 2: says the run keeps the weights that it began with .*",
             lambda drawn, old, new: any(key.endswith(".weight") for key in drawn["first"])),
    Intended("A resume takes new learning rates, because a hot start in its place learnt most rows twice.",
             "rerun", "train [23]: .*",  # the release's step ends with the refusal
             lambda drawn, old, new: drawn["pauses"] and says(old, REFUSED_RATE) and new.get("train 2: exit code") == 0),
    Intended("A finished run refuses new learning rates in other words, because only an unfinished one takes them.",
             "rerun", r"train 2: says .*(does not match the configuration|has already finished).*",
             lambda drawn, old, new: says(old, REFUSED_RATE)),
    Intended("The estimator warns of infinite labels instead of failing, as scripts of 0.9.0 need.",
             "fit", ".*",  # the release's step ends at its first call
             lambda drawn, old, new: says(old, "is infinite") and now_works("fit", old, new)),
    Intended("The estimator warns of two seeds instead of failing, as scripts of 0.9.0 need.",
             "fit on", "bagging: .*",
             lambda drawn, old, new: says(old, "both random_state and set") and now_works("bagging", old, new)),
    Intended("An estimator's run scores numbered columns, as scripts of 0.9.0 need.",
             "fit", r"Run\.predict: .*|python: says .* has no column .*",
             lambda drawn, old, new: drawn["table"] == "numbered" and now_works("Run.predict", old, new)),
    Intended("A draft gives joined numbers their mean, because items without a row got the highest scores.",
             "train|night 1", r"init: draft\.features\.(length|topic)\w*\.default",
             lambda drawn, old, new: all(new[name] == "mean" for name in new.keys() - old.keys() if name.endswith(".default"))),
    Intended("That mean also changes the score of a row without an item in an estimator's draft.",
             "fit", r"Model\.score: scores\..*", lambda drawn, old, new: drawn["joins"]),
    Intended("mtps warns if far fewer rows match a side table than in training, because nothing named the table.",
             "export|hot start|second night|python run", rf".*: {UNMATCHED} items.*",
             lambda drawn, old, new: drawn.get("has_new_items")),
    Intended("The warning of unmatched rows names tomorrow's uploads in a season, which no served table has.",
             NIGHTS, rf"predict: {UNMATCHED} videos.*", lambda drawn, old, new: True),
    Intended("The warning of unmatched rows names a season's cut or blank table.",
             NIGHTS, rf"retrain: {UNMATCHED} videos.*", lambda drawn, old, new: "-table@" in drawn["story"]),
    Intended("A poor loss or AUC needs enough rows for a warning, and has other advice, because good models were blamed.",
             ".*", r".*: says .*(than that of a constant prediction|is above a constant's|has learnt almost nothing).*",
             lambda drawn, old, new: says(old, "a constant") or says(old, "has learnt almost nothing")),
    Intended("A hot start that gives way to training from scratch does not warn of rows that it never learns.",
             NIGHTS, r"retrain: says (hot start: .*(a second time|rows is new)|data\.(valid|eval): .* learnt).*",
             lambda drawn, old, new: says(new, "is trained from scratch")),
    Intended("A hot start of some weights from part of an epoch does not warn of repeats, because most rows may be new.",
             "hot start", r"train: says hot start: .*(a second time|rows is new).*",
             lambda drawn, old, new: drawn.get("hot_start.mode") != "all"
             and not says(new, "rows is new") and not says(new, "a second time")),
    Intended("That also holds for a drawn hot start, whose checkpoint has four steps.",
             "train|pause", "train( 2)?: says hot start: none of .* rows is new.*",
             lambda drawn, old, new: drawn.get("kind") == "option table" and not says(new, "rows is new")),
    Intended("Every training call of the estimator names its unused columns, because new ones were dropped in silence.",
             "fit|fit on", r".*: says .*the model does not use the column.*", lambda drawn, old, new: True),
    Intended("Warnings in Python advise arguments, because the caller has no options and files.",
             "fit|fit on|python run", r"python: says .*(hot start: |has no column|fresh|another run_dir|were seen in training).*",
             lambda drawn, old, new: any(says(old, text) and not says(new, text) for text in (
                 "hot_start.from", "files in data.train", "to hot_start.exclude", "files without it", "--fresh", "`mtps data head`"))),
]

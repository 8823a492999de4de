"""The intended differences from the last release. After a release, raise RELEASE, and remove its causes and entries."""

import math
import re
from collections.abc import Callable
from dataclasses import dataclass

from differences import distance
from outcomes import MOST_AUC_LOSS

RELEASE = "0.14.0"


@dataclass
class Intended:
    """A difference with its reason. It never excuses a worse outcome (outcomes.py)."""

    reason: str
    steps: str  # a regular expression for the whole name of the step
    facts: str  # the same for the facts that may differ
    applies: Callable  # takes the step's old and new Record and the fact's name, and looks for the cause itself

    def excuses(self, step, fact, old, new):
        return re.fullmatch(self.steps, step) and re.fullmatch(self.facts, fact) and self.applies(old, new, fact)


@dataclass
class Price:
    """A worse outcome that was accepted, with its size, when its change was decided."""

    reason: str
    steps: str
    harms: str  # a regular expression for the whole name of the harm, such as r"predict: true AUC\.like"
    applies: Callable  # as above
    most_auc_loss: float = 0

    def covers(self, harm, old, new):
        return (re.fullmatch(self.steps, harm.step) and re.fullmatch(self.harms, harm.name)
                and harm.auc_loss <= self.most_auc_loss and self.applies(old, new, harm.name))


def matching(facts, pattern):
    return {name for name in facts if re.fullmatch(pattern, name)}


def says(record, pattern):
    return matching(record.facts, rf".*?: says .*({pattern}).*")


def added(reason, steps, facts):
    """An entry for facts that may appear. Those that the release has must stay as they are."""
    return Intended(reason, steps, facts, lambda old, new, fact: fact not in old.facts)


def removed(reason, steps, facts):
    """An entry for facts that may vanish."""
    return Intended(reason, steps, facts, lambda old, new, fact: fact not in new.facts)


def reworded(reason, steps, facts, *ignored):
    """An entry for texts that the other release has too, except for the ignored patterns."""
    def rest(text):
        return re.sub("|".join(ignored), "", text)

    def has_twin(old, new, fact):
        other = (new if fact in old.facts else old).facts
        return fact not in other and rest(fact) in map(rest, other)
    return Intended(reason, steps, facts, has_twin)


def changed(*keys):
    """The cause that the runs of the two releases have stored other values for a key, which is a regular expression."""
    return lambda old, new, _=None: any(old.settings[key] != new.settings.get(key, old.settings[key])
                                        for key in matching(old.settings, "|".join(keys)))


def task_of(record, fact):
    """The task of a score or a metric. Lists of results name it in each element."""
    if found := re.match(r".*\.(task_statistics|old_tasks)\.\d+\.", fact):
        return record.facts.get(found[0] + "task")
    return (re.search(r"(?:scores(?: in [^.]*)?|eval|valid|calibration|tasks)\.([^.]+)", fact) or [None, None])[1]


# ---- the causes of the differences from RELEASE

TRAININGS = r"train|pause|resume|hot start|rerun|python run|fit|fit on|\w+ night|night \d+"
ALL_BUT_FAILURES = r"[^:]*: (?!exit code|raises).*"
OUTPUTS = r"[^:]*: (scores|true AUC|printed|result\.(test\.)?(eval|valid|task_statistics|calibration|calibrated|old_tasks|health)).*"
ABOUT_COUNTERS = r".*: says .*(counter|histories).*"
ABOUT_METRICS = r".*: says .*(is no better than that of a constant|have a lower recall than).*"
REFUSALS = "would be computed from files whose negatives are sampled"


def has_counters(record):
    return matching(record.settings, r"data\.counters\.0\.name|tasks\.\w+\.retrieve\.item")


def gains_states(old, new, fact):
    """Only `export 2` and the published versions are made without an option about counters."""
    if fact.startswith(("export", "predict 2")):
        return has_counters(new) and not old.settings.get("publish.with_counters") == "always"
    is_published = old.drawn.get("model", "published") == "published"
    return has_counters(new) and is_published and changed(r"publish\.with_counters")(old, new)


def scores_as_with_states(old, new, fact):
    """The step's first bundle has states in both releases."""
    with_states = old.facts.get(fact.replace("predict 2", "predict"), math.inf)
    return gains_states(old, new, fact) and new.facts.get(fact, 0) > with_states - MOST_AUC_LOSS


def has_wrong_decimal(_old, new, _):
    """The drawn files have decimal points. A stored model goes on reading them by its key."""
    return new.settings.get("data.decimal") == "comma" and not new.settings.get("data.match_spelling")


def has_factor(old, new, fact):
    """Python's arrays and tables of metrics do not name the task."""
    losses = {key.split(".")[1]: new.settings[key] for key in matching(new.settings, r"tasks\.[^.]+\.loss")}
    task = task_of(new, fact)
    return losses[task] == "log_mse" if task in losses else "log_mse" in losses.values()


def keeps_seen(old, new, fact):
    is_of_lists = ": says " in fact or re.search(r"recall|ndcg|coverage|unreachable|\.(next|later)\b", fact)
    return is_of_lists and changed(r"tasks\.\w+\.retrieve\.keep_seen")(old, new)


def may_default_to_mean(old, new, _):
    return len(matching(new.settings, r"features\.\d+\.default")) < len(matching(old.settings, r"features\.\d+\.default"))


def freezes_old_tasks(old, new, _):
    return matching(new.facts, r".*: decisions\.hot_start\.frozen\.loaded parts") - old.facts.keys()


def keeps_buckets(old, new, _):
    return matching(old.facts, r".*: decisions\.hot_start\.refitted\..*") - new.facts.keys()


def moves_by_chance(old, new, fact):
    """The release barely beats guessing in this task, and the common task does not lose."""
    click = "predict: true AUC.click"
    loads_more = changed(r"hot_start\.mode")(old, new) or keeps_buckets(old, new, fact)
    return loads_more and old.facts[fact] < 0.56 and new.facts.get(click, 0) > old.facts[click] - MOST_AUC_LOSS


def skips_learnt_rows(old, new, _):
    """The release has no count of the new rows where it learns all."""
    if says(new, "the hot start's checkpoint has learnt its rows"):
        return True
    n_new = "train: decisions.rows.new"
    return n_new not in old.facts and new.facts.get(n_new, math.inf) < old.facts.get("train: decisions.rows.trained", 0)


INTENDED = [
    reworded("Messages say --data for --input and rows for files, and some have other advice.", ".*", r".*: says .*",
             r"--(input|data)\b", r"\b(files|rows)\b", r"(?<=is not learnt;).*", r"(?<=data\.eval_counters: ).*",
             r"(?<=has been removed, so --hot starts from ).*", r"(?<=hot_start\.mode: all, because ).*"),
    reworded("Python gives the program's warnings to the module `warnings`, in place of stderr.", "python run|fit|fit on",
             r".*: says .*", r"^[^:]*: says (\w+  +)?", r"\b(files|rows)\b"),
    reworded("A bundle has all settings, and the side tables by default.", ".*", r"export.*: printed.*",
             r"\d+ bytes", r"(?<=users' histories).*"),
    reworded("The printed metrics of a task with log_mse have that loss.", ".*", r"eval: printed.*", r"  log_mse [\d.]+"),
    added("The results of a task with log_mse have that loss.", ".*", r".*\.log_mse(_error)?"),
    added("Python names the inputs that a row lacks.", "library|fit", r".*: says absent inputs are scored as missing: .*"),
    added("A default bundle reads the present side tables, as its run does.", "export",
          r"(export|predict) 2: says .* taken for later snapshots.*"),
    added("More hot starts count their new rows.", "hot start", r"train: decisions\.rows\.(new|idle)"),
    removed("Drafts leave out what is now the default.", "train|night 1", r"(init|config 2): draft\.(version|features\.[^.]+\.default)"),
    removed("A hot start does not warn of a single file without one of its labels, or of an added feature with few ids.", TRAININGS,
            r".*: says (\S+ has no column '\w+', which task .*|hot start: the added feature (band|network) .*)"),
    removed("Buckets that are refitted are listed in the plan, without a warning.", TRAININGS,
            r".*: says .* is refitted: its bucket boundaries have moved.*"),
    removed("A stored ple with one level is not warned of.", "resume|hot start", r".*: says .*model type ple has one level here.*"),
    removed("Bundles hold the side tables by default.", "export", r".*: says the bundle lacks the side table .*"),
    removed("A file without `version` has normalised values.", "train", r"[^:]*: says earlier\.yaml.* with data\.values: as_written.*"),
    removed("skip_empty_rows also applies to JSON Lines and Parquet.", ".*", r".*: says .*skip_empty_rows has no effect without csv.*"),
    Intended("Old tasks that wait for the whole run cannot overfit.", "hot start", r".*: says .*so the model may overfit.*",
             lambda old, new, _: old.drawn.get("hot_start.new_task.only_new", 0) >= old.facts.get("train: result.steps", math.inf)),
    Intended("Bundles hold the states of counters by default, and score later rows with them.", ".*",
             rf"export.*: printed.*|predict.*: (scores|true AUC).*|{ABOUT_COUNTERS}", gains_states),
    Intended("The counters of tested and scored files go on from the training rows.", TRAININGS,
             f"{OUTPUTS}|{ABOUT_COUNTERS}|{ABOUT_METRICS}",
             lambda old, new, _: has_counters(new) and changed(r"data\.eval_counters")(old, new)),
    Intended("The predictions of a task with log_mse add up to its labels.", TRAININGS,
             r"[^:]*: (type|scores.*|printed.*|result\..*(pcoc|mae|rmse|old_tasks).*|says .*(add up to|rmse).*)", has_factor),
    Intended("A comparison divides that factor out, which rounds.", TRAININGS, r".*: result\.comparison\..*",
             lambda old, new, fact: has_factor(old, new, fact) and distance(old.facts.get(fact), new.facts.get(fact)) < 1e-6),
    Intended("Lists keep the seen items where users come back to items.", TRAININGS, rf"{OUTPUTS}|.*: says .*(recall|seen).*", keeps_seen),
    Intended("A missing number is read as the mean, if training never lacked it.", "train|fit", r"(Model\.score|predict): scores.*",
             may_default_to_mean),
    Intended("Metrics leave out labels that look like placeholders.", r"night \d+", r"retrain.*: result\.test\..*",
             lambda old, new, fact: "placeholders" in old.drawn["story"] and (
                 task_of(new, fact) == "watch" or re.search(r"\.cosine\..*\bwatch\b", fact))),
    Intended("A hot start never begins from a model that was rolled back.", r"night \d+", ALL_BUT_FAILURES,
             lambda old, new, _: says(new, "has been removed, so --hot starts from no earlier run")),
    Intended("A new model without `version` reads values by their meaning, and ple has two levels.", "train|pause|rerun|python run",
             ALL_BUT_FAILURES, changed("version", r"model\.experts\.levels")),
    Intended("For a new model, a file that proves decimal points overrides `decimal: comma`.", ".*",
             ALL_BUT_FAILURES, has_wrong_decimal),
    Intended("A hot start without a mode loads the network too.", "train|pause|hot start", ALL_BUT_FAILURES, changed(r"hot_start\.mode")),
    Intended("A hot start keeps the buckets that still suit the values.", "train|pause|hot start", ALL_BUT_FAILURES, keeps_buckets),
    Intended("Beside a task that is added on learnt rows, the old tasks are frozen.", "hot start", ALL_BUT_FAILURES, freezes_old_tasks),
    Intended("A run without new rows hands a small batch on.", TRAININGS, r"[^:]*: decisions\.(train\.batch_size|hot_start\.converted).*",
             lambda old, new, fact: any(new.facts[name] for name in matching(new.facts, r".*: decisions\.rows\.idle"))),
    Intended("More hot starts skip learnt rows, and so do followed jobs.", "hot start", ALL_BUT_FAILURES, skips_learnt_rows),
    Intended("Earlier versions that know an erased id are rewritten or deleted.", r"night \d+",
             r".*: (published versions|says version \d+ had erased ids.*)", lambda old, new, _: "erasure" in old.drawn["story"]),
    Intended("A new model is refused if the release warns that its scores will be wrong.", "train|pause|rerun", ".*",
             lambda old, new, _: says(new, REFUSALS) and says(old, "will be wrong")),
]
PRICES = [
    Price("A hot start that loads more has other noise in a rare task that a tiny log cannot teach.", "hot start",
          r"predict: true AUC\.(like|share)", moves_by_chance, 0.05),
    Price("Frozen tasks keep their scores, where the release gives an undertrained model another epoch.", "hot start",
          r"predict: true AUC\..*", freezes_old_tasks, 0.06),
    Price("A default bundle scores a file with its states, as a server does, and no longer counts the file's own rows.", "export",
          r"predict 2: true AUC\..*", scores_as_with_states, 0.15),
]

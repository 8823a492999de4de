"""The intended differences from the last release. After a release, raise RELEASE, and remove its causes and entries."""

import re
from collections.abc import Callable
from dataclasses import dataclass

from differences import Difference, distance
from outcomes import PUBLISHED

RELEASE = "0.15.0"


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
NIGHTS = r"\w+ night|night \d+"
HOT_STARTS = rf"train|pause|hot start|{NIGHTS}"
ALL_BUT_FAILURES = r"[^:]*: (?!exit code|raises).*"
COLUMNS = r"[^:]*: scores\..*"
SCALE_METRICS = (r"[^:]*: (scores\.(logloss|pcoc)|result\.(.*\.(logloss|pcoc)(_error)?|(test\.)?calibration\..*|"
                 r"old_tasks\.\d+\.further\.\d+\.(before|after)|comparison\.(doubted_labels\..*|.*\.(new|standard_error))))")
ORDER_METRICS = r"[^:]*: (true AUC\..*|scores\.auc|result\..*\.auc(_error)?)"
ABOUT_SCALE = r".*: says .*(is no better than that of a constant|the labels of task \w+ are .* model's predictions).*"
NOTHING_IS_NEW = r"none of the \d+ training rows is new"
REPEATS = rf"{NOTHING_IS_NEW}|training rows are learnt a second time"
FROM_SCRATCH = "the hot start is worse than the served model"


def decided(record, pattern):
    """The values of the decisions whose names match."""
    return [record.facts[name] for name in matching(record.facts, rf".*: decisions\.{pattern}")]


def both_freeze(old, new, _=None):
    """The release warns whenever the old tasks learn their rows again."""
    return decided(new, r"hot_start\.frozen\.loaded parts") and not says(old, REPEATS)


def same_weights(old, new):
    """A digest leaves out the factors."""
    return all(old.facts.get(name) == new.facts[name] for name in matching(new.facts, r".*: digest")) or both_freeze(old, new)


def is_binary(record, fact):
    """Also true for a conditional score, such as like|click. Python's tables of metrics do not name the task."""
    name = task_of(record, fact) or (re.search(r"(?:true AUC\.|doubted_labels\.|task |printed\.)([\w|]+)", fact) or [None, None])[1]
    if name in (None, "logloss", "pcoc", "auc"):
        return "bce" in record.settings.values()
    if fact.endswith("true AUC.share") and "tasks.added" in record.drawn:
        name = "added"
    return all(record.settings.get(f"tasks.{task}.loss") == "bce" for task in name.split("|"))


def has_factor(old, new, fact):
    return same_weights(old, new) and is_binary(new, fact)


def differ_by_a_factor(old, new, fact):
    """One factor on the odds turns the release's column into the new one."""
    try:
        pairs = [(float(a), float(b)) for a, b in zip(old.facts[fact], new.facts[fact], strict=True) if a or b]
        p, q = min(pairs, key=lambda pair: abs(pair[0] - 0.5))
        factor = q / (1 - q) / (p / (1 - p))
        tolerance = 1e-6 * max(factor, 1 / factor)  # the factor also multiplies the rounding of a score near 0 or 1
    except (KeyError, TypeError, ValueError, ZeroDivisionError):
        return False
    return all(0 <= a <= 1 and abs(b - factor * a / (1 - a + factor * a)) < tolerance for a, b in pairs)


def only_ties_move(old, new, fact):
    """The scores of a diverged model are rounded to 0 in many rows."""
    has_zeros = "0" in old.facts.get(f"predict: scores.{task_of(new, fact)}", ())
    size = Difference(fact, old.facts.get(fact), new.facts.get(fact)).size
    return has_factor(old, new, fact) and size < (0.02 if has_zeros else 3e-4)


def is_derived(old, new, fact):
    """A conditional or named score, or a later step of a funnel, which its factor must not lift above the one before."""
    name = task_of(new, fact) or fact.split("printed.")[-1].split()[0]
    is_named = {key.split(".")[2] for key in matching(new.settings, r"ranking\.scores\..+")} & set(fact.split("."))
    is_later = name in [new.settings[key] for key in matching(new.settings, r"model\.funnel\.[1-9]")]
    return same_weights(old, new) and ("|" in name or is_named or is_later)


def follows_probabilities(old, new, fact):
    """Classes and accuracies come from a threshold."""
    if fact.startswith("cross_val_score"):
        return all(distance(*pair) < 0.05 for pair in zip(old.facts[fact], new.facts.get(fact, ()), strict=True))
    return same_weights(old, new) and len({*old.facts.get(fact, ()), *new.facts.get(fact, ())}) == 2


def prints_other_scale(old, new, fact):
    twins = reworded("", "", "", r"(logloss|pcoc|(feed|paid)\.\S+) [\d.]+")  # feed and paid are the drawn named scores
    return has_factor(old, new, fact) and (is_derived(old, new, fact) or twins.applies(old, new, fact))


def verdict_turns(old, new, _):
    if bool(says(old, FROM_SCRATCH)) != bool(says(new, FROM_SCRATCH)):
        return True  # that release's record has only the model from scratch
    verdicts = matching(new.facts, r".*: result\.comparison\.tasks\.[^.]+\.verdict")
    turned = [name for name in verdicts if old.facts.get(name) != new.facts[name]]
    return turned and all(has_factor(old, new, name) for name in turned)


def follows_verdict(old, new, fact):
    worse = "retrain: result.comparison.worse"
    return all(record.facts.get(fact) == record.facts.get(worse) for record in (old, new))


def has_several_lanes(old, new, _):
    return changed(r"cluster\.wire", r"train\.staleness")(old, new) and new.settings.get("train.lanes") != 1


def is_linear(old, new, _):
    return new.settings.get("model.type") in ("lr", "fm") and changed(r"(tables\.\w+|train|model\.wide)\.optimizer\..*")(old, new)


def repeats_no_more(old, new, _):
    """A task that still learns its labels again would have lost only its warning."""
    return says(old, REPEATS) and any(decided(new, r"rows\.(skipped_by|scores)\..*")) and not says(new, REPEATS)


def is_taught(_old, new, _):
    return any(decided(new, r"rows\.scores\..*"))


def adds_task(record):
    return decided(record, r"tasks\.(added|share)\.own_dim") or "tasks.added" in record.drawn


def keeps_labelled_share(old, new, _):
    """Only a task that has no label in some of the trained rows can have a lower share than in the source."""
    trained = max(decided(new, r"rows\.trained"), default=0)
    has_gaps = any(0 < n < trained for n in decided(new, r"rows\.labels\..*"))
    return has_gaps and not same_weights(old, new) and (adds_task(new) or "expiring events" in new.drawn.get("habits", ()))


def scores_covered_rows(_, new, __):
    return says(new, "that the bundle's counters already cover")


def skips_a_class(_, new, __):
    return says(new, r"next to no \w+ label of task \w+, so it does not learn")


def tests_no_positive(record):
    return says(record, r"test\.csv: task \w+: all \d+ labels are 0")


def has_only_a_broken_test(old, new, fact):
    """The labels that the night lacks are in its test file, and it trains on sound rows."""
    return is_taught(old, new, fact) and tests_no_positive(new) and not says(new, "next to no")


def keeps_weaker_like(old, new, _):
    """The release has relearnt all rows on the night that retired a column, which costs it some of the common task."""
    click = "predict: true AUC.click"
    has_cause = "retired-column" in new.drawn["story"] and "expiring events" in new.drawn["habits"]
    return has_cause and "network" not in new.settings.values() and new.facts.get(click, 0) > old.facts[click]


INTENDED = [
    Intended("The first training on the release's files fills the data cache again.", "pause|hot start|rerun", "train: processor seconds",
             lambda old, new, fact: new.facts[fact] < old.facts[fact] + 0.2),
    added("A hot start counts the rows that each task learns and skips.", TRAININGS,
          r".*: (result\.task_rows\..*|decisions\.rows\.((labels|scores|skipped_by|masked)\..*|new|idle))"),
    added("The decisions name the staleness of the network too.", TRAININGS, r".*: decisions\.train\.network_staleness"),
    reworded("Bundles hold the factors on the odds and the ranges of numbers.", "export|hot start", r"export.*: printed.*", r"\d+ bytes"),
    reworded("The warning of a hot start that relearns all rows has other advice.", HOT_STARTS, rf".*: says .*{NOTHING_IS_NEW}.*",
             r"(?<=may overfit;).*"),
    removed("hot_start.relearn also acts on a new network.", "train|pause|resume|hot start",
            r".*: says .*hot_start\.relearn has no effect without hot_start\.mode: all.*"),
    reworded("Hints name the starts by the words of --load.", TRAININGS, r".*: says .* has no effect with hot_start\.mode: .*",
             r"(?<=hot_start\.mode: )[\w+]+|(?<=set hot_start\.mode to ).*"),
    Intended("fresh_steps is not called useless while a run may still choose its staleness.", TRAININGS,
             r".*: says .*train\.fresh_steps has no effect without staleness.*", lambda _, new, fact: fact not in new.facts),
    Intended("With counters, a night no longer counts a row twice in a warning.", NIGHTS, r"retrain: says \d+ rows get no labels from .*",
             lambda _, new, fact: fact not in new.facts and says(new, "rows get no labels") and "data.counters.0.name" in new.settings),
    Intended("A binary task's scores have a factor on their odds.", TRAININGS, COLUMNS, differ_by_a_factor),
    Intended("That factor moves log losses and calibrations.", TRAININGS, f"{SCALE_METRICS}|{ABOUT_SCALE}", has_factor),
    Intended("It also moves them in printed metrics.", TRAININGS, r"[^:]*: printed\..*", prints_other_scale),
    Intended("It keeps the order, but rounding makes and breaks ties.", TRAININGS, ORDER_METRICS, only_ties_move),
    Intended("Scores that are computed from others follow the factors.", TRAININGS,
             rf"{COLUMNS}|.*: result\.(test\.)?(eval|task_statistics)\..*", is_derived),
    Intended("Python's classes follow the factors.", "fit|fit on", r"(predict|cross_val_score): scores\..*", follows_probabilities),
    Intended("A night compares scores with their factors, so a close verdict may turn.", NIGHTS, ALL_BUT_FAILURES, verdict_turns),
    Intended("A night's exit code follows its verdict.", NIGHTS, "retrain: exit code", follows_verdict),
    Intended("A new run with several lanes has bf16 messages, and embeddings that lag.", "train|pause|hot start|rerun",
             ALL_BUT_FAILURES, has_several_lanes),
    Intended("New lr and fm models have optimisers of their own.", "train|pause|rerun", ALL_BUT_FAILURES, is_linear),
    Intended("Old tasks do not learn their labels a second time.", HOT_STARTS, ALL_BUT_FAILURES, repeats_no_more),
    Intended("Frozen tasks skip their rows, so their optimiser's state stays too.", HOT_STARTS,
             r".*: (digest|decisions\.hot_start\.frozen\.loaded parts)", both_freeze),
    Intended("If the old tasks are frozen, early stopping watches the added one.", HOT_STARTS, ALL_BUT_FAILURES,
             lambda old, new, _: both_freeze(old, new) and says(old, r"early stopping watches \w+, which \S+ freezes")),
    Intended("A changed model learns the source's scores of learnt rows.", HOT_STARTS, ALL_BUT_FAILURES, is_taught),
    added("A hot start warns if its source cannot score the learnt rows.", NIGHTS, r".*: says hot start: the source cannot score these rows .*"),
    Intended("A task skips new rows that lack a class.", HOT_STARTS, ALL_BUT_FAILURES, skips_a_class),
    Intended("A night that adds a task stays hot.", NIGHTS, ALL_BUT_FAILURES,
             lambda old, new, _: says(old, "would learn most old rows a second time") and adds_task(new)),
    Intended("A task keeps at least the source's share of labelled rows, if a task is added or learnt labels are gone.", HOT_STARTS,
             ALL_BUT_FAILURES, keeps_labelled_share),
    Intended("A bundle scores rows that its counters hold as it would score a request.", ".*",
             r"(predict|recommend): (scores\..*|true AUC\..*|says .*counters already cover.*)", scores_covered_rows),
]
PRICES = [
    Price("An undertrained rare task stays as its source was, where the release gives its labels another epoch.", HOT_STARTS,
          r"predict: true AUC\.like", repeats_no_more, 0.035),
    Price("The next nights begin from that model.", r"night \d+", r"predict: true AUC\.like", keeps_weaker_like, 0.025),
    Price("A model that its source has taught is sound, and passes a broken test that the release's weaker model fails.", NIGHTS,
          PUBLISHED, has_only_a_broken_test),
    Price("A task that skips its broken labels stays sound, so the night passes a sound test.", NIGHTS, PUBLISHED,
          lambda old, new, name: skips_a_class(old, new, name) and not tests_no_positive(new)),
    Price("On a test without positive labels the lower scores win, so a factor turns the verdict either way.", NIGHTS,
          rf"{PUBLISHED}|predict: true AUC\..*", lambda old, new, name: tests_no_positive(new) and verdict_turns(old, new, name), 0.035),
]

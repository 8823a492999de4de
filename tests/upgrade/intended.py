"""The intended differences from the last release. After a release, raise RELEASE and empty both lists."""

import re
from collections.abc import Callable
from dataclasses import dataclass

RELEASE = "0.11.0"


@dataclass
class Intended:
    """A difference with its reason. It never excuses a worse outcome (outcomes.py)."""

    reason: str
    steps: str  # a regular expression for the whole name of the step
    facts: str  # the same for the facts that may differ
    applies: Callable  # takes what the step has drawn and the old and the new facts, and looks for the cause itself

    def excuses(self, step, fact, old, new):
        return re.fullmatch(self.steps, step) and re.fullmatch(self.facts, fact) and self.applies(old.drawn, old.facts, new.facts)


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
                and harm.auc_loss <= self.most_auc_loss and self.applies(old.drawn, old.facts, new.facts))


def matching(facts, pattern):
    return {name for name in facts if re.fullmatch(pattern, name)}


def added(reason, steps, facts, is_drawn=lambda drawn: True):
    """An entry for facts that may appear. Those that the release has must stay as they are."""
    return Intended(reason, steps, facts,
                    lambda drawn, old, new: is_drawn(drawn) and all(old[name] == new.get(name) for name in matching(old, facts)))


def has_event_log(drawn):
    return drawn.get("kind") == "option table" or "event-log" in drawn.get("story", "")


def gains_advice(old, new):
    """Whether each warning of the release about uncovered rows still comes, with the same count."""
    return all(any(name.startswith(warning) for name in new) for warning in matching(old, UNCOVERED))


def skips_after_removal(drawn, old, new):
    """Whether the release has trained a changed model on all rows, where a column is retired and rows are now skipped."""
    return ("retired-column" in drawn.get("story", "") and is_changed_model(old)
            and new.get("retrain: decisions.rows.skipped", 0) > 0)


def is_changed_model(facts):
    return facts.get("retrain: decisions.rows.skipped") == 0 and "retrain: decisions.rows.new" not in facts


def refuses_short_list(drawn, old, new):
    return ("short list" in drawn.get("habits", ()) and new.get("retrain: exit code") == 65
            and matching(new, r"retrain: says .*promoted\.csv: this side table has far fewer keys .* cut off"))


REPEATS = r".*: says hot start: (about \d+ of the \d+ training rows are learnt a second time|a feature by which learnt rows).*"
STEADY_LIST = "A table whose share of matches was steady is refused once if it shrinks, because cut tables of members were served."


def keeps_python_warnings(old, new):
    """Whether each warning of the release still comes in the caller's terms, apart from those of absent old labels."""
    def worded(facts):
        names = matching(facts, f".*: says (?!.*({ABSENT_LABELS})).*")
        return {"".join(re.sub(RENAMED, "", name).split()) for name in names}
    return worded(matching(old, f".*({RENAMED}).*")) <= worded(new)


ABSENT_LABELS = r"(the table|\.frame) has no column|no (training )?row has a label|the rows have no labels of"
RENAMED = (r"\S+\.frame|\S+:\d+:\d+: |--set: |data\.train\b|\bX\b|the (joined file|side table|table)"
           r"|(the training|these|that|both) (file|row|table)s?|, with [^;]*(?=; to score a later log)")
UNCOVERED = r".*: says .*rows get no labels from the event log.*"
CACHED_WARNINGS = (r".*: says .*(its values are missing in all files without it|a line repeats the header"
                   r"|is stale for the (first|last) rows|rows as repeats, because).*")

INTENDED = [
    Intended("Python's warnings name arguments in place of temporary files, and add_task expects absent old labels.",
             "fit|fit on|python run", rf".*: says (.*({ABSENT_LABELS}|{RENAMED})|\w+\.\w).*",
             lambda drawn, old, new: keeps_python_warnings(old, new)),
    Intended("add_task works on a drafted regression, which failed for lack of the old label.", "fit on", "add_task: .*",
             lambda drawn, old, new: matching(old, "add_task: says .*rmse is not available.*")
             and new.get("add_task: raises") == "nothing"),
    added("Results have standard errors and counts, because a metric of a few rows looked as solid as any other.",
          ".*", r".*: result\.(test\.)?task_statistics\..*"),
    Intended("A night that removes a feature learns only the new rows, because repeating the others overfitted.",
             r"night \d", "(retrain|predict|recommend): .*", skips_after_removal),
    Intended("A night that changes the model warns of all rows that it repeats, because its samples may miss them.",
             r"night \d", REPEATS, lambda drawn, old, new: is_changed_model(old) and matching(new, REPEATS)),
    Intended("A night warns of days that return after a feature was removed, because they were repeated in silence.",
             r"night \d", REPEATS, lambda drawn, old, new: "retired-column" in drawn.get("story", "") and matching(new, REPEATS)),
    added("A changed model in one pass warns of the files that it reads again, because they were repeated in silence.",
          ".*", r".*: says hot start: the changed model trains again on files .*"),
    Intended(STEADY_LIST, r"night \d", "(retrain|predict|recommend): .*", refuses_short_list),
    added("A night warns of stale counters, because its test's metrics hid them.",
          ".*night.*", r"retrain: says .*the test's metrics assume fresh counters, but .*"),
    added("A training warns of files that seem to be copies, because their rows were learnt twice in silence.",
          ".*", r".*: says .*data\.train: .* seem to be copies of each other.*"),
    added("A training's result says what it has read, because misread logs went unnoticed.",
          ".*", r"(re)?train( \d)?: result\.(test\.)?data\..*"),
    added("A run from the cache gives the warnings of the run that filled it, because a second run looked sound.",
          ".*", CACHED_WARNINGS),
    Intended("The warning of rows that an event log does not cover advises heartbeats, and also comes from the cache.",
             ".*", UNCOVERED, lambda drawn, old, new: has_event_log(drawn) and gains_advice(old, new)),
    added("A run warns if a task has gained labels from its event log, because the share of labels scales its loss.",
          ".*", r".*: says task .* times as many labels as when the run began.*", has_event_log),
    added("A resume warns if it raises a learning rate, because a forgotten --set did that in silence.",
          "rerun", "train 2: says this resume raises the learning rate in train.optimizer .*",
          lambda drawn: drawn["pauses"] and "train.optimizer" in drawn["first"] | drawn["second"]),
    added("A hot start without new rows warns that it compares only 16 features, because corrections were skipped in silence.",
          ".*", r".*: says hot start: .* compared by only the first 16 of their .*"),
]
PRICES = [
    Price(STEADY_LIST, r"night \d", "a sound night is now refused", refuses_short_list),
]

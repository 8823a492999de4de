"""Rewords the messages of `mtps init` and `mtps train`, which name options and files, for callers who pass arguments instead."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Callable, Collection, Sequence
from typing import Optional, Union

_Phrases = Sequence[tuple[str, Union[str, Callable[["re.Match[str]"], str]]]]
_FLAGS = ("quick", "each_class")
_OF_ESTIMATOR = ("label", "user", "item", "group", "time", "ids", "join", "quick")
_OF_INIT = (*_OF_ESTIMATOR, "eval", "session", "event", "goal", "columns", "rows", "each_class", "dates", "drop")
# An option, and its value if that is a placeholder, a quoted text or an order of dates.
_VALUE = r"[A-Z][A-Z=:]+\b|'[^']*'(?:\\''[^']*')*|(?:day|month)_first|(?<=--ids )\S+(?= makes)"
_OPTION = re.compile(rf"(?<![^ (])--([a-z]+(?:-[a-z]+)*)(?: ({_VALUE}))?(:?)")
_QUOTED_SOURCE = re.compile(r"(?<=--fresh --set hot_start\.from=)(?:'[^']*'|\\')+")  # as for a shell
_NEXT_STEP = "next: save the draft with -o FILE"


def _as_set(found: re.Match[str]) -> str:
    """The argument for options of the form --set KEY=JSON."""
    pairs = (option.split("=") for option in found[1].split(" --set ")[1:])
    return f", pass set={ {key: json.loads(value) for key, value in pairs}!r}"


# Patterns and their replacements, in the order in which they apply.
_OF_TRAIN: _Phrases = (
    ("(to train again): `mtps .*", r"\1"),
    ("name another --output", "pass another folder as out"),
    (
        r"--fresh --set hot_start\.from=(.*) --set hot_start\.resize=(pad|cut)",
        r'fresh=True, set={"hot_start.from": "\1", "hot_start.resize": "\2"}',
    ),
    (r"--fresh --set hot_start\.from=(.*)", r'fresh=True, set={"hot_start.from": "\1"}'),
    ("--fresh", "fresh=True"),
    (r"add --set (train\.early_stop)=null", r"pass set={'\1': None}"),
    (r"add --set (data\.valid\.fraction)=([\d.]+)", r"pass set={'\1': \2}"),
    (r", add((?: --set data\.[a-z.]+=[\w.]+)+)$", _as_set),
    ("--run-dir NEW", "another run_dir"),
    ("run `mtps eval` on later files", "call evaluate() on later rows"),
    ("run `mtps init` again", "call mtps.init() again"),
)
# An estimator has rows instead of files, and makes its hot starts itself.
_OF_FITTING: _Phrases = (
    (r"start without hot_start\.from", "call fit()"),
    (r"list their files in data\.train\.files", "pass them as X"),
    (r"list only the new files in data\.train, (set data\.time if the files are rewritten, )?", "pass only new rows, "),
    (r"\S+\.frame (has no column .*) in all files without it", r"the table \1"),
    ("or without the hot start", "or call fit()"),
    ("train once without --hot|run `mtps init` again on the whole log", "call fit() on the whole log"),
    ("or use --follow", "or call partial_fit() more often"),
    (r" \(`mtps data head` shows the data's\)| with `mtps data head`", ""),
    ("`mtps weights RUN` fits the feed's weights again, and (.*) what else helps", r"\1 what helps"),
    (r" and move the old run aside \(.*?\)|; for a hot start from its embeddings, add --fresh .*", ""),
    ("add --fresh (to|for) ", r"pass another run_dir \1 "),
    (r"add (\S+) to hot_start\.exclude", r"pass set={'hot_start.exclude': ['\1']}"),
    (r"\bset (\w+(?:\.\w+)+): true\b", r"pass set={'\1': True}"),
    (r"\bset (\w+(?:\.\w+)+): (continued|both|always)\b", r"pass set={'\1': '\2'}"),
    ("or --fresh, ", "or another run_dir, "),
    ("run `mtps eval` on later files", "call score() on later rows"),
    ("with mtps config show", "in config_"),
    ("mtps config show prints", "config_ shows"),
    ("in the training files", "in the training rows"),
    ("in these files", "in these rows"),
    ("new to that file(.*) in both files", r"new to that table\1 in both tables"),
    *_OF_TRAIN,
)
_OF_EMBEDDINGS = (("name more files with --data, or list the ids with --ids", "pass more rows as data, or pass ids"),)


def for_train(text: str) -> str:
    return _replace(text, _OF_TRAIN)


def for_compare(text: str) -> str:
    """The command in the hint about validation rows becomes the keys that it adds."""
    purpose, _, command = text.partition("training rows, run: mtps compare ")
    if not command:
        return for_train(text)
    added = (word.split("=", 1) for word in shlex.split(command) if word.startswith("data.valid."))
    keys = ", ".join(f'"{key}": {value}' for key, value in added)
    return f"{purpose}training rows, pass set={{{keys}}}"


def for_fitting(text: str) -> str:
    return _replace(text, _OF_FITTING)


def for_embeddings(text: str) -> str:
    return _replace(text, _OF_EMBEDDINGS)


def _replace(text: str, phrases: _Phrases) -> str:
    text = _QUOTED_SOURCE.sub(lambda found: shlex.split(found[0])[0], text)
    for pattern, replacement in phrases:
        text = re.sub(pattern, replacement, text)
    return text


def for_init(text: str) -> str:
    return "next: pass the draft to mtps.train()" if _NEXT_STEP in text else _with_arguments(text, _OF_INIT)


def for_estimator(text: str) -> Optional[str]:
    """None for the warning about test rows, because an estimator sets none aside, and for its own next step."""
    is_needless = "the draft has no evaluation rows" in text or _NEXT_STEP in text
    return None if is_needless else _with_arguments(text, _OF_ESTIMATOR)


def _with_arguments(text: str, own: Collection[str]) -> str:
    """own: the caller's arguments. Any other needs a call of mtps.init()."""

    def reword(found: re.Match[str]) -> str:
        name, value, colon = found[1].replace("-", "_"), found[2] or "", found[3]
        if name not in _OF_INIT:
            return found[0]
        if colon and not value:  # the place of an error
            return name + colon
        if name in _FLAGS:
            value = "True"
        elif value and not re.fullmatch("[A-Z]+", value):  # a plain placeholder stays bare
            value = repr(shlex.split(value)[0])
        argument = f"{name}={value or '...'}"
        return (argument if name in own else f"mtps.init({argument})") + colon

    return _OPTION.sub(reword, text)

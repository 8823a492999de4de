"""Puts the program's advice, which names commands and options, in terms of Python.

The program marks the words that suit only the shell with the name of a remedy (common/base/log_cause.h). The tables
here have Python's words for each. Options and assignments to keys are translated by their syntax."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Collection, Mapping
from typing import Optional

from mtps import notices

_FLAGS = ("quick", "each_class")
_OF_ESTIMATOR = ("label", "user", "item", "group", "time", "ids", "join", "quick")
_OF_READING = ("columns", "rows", "dates", "encoding")
_OF_INIT = (*_OF_ESTIMATOR, *_OF_READING, "eval", "session", "event", "goal", "each_class", "drop")
# An option, and its value if that is a placeholder, a quoted text or an order of dates.
_VALUE = r"[A-Z][A-Z=:]+\b|'[^']*'(?:\\''[^']*')*|(?:day|month)_first|(?<=--ids )\S+(?= makes)"
_OPTION = re.compile(rf"(?<![^ (])--([a-z]+(?:-[a-z]+)*)(?: ({_VALUE}))?(:?)")
_SETS = re.compile(r"(add|run:|--fresh) ?((?: --set (?:'[^']*'|\\'|[^\s',;]|,(?=\S))+)+)")

_OF_TRAIN = {
    "COMMAND": "",
    "DRAFT_AGAIN": "call mtps.init() again on the whole log",
    "EVALUATE": "call evaluate() on later rows",
    "MORE_IDS": "pass more rows as data, or pass ids",
    "OUTPUT": "pass another folder as out",
}
# An estimator has rows instead of files, and makes its hot starts itself.
_OF_FITTING = {
    **_OF_TRAIN,
    "DRAFT_AGAIN": "call fit() on the whole log",
    "EVALUATE": "call score() on later rows",
    "FOLLOW": "train on newer rows, or call partial_fit() more often if items are short-lived",
    "HOT_START": "",
    "MOVES_ASIDE": "",
    "NEW_ROWS": "pass them as X",
    "ONE_EPOCH": "train for one epoch on new rows, or call fit()",
    "ONLY_NEW_ROWS": "pass only new rows",
    "SEE_CONFIG": "in config_",
    "SEE_ROWS": "",
    "WEIGHTS": "docs/serve/retrieval.md says what helps",
    "WHOLE_LOG": "call fit() on the whole log",
}


def _with_remedies(text: str, own: Mapping[str, str]) -> str:
    for words, name in notices.remedies().items():
        text = text.replace(words, own.get(name, words))
    return text


def _literal(value: str) -> str:
    """A value of --set as Python writes it."""
    try:
        return repr(json.loads(value))
    except ValueError:
        return json.dumps(value, ensure_ascii=False)


def _as_set(found: re.Match[str]) -> str:
    pairs = (word.partition("=") for word in shlex.split(found[2])[1::2])
    keys = ", ".join(f'"{key}": {_literal(value)}' for key, _, value in pairs)
    return f"{'--fresh,' if found[1] == '--fresh' else 'pass'} set={{{keys}}}"


def _with_device(text: str) -> str:
    return re.sub(r"--device (cpu|cuda)", r'device="\1"', text.replace("add --device", "pass --device"))


def for_train(text: str) -> str:
    text = _SETS.sub(_as_set, _with_device(_with_remedies(text, _OF_TRAIN)))
    text = re.sub(r"\S*mtps/vectors/\w+/\S+\.frame(?=: the model has no table)", "embeddings", text)
    text = re.sub(r" Rename the file, or add table/\S+ to hot_start\.exclude", "", text)
    text = re.sub(r"name each file after its table, as in (\S+)\.parquet", r"name a table, such as '\1'", text)
    return text.replace("--fresh", "fresh=True").replace("--run-dir NEW", "another run_dir")


def for_fitting(text: str) -> str:
    text = re.sub(r"add (\S+) to (hot_start\.exclude)", r"pass set={'\2': ['\1']}", _with_remedies(text, _OF_FITTING))
    text = re.sub(r"\bset (\w+(?:\.\w+)+): (true|continued|both|always)\b", r"add --set \1=\2", text)
    text = _with_device(text)
    return _SETS.sub(_as_set, text).replace("add --fresh", "pass another run_dir").replace("--fresh", "another run_dir")


def for_init(text: str) -> str:
    return _with_arguments(_with_remedies(text, {"NEXT_STEP": "pass the draft to mtps.train()"}), _OF_INIT)


def for_estimator(text: str) -> Optional[str]:
    """None for the warning about test rows, because an estimator sets none aside, and for its own next step."""
    is_needless = any(name in ("TEST_ROWS", "NEXT_STEP") for words, name in notices.remedies().items() if words in text)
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

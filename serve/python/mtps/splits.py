"""Lets the rows that a caller passes replace the split with which a draft has divided its own rows."""

from __future__ import annotations

import fnmatch
import glob
import os
import re
import warnings
from collections.abc import Mapping
from typing import Any, Optional

from mtps import models, notices
from mtps.config import Setup, assign, find, stored_settings, texts, unresolved

Keys = Mapping[str, Any]
_TRAIN, _EVAL, _VALID = "data.train.where", "data.eval.where", "data.valid.where"
_FORMAT, _HOLDOUT = "data.eval.format", "data.holdout"
_ASSUMED = "ASSUMED_SPLIT"  # the cause of the warning that a filter is taken for the split of a draft


def for_run(setup: Setup, folder: str, fresh: bool, of_estimator: Optional[Keys]) -> list[str]:
    """The further arguments of a training in this folder. A begun run can change only its test rows.

    of_estimator: the result of for_estimator()"""
    keys = {**_replaced(setup), **(of_estimator or {})}
    stored = stored_settings(folder) if keys and not fresh and models.checkpoint_of(folder) else {}
    for key in _TRAIN, _VALID:
        if key in keys and _has_filters(stored, setup, [key], ["train"]):
            _warn(f"the run in {folder}", key, "run_dir")
            keys = {} if of_estimator else {name: value for name, value in keys.items() if name != key}
    _say_if_assumed(setup, keys)
    return _words(keys)


def for_comparison(setup: Setup, folder: str) -> list[str]:
    """The same for a comparison. All its runs must have the same rows, so a begun one keeps its test rows too."""
    keys = _replaced(setup)
    runs = glob.glob(os.path.join(glob.escape(folder), "cells", "*", "seed-*")) if keys else []
    if any(_has_filters(stored_settings(run), setup, list(keys), ["train", "eval", "valid"]) for run in runs):
        _warn(f"the comparison in {folder}", " and ".join(keys), "out")
        return []
    _say_if_assumed(setup, keys)
    return _words(keys)


def for_estimator(setup: Setup, keeps_run: bool) -> dict[str, Any]:
    """The keys with which an estimator learns all rows. A run that is kept gets its metrics from a holdout."""
    if not keeps_run and _is_drafted(setup, _HOLDOUT, "=="):  # an earlier call has kept its run
        return {_HOLDOUT: None}
    if _EVAL in _replaced(setup) or not (_is_drafted(setup, _TRAIN, "!=") and _is_drafted(setup, _EVAL, "==")):
        return {}
    holdout = {_HOLDOUT: find(setup.settings, _EVAL)} if keeps_run and not setup.sets(_HOLDOUT) else {}
    return {_TRAIN: None, "data.eval": None, **holdout}


def without_made_holdout(settings: Keys, written: Keys) -> dict[str, None]:
    """The keys that remove the holdout that for_estimator() has made of the test in the parameter `config`."""
    test = find(written, _EVAL)
    return {_HOLDOUT: None} if _hashed(test, "==") and find(settings, _HOLDOUT) == test else {}


def for_scoring(folder: str) -> list[str]:
    """The arguments that score a run's whole test. Its checkpoint has the split if the run had finished before
    that was replaced."""
    stored = stored_settings(folder)
    if find(stored, _EVAL) or not str(find(stored, _TRAIN)).startswith("hash(") or not _files(stored, "eval"):
        return []
    return _words({_EVAL: None, "data.eval.files": _files(stored, "eval"), _FORMAT: find(stored, _FORMAT)})


def expect_no_header() -> None:
    """For a call that takes its configuration from a run, which has not kept the header of its draft."""
    notices.expect(_ASSUMED)


def say_if_untested(folder: str, written: Keys, own: Keys) -> None:
    """For a kept run of an estimator: says so if it has no test, because for_estimator() has removed that earlier.

    written: the estimator's parameter `config`
    own: the caller's overrides"""
    test = find(written, _HOLDOUT) or find(written, _EVAL)
    if not _hashed(test, "==") or any(key in own and not own[key] for key in (_HOLDOUT, "data.eval")):
        return
    stored = stored_settings(folder)
    if not find(stored, _HOLDOUT) and not _files(stored, "eval"):
        notices.say(
            f"the run in {folder} has no test metrics, because an earlier call has removed the draft's split; "
            f"to get them from the next call with a run_dir, pass set={ {_HOLDOUT: test}!r}"
        )


def _say_if_assumed(setup: Setup, keys: Keys) -> None:
    """Names the filters that these keys remove, if the caller may have written them."""
    removed = [key for key in (_TRAIN, _EVAL) if key in keys or key.removesuffix(".where") in keys]
    if removed and not setup.has_draft_header:
        notices.say(
            f"the filter in {' and '.join(removed)} looks like the split of a draft, "
            "so it does not apply to the rows that you passed; "
            "to keep a filter of your own, put its whole condition in parentheses",
            _ASSUMED,
        )


def _replaced(setup: Setup) -> dict[str, Any]:
    """The filters that would cut the passed rows, each with the value None."""
    dropped = [_VALID] if setup.has_drafted_validation and _is_apart(setup.settings, "valid") else []
    if _is_apart(setup.settings, "eval"):
        if setup.passes("eval") and _is_drafted(setup, _EVAL, "=="):
            dropped.append(_EVAL)
        # While the test is a tenth of the draft's rows, the filter must keep those out of any training rows.
        is_test_whole = _EVAL in dropped or not find(setup.settings, _EVAL)
        if is_test_whole and setup.passes("train") and _is_drafted(setup, _TRAIN, "!="):
            dropped.append(_TRAIN)
    return dict.fromkeys(dropped)


def _is_drafted(setup: Setup, key: str, operator: str) -> bool:
    """Whether the filter is one that `mtps init` writes: it hashes several columns, or the group.

    People also hash the group, to test on new users, so that form needs the draft's header. Only this rule removes
    filters. If a split stays and cuts other test files, common/config/stray_split.c warns, whoever wrote it."""
    if setup.sets(key):
        return False
    if not (hashed := _hashed(find(setup.settings, key), operator)):
        return False
    is_group = hashed.strip("`") == str(find(setup.settings, "data.group")).strip("`")
    return hashed.startswith("concat(") or (is_group and setup.has_draft_header)


def _hashed(condition: Any, operator: str) -> Optional[str]:
    """The X of a condition that is just `hash(X) % 10 OPERATOR DIGIT`."""
    found = re.fullmatch(rf"hash\((.*)\) % 10 {operator} \d", str(condition))
    return found[1] if found and not re.search(r"\b(and|or)\b", re.sub("`[^`]*`", "", found[1])) else None


def _is_apart(settings: Keys, role: str) -> bool:
    """Whether the role has files, and none of them is a training file."""
    own, train = ([os.path.realpath(x) for x in _files(settings, name)] for name in (role, "train"))
    return bool(own) and not any(_covers(a, b) or _covers(b, a) for a in own for b in train)


def _files(settings: Keys, role: str) -> list[str]:
    return texts(find(settings, f"data.{role}.files") or ())


def _covers(pattern: str, path: str) -> bool:
    return path == pattern or fnmatch.fnmatchcase(path + "/", pattern + "/*")


def _has_filters(stored: Keys, setup: Setup, filters: list[str], roles: list[str]) -> bool:
    """Whether a run has applied the call's filters to the call's files, which may have moved."""

    def names(settings: Keys) -> list[str]:
        return [os.path.basename(path) for role in roles for path in _files(settings, role)]

    same = (unresolved(find(stored, key) or "") == unresolved(find(setup.settings, key)) for key in filters)
    return all(same) and names(stored) == names(setup.settings)


def _warn(subject: str, key: str, argument: str) -> None:
    warnings.warn(
        f"{subject} began with the draft's split in {key}, so it still leaves out some of the rows that you passed; "
        f"to use them all, pass another {argument}",
        stacklevel=2,
    )


def _words(keys: Keys) -> list[str]:
    return [word for key, value in keys.items() for word in assign(key, value)]

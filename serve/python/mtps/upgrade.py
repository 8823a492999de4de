"""Reads the pickles and the ids of calls that earlier releases have stored.

It is this package's part of common/upgrade. Old pickles also import mtps_infer._names.Tasks."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any


def estimator_state(stored: Mapping[str, Any]) -> dict[str, Any]:
    from mtps.validation import Findings  # it imports mtps.run, which imports this module

    added: dict[str, Any] = {"random_state": None}
    if "model_" in stored:
        added.update(_trained_set=dict(stored["set"] or {}), _trained_sides=None, _tables={}, _row_weights={})
        added.update(_findings=Findings({}, {}), _learnt_files=[])
    return {**added, **stored}


def run_state(stored: Mapping[str, Any]) -> dict[str, Any]:
    """The first pickles have only a `_path`, and do not know their model."""
    return {"_place": stored.get("_path"), "_pickled_model": None, **stored}


def as_drafted(written: Mapping[str, Any]) -> dict[str, Any]:
    """The written keys as earlier drafts had them. The id of such a draft's call is a hash of these."""
    return {"version": 2, **written}


def as_in_dict(written: Mapping[str, Any], stored_ids: list[str]) -> Mapping[str, Any]:
    """The written keys of a dict as the release that has stored these ids saw them. Earlier ones stored two ids."""
    return {"version": 1, **written} if len(stored_ids) <= 2 else written

"""Adapts a draft of `mtps init` to what the caller of Estimator.fit() expects."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from mtps import labels
from mtps.config import find

SQUARED_ERROR: dict[str, Any] = {"loss": "mse", "standardize": True}


def without_test_rows(settings: Mapping[str, Any]) -> dict[str, Any]:
    """The keys that remove the draft's split, because the caller has set the test rows aside already."""
    return dict.fromkeys(("data.eval", "data.train.where") if find(settings, "data.eval") else ("data.holdout",))


def regression_keys(settings: Mapping[str, Any], columns: Mapping[str, str], wants_means: bool) -> dict[str, Any]:
    """The keys with which these tasks predict the values of their columns. A draft takes any two values for classes.

    wants_means: also replace log_mse, which does not aim at the squared error"""
    changes: dict[str, Any] = {}
    for name, column in columns.items():
        task = settings["tasks"][name]
        has_classes = task["loss"] == "bce" and labels.column_of(task["label"]) != column
        if has_classes or (wants_means and task["loss"] == "log_mse"):
            changes.update({f"tasks.{name}.{key}": value for key, value in {"label": column, **SQUARED_ERROR}.items()})
        if has_classes and find(settings, "train.early_stop"):
            changes.update({"train.early_stop.task": name, "train.early_stop.metric": "rmse"})
    return changes

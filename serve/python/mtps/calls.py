"""Finds the run directory of a train() call that names none."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from typing import Any

from mtps.config import Setup

ID = "call.id"  # file in a run directory that identifies the settings of its train() call


def folders(setup: Setup) -> Iterator[str]:
    """Those of runs/NAME, runs/NAME-2, ... that are unused or have a run of this call."""
    number = 0
    while True:
        number += 1
        folder = os.path.join("runs", setup.name + (f"-{number}" if number > 1 else ""))
        if not os.path.exists(folder) or (setup.has_made(_ids_of(folder)) and not _has_mixed_rates(folder)):
            yield folder


def write_id(folder: str, setup: Setup) -> None:
    """A run keeps the id of the call that made it."""
    if not _ids_of(folder):
        with open(os.path.join(folder, ID), "w", encoding="ascii") as file:
            file.write(" ".join(setup.ids()))


def _ids_of(folder: str) -> list[str]:
    """Empty if the command line has made the folder."""
    try:
        with open(os.path.join(folder, ID), encoding="ascii") as file:
            return file.read().split()
    except OSError:
        return []


def _decisions(folder: str) -> dict[str, Any]:
    """Empty for a run that has stored none."""
    try:
        with open(os.path.join(folder, "decisions.json"), encoding="utf-8") as file:
            return dict(json.load(file)["decisions"])
    except (OSError, ValueError):
        return {}


def _has_mixed_rates(folder: str) -> bool:
    """A run that was resumed with other learning rates is the result of no single call."""
    return any("train.rate_changes" in _decisions(os.path.join(folder, part)) for part in ("", "holdout", "pretrain"))

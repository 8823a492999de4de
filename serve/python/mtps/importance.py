"""Measures the importance of each column on an eval_set. That takes longer than the training, so it waits until asked."""

from __future__ import annotations

import json
import math
import os
import threading
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Optional

from mtps import frames, inputs, sides
from mtps.config import assign, find, source_keys
from mtps.program import call, without_warnings
from mtps_infer import _files


def _is_stored_table(path: str) -> bool:
    return path.startswith(".cache/") and path.endswith(frames.SUFFIX)


class Drops(Mapping[str, float]):
    """Each column's mean importance over the tasks. A task whose rows have one class has no AUC, and does not count.

    It holds the stored tables until it is first read. A pickle or a copy is a dict, and so has none of their rows."""

    def __init__(
        self,
        checkpoint: Mapping[str, bytes],
        options: Sequence[str],
        files: list[str],
        settings: Mapping[str, Any],
        tasks: Sequence[str],
        progress: Optional[bool],
    ) -> None:
        """options: those with which the checkpoint scores other rows"""
        keys = {"data.holdout": None, "data.eval": None, **source_keys("data.eval", files)}
        self._options = [*options, *(word for key, value in keys.items() for word in assign(key, value))]
        self._checkpoint, self._tasks, self._progress = checkpoint, tasks, progress
        read = [("", files), *sides.of_settings(settings)]
        # The caller's own files and commands may give other rows later. A side table without files has a command.
        waits = all(paths and all(map(_is_stored_table, paths)) for _, paths in read) and not find(settings, "data.command")
        self._tables = sides.read_tables(read) if waits else {}
        self._lock = threading.Lock()
        self._measured = None if waits else self._measure()

    @property
    def _figures(self) -> dict[str, float]:
        with self._lock:
            if self._measured is None:
                self._measured, self._tables = self._measure(), {}
            return self._measured

    def _measure(self) -> dict[str, float]:
        with _files.scratch() as folder:
            checkpoint = os.path.join(folder, "checkpoint")
            _files.write(checkpoint, self._checkpoint)
            _files.write(folder, self._tables)
            words = ["importance", "--columns", "--json", f"--ckpt={checkpoint}", *self._options]
            words += assign("data.cache", folder) if self._tables else []
            # The training has warned of these rows.
            measured = json.loads(call(words, self._progress, folder if self._tables else None, without_warnings))
        drops = {}
        for entry in measured["columns"]:
            known = [own["drop"] for task, own in entry["tasks"].items() if task in self._tasks and "drop" in own]
            drops[entry["column"]] = sum(known) / len(known) if known else math.nan
        return drops

    def __getitem__(self, column: str) -> float:
        return self._figures[column]

    def __iter__(self) -> Iterator[str]:
        return iter(self._figures)

    def __len__(self) -> int:
        return len(self._figures)

    def __reduce__(self) -> tuple[Any, ...]:
        return dict, (self._figures,)


def of_columns(drops: Mapping[str, float], columns: Sequence[str]) -> list[float]:
    """A struct gets the sum over its members, and a column that the model does not read gets 0."""
    known = {*columns}
    members = [name for name in drops if name not in known]
    return [drops.get(column, 0) + sum(drops[x] for x in members if inputs.holds(column, x)) for column in columns]

"""Displays the program's log while it runs, in a terminal or in a notebook."""

from __future__ import annotations

import datetime
import html
import sys
import time
from typing import Any, Optional


class Progress:
    """Shows only errors."""

    def add(self, level: str, topic: str, text: str, share: Optional[float] = None) -> None:
        if level == "E":
            print(_line(topic, text), file=sys.stderr)

    def close(self) -> None:
        pass


class Lines(Progress):
    """Prints every line. In a terminal, each progress line overwrites the previous one."""

    def __init__(self) -> None:
        self.moving = False

    def add(self, level: str, topic: str, text: str, share: Optional[float] = None) -> None:
        step = sys.stderr.isatty() and share is not None
        up = "\033[1A\033[2K" if step and self.moving else ""
        print(up + _line(topic, text), file=sys.stderr)
        self.moving = step


class Notebook(Progress):
    """A cell output that updates in place: a progress bar, errors and the latest line of each topic."""

    def __init__(self, display: Any) -> None:
        self.latest: dict[str, str] = {}
        self.errors: list[str] = []
        self.share: Optional[float] = None
        self.steps: list[tuple[float, float]] = []  # (share, when) of the first and the latest
        self.shown = display(self, display_id=True)

    def add(self, level: str, topic: str, text: str, share: Optional[float] = None) -> None:
        if level == "E":
            self.errors.append(_line(topic, text))
        else:
            # "click  auc 0.75 ..." is kept separately for each task
            task = text.split(" ", 1)[0] if topic in ("valid", "eval") else ""
            self.latest[f"{topic} {task}"] = _line(topic, text)
        self.share = self.share if share is None else share
        if share is not None and topic == "train":
            self.steps = [*self.steps[:1], (share, time.monotonic())]
        self.shown.update(self)

    def close(self) -> None:
        self.share = None
        self.shown.update(self)

    def _left(self) -> str:
        if len(self.steps) < 2 or self.steps[1][0] <= self.steps[0][0]:
            return ""
        (first, began), (share, now) = self.steps
        seconds = round((now - began) / (share - first) * (1 - share))
        return f"{datetime.timedelta(seconds=seconds)} left"

    def _repr_html_(self) -> str:
        bar = ""
        if self.share is not None:
            bar = f'<progress value="{self.share:.4f}" style="width:70%"></progress> {self._left()}'
        wanted = ("prepare", "train", "valid", "eval", "")
        lines = [line for key, line in self.latest.items() if key.split(" ")[0] in wanted]
        return f"{bar}<pre>{html.escape(chr(10).join(self.errors + lines))}</pre>"

    def __repr__(self) -> str:
        return "\n".join(self.latest.values())


def _line(topic: str, text: str) -> str:
    return f"{topic:8} {text}" if topic else text


def open_progress(wanted: bool) -> Progress:
    if not wanted:
        return Progress()
    python = sys.modules.get("IPython")
    shell = python.get_ipython() if python else None
    if shell is not None and hasattr(shell, "kernel"):
        from IPython.display import display

        return Notebook(display)
    return Lines()

"""Runs the mtps program: returns its output, raises its errors, shows its progress and stops it."""

from __future__ import annotations

import contextlib
import json
import os
import re
import shutil
import signal
import sys
from collections.abc import Callable, Iterable, Sequence
from typing import Any, Optional

from mtps import notices, per_call, processes
from mtps.progress import Progress, open_progress

PACKAGED = os.path.join(os.path.dirname(__file__), "native", "bin", "mtps")  # only the wheel has it
_ENTRY = re.compile(r"\d\d:\d\d:\d\d\.\d{3} ([A-Z]) \S+ +(\S+) +(.*)")  # of the log: level, topic and text

Reword = Callable[[str], Optional[str]]  # None leaves the line out
_Record = dict[str, str]  # a line of MTPS_CAUSES=json (common/base/log_cause.h)


class Error(Exception):
    """A failure of mtps, with its message (`text`), `hint` and exit `code` (docs/reference/commands.md)."""

    _absent_columns: Sequence[str] = ()  # the columns that the program has missed in the data

    def __init__(self, text: str, hint: str = "", code: int = 64) -> None:
        super().__init__(f"{text} ({hint})" if hint else text)
        self.text, self.hint, self.code = text, hint, code

    def _with_hint(self, hint: str) -> Error:
        other = Error(self.text, hint, self.code)
        other._absent_columns = self._absent_columns
        return other


class DataError(Error, ValueError):
    """Rows that cannot be learnt, for which scikit-learn expects a ValueError."""


def find() -> str:
    """The path of the mtps program: MTPS_PROGRAM, else the wheel's own, else the one in PATH."""
    named = os.environ.get("MTPS_PROGRAM")
    path = shutil.which(named) if named else shutil.which(PACKAGED) or shutil.which("mtps")
    if path:
        return path
    if named:
        raise Error(f"MTPS_PROGRAM: {named} is not an executable file", "set it to the path of the mtps program")
    raise Error("the mtps program was not found", "add its folder to PATH, or set MTPS_PROGRAM to its path")


def import_pandas() -> Any:
    try:
        import pandas
    except ImportError:
        raise Error("pandas is not installed, but results are returned as pandas DataFrames", "pip install pandas", 1) from None
    return pandas


def is_address(path: str | os.PathLike[str]) -> bool:
    """Whether the path is an address such as s3://bucket/key."""
    return re.match(r"[A-Za-z][A-Za-z0-9+.-]*:/", os.fspath(path)) is not None


def absolute(path: str | os.PathLike[str]) -> str:
    """The path for a program that runs in another folder. An address stays as it is."""
    return os.fspath(path) if is_address(path) else os.path.abspath(path)


def program_environment() -> dict[str, str]:
    """The environment in which the program reads Parquet files and checks ONNX with this Python."""
    return {**os.environ, "MTPS_PYTHON": os.environ.get("MTPS_PYTHON") or sys.executable or "python3"}


def without_warnings(line: str) -> Optional[str]:
    """The Reword of a query whose warnings are those of the training, or are about keys that are only tried."""
    entry = _ENTRY.match(line)
    return None if line.startswith("warning: ") or (entry and entry[1] == "W") else line


@notices.once()
def call(
    words: Sequence[str], progress: Optional[bool] = False, home: Optional[str] = None, reword: Reword = str
) -> str:
    """Runs `mtps WORDS` and returns its standard output.

    progress: True or None shows the log; False shows only warnings
    home: the working directory; by default the current one
    reword: changes each line of the log and of the error

    An interrupt (Ctrl-C, the stop button) sends SIGTERM: the program saves a checkpoint, from
    which the same call later resumes. A second interrupt kills it."""
    environment = {**per_call.value("environment", program_environment), "MTPS_PROGRESS": "json", "MTPS_CAUSES": "json"}
    command = [os.path.abspath(per_call.value("program", find)), *words]
    with contextlib.closing(open_progress(progress is not False)) as shown:
        with processes.running(command, environment, home) as process:
            messages, errors = _read_log(process.log(), shown, reword)
            code, output = process.code, process.output()
    if code:
        raise _error(errors, messages, code, reword)
    return output


def _share(line: str) -> Optional[float]:
    """The fraction done, if the line is one of MTPS_PROGRESS=json."""
    try:
        record = json.loads(line)
        return float(record["done"] / record["total"])
    except (ValueError, TypeError, KeyError, ZeroDivisionError):
        return None


def _record(line: str) -> _Record:
    """Empty unless the line is such a record."""
    try:
        record = json.loads(line)
    except ValueError:
        return {}
    return record if isinstance(record, dict) and "text" in record else {}


def _read_log(stderr: Iterable[bytes], shown: Progress, reword: Reword) -> tuple[list[str], list[_Record]]:
    """Shows the log. Returns the lines without a timestamp, and the errors."""
    messages, errors = [], []
    announced: Optional[float] = None  # the share of the work that the next line reports
    for raw in stderr:
        written = raw.decode("utf-8", "replace").rstrip("\n")
        if record := _record(written):
            if "hint" in record:
                errors.append(record)
            elif "remedy" in record:
                notices.remedies()[record["text"]] = record["remedy"]
            else:
                notices.hear_cause(record["cause"], record["subject"], record["text"])
            continue
        if notices.is_left_out(written) or (line := reword(written)) is None:
            continue
        share, announced = announced, _share(line)
        if announced is not None:
            continue
        if entry := _ENTRY.match(line):
            _show(shown, entry[1], entry[2], entry[3], share)
            continue
        messages.append(line)
        if not line.startswith(("error: ", "hint: ")):
            warns = line.startswith("warning: ")
            _show(shown, "W" if warns else "I", "", line.removeprefix("warning: "), share)
    return messages, errors


def _show(shown: Progress, level: str, topic: str, text: str, share: Optional[float]) -> None:
    if level == "W":
        notices.say(text)
    else:
        shown.add(level, topic, text, share)


def _error(errors: list[_Record], messages: list[str], code: int, reword: Reword) -> Error:
    """A program that has crashed or aborted gives no record, so its last messages stand in."""

    def joined(key: str) -> str:
        return "; ".join(notices.of_error(reword(error[key]) or error[key]) for error in errors if error[key])

    ending = f"was ended by {signal.Signals(-code).name}" if code < 0 else f"ended with exit code {code}"
    last = " ".join(line.removeprefix("error: ") for line in messages[-3:])
    error = Error(joined("text") or last or f"mtps {ending}", joined("hint"), 128 - code if code < 0 else code)
    error._absent_columns = [record["subject"] for record in errors if record["cause"] == "ABSENT_COLUMN"]
    return error

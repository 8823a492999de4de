"""Runs the mtps program: returns its output, raises its errors, shows its progress and stops it."""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from typing import IO, Any, Optional

from mtps import notices
from mtps.progress import Progress, open_progress

_STOP_S = 60  # time for a stopped run to save its checkpoint
_STOPPED = 75  # exit code: the last message says so, and is not marked as an error
PACKAGED = os.path.join(os.path.dirname(__file__), "native", "bin", "mtps")  # only the wheel has it
_ENTRY = re.compile(r"\d\d:\d\d:\d\d\.\d{3} ([A-Z]) \S+ +(\S+) +(.*)")  # of the log: level, topic and text

Reword = Callable[[str], Optional[str]]  # None leaves the line out
_Cause = tuple[str, str, str]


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
    command = [os.path.abspath(find()), *words]
    if shutil.which("setpriv"):  # training must not outlive a killed notebook kernel
        command = ["setpriv", "--pdeathsig", "TERM", *command]
    shown = open_progress(progress is not False)
    with tempfile.TemporaryFile() as output:
        # In its own session, the child gets a Ctrl-C only through _stop.
        child = subprocess.Popen(
            command,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.PIPE,
            env={**program_environment(), "MTPS_PROGRESS": "json", "MTPS_CAUSES": "json"},
            cwd=home,
            start_new_session=True,
        )
        assert child.stderr
        try:
            messages, causes = _read_log(child.stderr, shown, reword)
            code = child.wait()
        except BaseException:
            _stop(child)
            raise
        finally:
            child.stderr.close()
            shown.close()
        if code:
            error = _error(messages, code)
            error._absent_columns = [subject for cause, subject, _ in causes if cause == "ABSENT_COLUMN"]
            raise error
        output.seek(0)
        return output.read().decode("utf-8", "surrogateescape")


def _share(line: str) -> Optional[float]:
    """The fraction done, if the line is one of MTPS_PROGRESS=json."""
    try:
        record = json.loads(line)
        return float(record["done"] / record["total"])
    except (ValueError, TypeError, KeyError, ZeroDivisionError):
        return None


def _cause(line: str) -> Optional[_Cause]:
    """The cause, the subject and the text of a later message, if the line is one of MTPS_CAUSES=json.

    Without such lines, all warnings are shown."""
    try:
        record = json.loads(line)
        return record["cause"], record["subject"], record["text"]
    except (ValueError, TypeError, KeyError):
        return None


def _read_log(stderr: IO[bytes], shown: Progress, reword: Reword) -> tuple[list[str], list[_Cause]]:
    """Shows the log. Returns the lines without a timestamp, which include the error and its hint, and all causes."""
    messages, causes = [], []
    announced: Optional[float] = None  # the share of the work that the next line reports
    for raw in stderr:
        written = raw.decode("utf-8", "replace").rstrip("\n")
        if cause := _cause(written):
            causes.append(cause)
            notices.hear_cause(*cause)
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
    return messages, causes


def _show(shown: Progress, level: str, topic: str, text: str, share: Optional[float]) -> None:
    if (own := notices.to_show(text) if level == "W" else text) is not None:
        shown.add(level, topic, own, share)


def _stop(child: subprocess.Popen[bytes]) -> None:
    """Asks the child to stop. A second interrupt while it saves its checkpoint kills it."""
    child.send_signal(signal.SIGTERM)
    try:
        child.communicate(timeout=_STOP_S)  # keeps reading, as a full pipe would block it
    except (KeyboardInterrupt, subprocess.TimeoutExpired):
        child.kill()
        child.wait()


def _error(messages: list[str], code: int) -> Error:
    found: dict[str, str] = {}
    for line in messages:
        key, colon, text = line.partition(": ")
        if colon and key in ("error", "hint"):
            text = notices.of_error(text)
            found[key] = f"{found[key]}; {text}" if key in found else text
    if code == _STOPPED:
        messages = [line for line in messages if not line.startswith("hint: ")][-1:]
    text = found.get("error") or " ".join(messages[-3:])
    if code < 0:
        name = signal.Signals(-code).name
        return Error(text or f"mtps was ended by {name}", found.get("hint", ""), 128 - code)
    return Error(text or f"mtps ended with exit code {code}", found.get("hint", ""), code)

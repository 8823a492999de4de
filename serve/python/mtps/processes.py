"""Starts and stops the processes that run the program's commands.

A call of the package has many short commands, and each would spend most of its time on loading the program. So those
that leave nothing of value behind share one fork server (common/base/os/fork_server.h), which ends with the call."""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from typing import Optional

from mtps import per_call

_STOP_S = 60  # time for a stopped run to save its checkpoint
_END_MARK = b"\0exit "


class Process:
    """A process of the program: one command, or a fork server with its latest command."""

    def __init__(self, command: Sequence[str], environment: Mapping[str, str], home: Optional[str] = None) -> None:
        if setpriv := shutil.which("setpriv"):  # training must not outlive a killed notebook kernel
            command = [setpriv, "--pdeathsig", "TERM", *command]
        self._output = tempfile.TemporaryFile(buffering=0)  # noqa: SIM115 (stop() closes it)
        # In its own session, the child gets a Ctrl-C only through stop().
        self._child = subprocess.Popen(
            command,
            stdin=subprocess.PIPE if command[-1] == "--fork-server" else subprocess.DEVNULL,
            stdout=self._output,
            stderr=subprocess.PIPE,
            env=environment,
            cwd=home,
            start_new_session=True,
        )
        self.code = 0  # of the command, once log() has ended; negative for a signal
        self._is_idle = False  # whether it is a fork server between two commands

    @property
    def has_ended(self) -> bool:
        return self._child.poll() is not None

    def request(self, words: Sequence[str], home: Optional[str]) -> None:
        """Gives a fork server its next command."""
        fields = [os.fsencode(text) for text in (str(len(words)), home or "", os.devnull, "", "", *words)]
        if any(b"\0" in field for field in fields):
            raise ValueError("embedded null byte")
        self._is_idle = False
        self._output.seek(0)
        self._output.truncate()
        assert self._child.stdin
        with contextlib.suppress(BrokenPipeError):  # its log says why it has ended
            self._child.stdin.write(b"\0".join(fields) + b"\0")
            self._child.stdin.flush()

    def log(self) -> Iterator[bytes]:
        """The lines of the command's standard error, up to its end."""
        assert self._child.stderr
        for line in self._child.stderr:
            text, is_last, code = line.partition(_END_MARK)
            if text:
                yield text
            if is_last:
                self.code, self._is_idle = int(code), True
                return
        self.code = self._child.wait()

    def output(self) -> str:
        self._output.seek(0)
        return self._output.read().decode("utf-8", "surrogateescape")

    def stop(self) -> None:
        """Asks the process to stop. A second interrupt while it saves its checkpoint kills it."""
        if self._output.closed:
            return
        with self._output, contextlib.suppress(BrokenPipeError), self._child:
            if self.has_ended:
                return
            self._child.send_signal(signal.SIGTERM)
            try:
                # A full pipe would block a training, so it is read on. An idle server writes nothing more.
                self._child.wait() if self._is_idle else self._child.communicate(timeout=_STOP_S)
            except (KeyboardInterrupt, subprocess.TimeoutExpired):
                self._child.kill()


@contextlib.contextmanager
def running(command: Sequence[str], environment: Mapping[str, str], home: Optional[str]) -> Iterator[Process]:
    """The process that runs the command. An exception in the block stops it."""
    with per_call.scope() as until_call_ends, contextlib.ExitStack() as until_block_ends:
        if command[1] not in ("config", "hotstart") and "--scratch" not in command:
            process = Process(command, environment, home)
            until_block_ends.callback(process.stop)
            yield process
            return
        servers: list[Process] = per_call.value("fork servers", list)
        if not servers or servers[-1].has_ended:
            servers.append(Process([command[0], "--fork-server"], environment))
            until_call_ends.callback(servers[-1].stop)
        until_block_ends.callback(servers[-1].stop)
        servers[-1].request(command, home)
        yield servers[-1]
        until_block_ends.pop_all()

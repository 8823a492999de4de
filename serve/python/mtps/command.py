"""The `mtps` command that the wheel installs: it becomes the program that the wheel holds."""

import os
import sys

from mtps.program import PACKAGED, program_environment


def main() -> None:
    """Replaces this process, so that signals and the exit code are the program's own."""
    try:
        os.execve(PACKAGED, ["mtps", *sys.argv[1:]], program_environment())
    except OSError as why:
        print(f"error: {PACKAGED} cannot be started: {why.strerror}", file=sys.stderr)
        print("hint: install the wheel again, without -e, on a file system that allows programs", file=sys.stderr)
        sys.exit(70)

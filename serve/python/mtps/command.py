"""The `mtps` command that the wheel installs: it becomes the program that the wheel holds."""

import os
import sys

from mtps.program import PACKAGED, program_environment


def main() -> None:
    """Replaces this process, so that signals and the exit code are the program's own."""
    os.execve(PACKAGED, ["mtps", *sys.argv[1:]], program_environment())

#!/usr/bin/env python3
"""Runs shellcheck on scripts, from the top of the tree.

    tests/lint/shell.py FILE...

Exit code 1: findings.

shellcheck reads a library anew for each script that sources it, which takes minutes in all. So a pass is remembered in
~/.cache/mtps/shellcheck, for every checkout. It counts as long as the script, the files that it sources and the
program's version stay the same.
"""
import contextlib
import hashlib
import json
import os
import re
import subprocess
import sys
from pathlib import Path

COMMAND = ["shellcheck", "--norc", "-x", "-s", "bash", "-S", "warning", "-P", "."]
PASSES = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "mtps/shellcheck")
SOURCING = re.compile(r"(?:^|[\s;&|({])(?:\.\s|source[\s=])(.*)", re.MULTILINE)


def sourced(text):
    """Returns every file that a script may source. shellcheck drops the variable with which a path begins."""
    paths = [path.split("/") for rest in SOURCING.findall(text) for path in re.findall(r"[\w./-]+", rest)]
    endings = (os.path.join(*parts[first:]) for parts in paths for first in range(len(parts)))
    return [os.path.normpath(path) for path in endings if os.path.isfile(path)]


def record(file, version):
    """Returns the path whose existence says that the script has passed as it is now."""
    texts, waiting = {}, [file]
    while waiting:
        path = waiting.pop()
        if path not in texts:
            texts[path] = Path(path).read_text("latin-1")
            waiting += sourced(texts[path])
    facts = [version, COMMAND, os.environ.get("SHELLCHECK_OPTS"), file, sorted(texts.items())]
    return PASSES / hashlib.sha256(json.dumps(facts).encode()).hexdigest()


def passes(file, version):
    before = record(file, version)
    if os.path.exists(before):
        return True
    if subprocess.run([*COMMAND, file], check=False).returncode:
        return False
    if before == record(file, version):  # nobody has edited it meanwhile
        with contextlib.suppress(OSError):  # without a writable cache, the script is checked each time
            PASSES.mkdir(parents=True, exist_ok=True)
            before.touch()
    return True


def main(files):
    version = subprocess.run(["shellcheck", "--version"], capture_output=True, text=True, check=True).stdout
    return int(not all([passes(file, version) for file in files]))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]) if sys.argv[1:] else __doc__)

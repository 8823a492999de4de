#!/usr/bin/env python3
"""Runs shellcheck on scripts, from the top of the tree.

    tests/lint/shell.py FILE...

Exit code 1: findings.

shellcheck analyses a library again for each script that sources it, which takes minutes in all. So it gets only the
functions that the script can reach. A pass is remembered in ~/.cache/mtps/shellcheck, for every checkout. It counts as
long as the script, the files that it sources and the program's version stay the same.
"""
import contextlib
import hashlib
import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

COMMAND = ["shellcheck", "--norc", "-x", "-s", "bash", "-S", "warning", "-P", "."]
PASSES = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "mtps/shellcheck")
SOURCING = re.compile(r"(?:^|[\s;&|({])(?:\.\s|source[\s=])(.*)", re.MULTILINE)
FUNCTION = re.compile(r"^(\w+)\(\) \{(?: #.*)?\n(?:.*\n)*?\}\n", re.MULTILINE)
COMMENT = re.compile(r"^\s*#.*", re.MULTILINE)


def sourced(text):
    """Returns every file that a script may source. shellcheck drops the variable with which a path begins."""
    paths = [path.split("/") for rest in SOURCING.findall(text) for path in re.findall(r"[\w./-]+", rest)]
    endings = (os.path.join(*parts[first:]) for parts in paths for first in range(len(parts)))
    return [os.path.normpath(path) for path in endings if os.path.isfile(path)]


def read_with_libraries(file):
    """Returns the texts of a script and of all that it may source, by their paths."""
    texts, waiting = {}, [file]
    while waiting:
        path = waiting.pop()
        if path not in texts:
            texts[path] = Path(path).read_text("latin-1")
            waiting += sourced(texts[path])
    return texts


def without_unused_functions(file, texts):
    """Returns the texts without those functions of the libraries that the script cannot reach."""
    def words(text):
        return set(re.findall(r"\w+", COMMENT.sub("", text)))

    def shorten(text):
        return FUNCTION.sub(lambda function: function[0] if function[1] in named else "true\n", text)

    named = set()
    while True:
        short = {path: text if path == file else shorten(text) for path, text in texts.items()}
        found = words("\n".join(short.values()))
        if found <= named:
            return short
        named |= found


def passes_with_short_libraries(file, texts):
    if len(texts) == 1 or any(os.path.isabs(path) or ".." in path for path in texts):
        return False
    with tempfile.TemporaryDirectory() as top:
        for path, text in without_unused_functions(file, texts).items():
            Path(top, path).parent.mkdir(parents=True, exist_ok=True)
            Path(top, path).write_text(text, "latin-1")
        return not subprocess.run([*COMMAND, file], cwd=top, capture_output=True, check=False).returncode


def passes(file, version):
    texts = read_with_libraries(file)
    facts = [version, COMMAND, os.environ.get("SHELLCHECK_OPTS"), file, sorted(texts.items())]
    record = PASSES / hashlib.sha256(json.dumps(facts).encode()).hexdigest()
    if os.path.exists(record):
        return True
    # A function that was left out may read or set a variable, so a finding counts only with the whole libraries.
    if not passes_with_short_libraries(file, texts) and subprocess.run([*COMMAND, file], check=False).returncode:
        return False
    if texts == read_with_libraries(file):  # nobody has edited it meanwhile
        with contextlib.suppress(OSError):  # without a writable cache, the script is checked each time
            PASSES.mkdir(parents=True, exist_ok=True)
            record.touch()
    return True


def main(files):
    version = subprocess.run(["shellcheck", "--version"], capture_output=True, text=True, check=True).stdout
    return int(not all([passes(file, version) for file in files]))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]) if sys.argv[1:] else __doc__)

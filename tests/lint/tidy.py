#!/usr/bin/env python3
"""Runs clang-tidy on C files, from the top of the tree.

    tests/lint/tidy.py BUILD NODES FILE...

BUILD has compile_commands.json, and NODES limits the static analyzer's graph for one function. Exit code 1: findings.

clang-tidy takes seconds a file, so a pass is remembered in ~/.cache/mtps/clang-tidy, for every checkout. It counts as
long as the file, the headers that it includes, its flags, the checks and the program's version stay the same. The
system's headers are not compared.
"""
import contextlib
import functools
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

TOP = Path.cwd()
PRELUDE = TOP / "tests/lint.h"
PASSES = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "mtps/clang-tidy")
INCLUDE = re.compile(rb'^\s*#\s*include\s*["<]([^">]+)', re.MULTILINE)


@functools.cache
def read(path, _modified):
    """Returns the hash of a file, and the names that it includes under any condition."""
    text = Path(path).read_bytes()
    return hashlib.sha256(text).hexdigest(), [name.decode() for name in INCLUDE.findall(text)]


@functools.cache
def candidates(name, folders):
    """Returns every file that an include of this name can mean."""
    paths = (os.path.normpath(os.path.join(folder, name)) for folder in folders)
    return [path for path in paths if os.path.isfile(path)]


def contents(paths, folders):
    """Returns the hashes of these files and of all that they include."""
    hashes, waiting = {}, list(paths)
    while waiting:
        path = waiting.pop()
        if path not in hashes:
            hashes[path], names = read(path, os.stat(path).st_mtime_ns)
            for name in names:
                waiting += candidates(name, (os.path.dirname(path), *folders))
    return hashes


def read_flags(build):
    """Returns the sets of flags with which each file is compiled."""
    flags = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = tuple(shlex.split(entry["command"].rpartition(" -o ")[0]))
        flags.setdefault(os.path.realpath(entry["file"]), set()).add(words)
    return flags


class Tidy:
    def __init__(self, build, nodes):
        extra = ["-Wno-unknown-warning-option", f"-include{PRELUDE}"]
        extra += ["-Xclang", "-analyzer-config", "-Xclang", f"max-nodes={nodes}"]
        self.command = ["clang-tidy", "--quiet", "-p", str(build), *(f"--extra-arg={word}" for word in extra)]
        self.version = subprocess.run(["clang-tidy", "--version"], capture_output=True, text=True, check=True).stdout
        self.flags = read_flags(build)
        self.all_flags = set().union(*self.flags.values())

    def record(self, file):
        """Returns the path whose existence says that the file has passed as it is now."""
        path = os.path.realpath(file)
        # A file that is not compiled, such as a header, gets the flags of a similar one, which may be any.
        flags = sorted(self.flags.get(path, self.all_flags))
        folders = sorted({word[2:] for words in flags for word in words if word.startswith("-I")})
        checks = [str(folder / ".clang-tidy") for folder in Path(path).parents if (folder / ".clang-tidy").exists()]
        hashes = contents([path, str(PRELUDE), *checks], folders)
        facts = [self.version, self.command, flags, path, sorted(hashes.items())]
        return PASSES / hashlib.sha256(json.dumps(facts, ensure_ascii=False).replace(f"{TOP}", "").encode()).hexdigest()

    def passes(self, file):
        record = self.record(file)
        if os.path.exists(record):
            return True
        done = subprocess.run([*self.command, file], capture_output=True, text=True, errors="replace", check=False)
        if done.returncode:
            errors = "".join(re.findall(r".*(?:error:|Error).*\n", done.stderr))
            print(done.stdout + errors or f"{file}: clang-tidy ended with {done.returncode}\n", end="", flush=True)
        elif record == self.record(file):  # nobody has edited it meanwhile
            with contextlib.suppress(OSError):  # without a writable cache, the file is checked each time
                PASSES.mkdir(parents=True, exist_ok=True)
                record.touch()
        return not done.returncode


def has_code(file):
    return not file.endswith(".h") or b"\n    return" in Path(file).read_bytes()


def main(build, nodes, *files):
    # The analyzer allocates many small blocks, so huge pages and longer free lists make it faster.
    tunables = ["hugetlb=1", f"top_pad={4 << 20}", "tcache_count=1000"]
    os.environ.setdefault("GLIBC_TUNABLES", ":".join(f"glibc.malloc.{name}" for name in tunables))
    tidy = Tidy(Path(build).resolve(), nodes)
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return int(not all(list(pool.map(tidy.passes, filter(has_code, files)))))


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) >= 3 else __doc__)

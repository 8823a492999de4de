#!/usr/bin/env python3
"""Checks that the program still has each cause and each remedy by which the Python package recognises a message.

A renamed one would otherwise reach Python's callers unchanged, with options that they cannot pass.
Exit code 1: findings."""

import ast
import re
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
PACKAGE = TOP / "serve/python/mtps"
FOLDERS = "cli", "common", "data", "model", "ps", "serve", "worker"


def nodes_of(name):
    return ast.walk(ast.parse((PACKAGE / name).read_text(encoding="utf-8")))


def is_call(node, function):
    return isinstance(node, ast.Call) and ast.unparse(node.func) == function


def remedies():
    """The keys of the tables of advice.py."""
    for node in nodes_of("advice.py"):
        if isinstance(node, ast.Dict):
            yield from (key.value for key in node.keys if isinstance(key, ast.Constant))


def causes():
    """Each cause that is written into a call of notices.expect(), or compared with `cause`."""
    for path in PACKAGE.glob("*.py"):
        for node in nodes_of(path.name):
            is_comparison = isinstance(node, ast.Compare) and ast.unparse(node.left) in ("cause", "record['cause']")
            values = node.args if is_call(node, "notices.expect") else node.comparators if is_comparison else []
            yield from (x.value for x in values if isinstance(x, ast.Constant))


def known_causes():
    files = "common/base/status.h", "common/config/needs/needs.def", "cli/config/idle_keys.c"
    source = "".join((TOP / name).read_text(encoding="utf-8") for name in files)
    return set(re.findall(r'(?:\bX\(|\bNEED\(|")([A-Z_]+)[,)"]', source))


def known_remedies():
    sources = (path for folder in FOLDERS for path in (TOP / folder).rglob("*.[ch]"))
    return {name for path in sources for name in re.findall(r'log_remedy\(\s*"([A-Z_]+)', path.read_text(encoding="utf-8"))}


def main():
    named_causes, named_remedies = set(causes()), set(remedies())
    assert {"HOT_START", "ABSENT_COLUMN"} <= named_causes and "NEXT_STEP" in named_remedies
    findings = [f"cause {name}" for name in sorted(named_causes - known_causes())]
    findings += [f"remedy {name}" for name in sorted(named_remedies - known_remedies())]
    for finding in findings:
        print(f"{PACKAGE}: the program has no {finding}")
    return bool(findings)


if __name__ == "__main__":
    sys.exit(main())

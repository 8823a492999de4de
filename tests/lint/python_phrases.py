#!/usr/bin/env python3
"""Checks that the C sources still have each phrase by which the Python package recognises a message.

A reworded message would otherwise reach Python's callers unchanged, with options that they cannot pass.
The phrases are the patterns of advice.py, and what it looks for in `text`. The other modules know a message by
its cause, so this also checks that the program still has each cause that they name.
Exit code 1: findings."""

import ast
import re
import runpy
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
PACKAGE = TOP / "serve/python/mtps"
FOLDERS = "cli", "common", "data", "model", "ps", "serve", "worker"
STRING = r'"(?:[^"\\\n]|\\.)*"'
# Comments and characters are matched too, so that a quote within them begins no string.
TOKEN = re.compile(rf"/\*.*?\*/|//[^\n]*|'(?:[^'\\]|\\.)+'|((?:{STRING}\s*(?:\\\n\s*)?)+)", re.S)
# The program puts these messages together. Each pattern stands for the parts that the sources must have.
ASSEMBLED = {
    r"--fresh --set hot_start\.from=(.*) --set hot_start\.resize=(pad|cut)": [
        r"--fresh --set hot_start\.from=\n", r"\n --set hot_start\.resize=pad\n", r"\n --set hot_start\.resize=cut\n"],
    r", add((?: --set data\.[a-z.]+=[\w.]+)+)$": [", add%s%s%s\n", r"\n --set data\.train\.where=null\n"],
    "(to train again): `mtps .*": ["to train again: `%s"],
    r"\S+\.frame (has no column .*) in all files without it": [" has no column '%s': .* in all files without it"],
    r"next: save the draft with \-o FILE": ["\nnext: %s", "\nsave the draft with -o FILE"],
    "training rows, run: mtps compare ": ["validate on some of the training rows\n", "\n, run: \n"],
}


def strings_of(source):
    """The string literals of C code. Adjacent ones are joined."""
    for found in filter(None, TOKEN.findall(source)):
        yield "".join(part[1:-1] for part in re.findall(STRING, found)).replace('\\"', '"')


def literal(text):
    return re.escape(text).replace("\\ ", " ")


def alternatives(pattern):
    """The parts of a pattern between its outermost bars."""
    parts, depth = [""], 0
    for token in re.findall(r"\\.|.", pattern):
        depth += (token == "(") - (token == ")")
        if token == "|" and not depth:
            parts.append("")
        else:
            parts[-1] += token
    return parts


def patterns_in(node):
    """A pattern for each text in an expression. The fields of an f-string become %s."""
    if isinstance(node, ast.JoinedStr):
        yield "".join(literal(x.value) if isinstance(x, ast.Constant) else "%s" for x in node.values)
    elif isinstance(node, ast.Constant) and isinstance(node.value, str):
        yield literal(node.value)
    else:
        for child in ast.iter_child_nodes(node):
            yield from patterns_in(child)


def nodes_of(name):
    return ast.walk(ast.parse((PACKAGE / name).read_text(encoding="utf-8")))


def is_call(node, function):
    return isinstance(node, ast.Call) and ast.unparse(node.func) == function


def phrases():
    """Each pattern of advice.py."""
    advice = runpy.run_path(PACKAGE / "advice.py")
    for table in advice.values():
        if isinstance(table, tuple) and isinstance(table[0], tuple):
            yield from (part for pattern, _ in table for part in alternatives(pattern))
    for node in nodes_of("advice.py"):
        if is_call(node, "text.partition") or (isinstance(node, ast.Compare) and ast.unparse(node).endswith(" in text")):
            yield from patterns_in(node)


def causes():
    """Each cause that is written into a call of notices.expect(), or compared with `cause`."""
    for path in PACKAGE.glob("*.py"):
        for node in nodes_of(path.name):
            is_comparison = isinstance(node, ast.Compare) and ast.unparse(node.left) == "cause"
            values = node.args if is_call(node, "notices.expect") else node.comparators if is_comparison else []
            yield from (x.value for x in values if isinstance(x, ast.Constant))


def known_causes():
    files = "common/base/status.h", "common/config/needs/needs.def", "cli/config/idle_keys.c"
    source = "".join((TOP / name).read_text(encoding="utf-8") for name in files)
    return set(re.findall(r'(?:\bX\(|\bNEED\(|")([A-Z_]+)[,)"]', source))


def main():
    sources = (path for folder in FOLDERS for path in (TOP / folder).rglob("*") if path.suffix in (".c", ".h", ".def"))
    texts = "\n".join(text for path in sources for text in strings_of(path.read_text(encoding="utf-8")))
    wanted, named = set(phrases()), set(causes())
    assert ASSEMBLED.keys() <= wanted and {"HOT_START", "ABSENT_COLUMN"} <= named
    lost = [part for x in sorted(wanted) for part in ASSEMBLED.get(x, [x]) if not re.search(part, texts)]
    for pattern in lost:
        print(f"{PACKAGE / 'advice.py'}: no message of the C sources matches: {pattern}")
    unknown = sorted(named - known_causes())
    for cause in unknown:
        print(f"{PACKAGE}: the program has no cause {cause}")
    return bool(lost or unknown)


if __name__ == "__main__":
    sys.exit(main())

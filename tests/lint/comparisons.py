#!/usr/bin/env python3
"""Finds comparisons in test scripts that pass when both sides fail, and pipes and draws that fail by chance.

    tests/lint/comparisons.py FILE-OR-FOLDER...

A command that fails inside $(...) or <(...) does not stop the script. It only leaves empty output, and two empty outputs
are equal. The helpers of tests/e2e/lib.sh refuse empty output. Exit code 1: findings.
"""
import re
import sys
from pathlib import Path

# The rules see a command with each (...) replaced by one of these marks.
ANY, COUNT = "\x01", "\x02"
INNERMOST = re.compile(r"\(([^()]*)\)")
ENDS_WITH_COUNT = re.compile(r"(\|\s*wc -[lcw]|(^|\|)\s*grep -\w*c)\b[^|]*$")

MARK = f"[{ANY}{COUNT}]"
WORDS = r"[^|;&]*"  # more of the same command
RULES = [
    (rf"\b(cmp|diff)\s{WORDS}<{MARK}", "cmp and diff call two empty outputs equal; use same_bytes"),
    (rf"\bcomm\s{WORDS}<{MARK}\s+<{MARK}", "comm finds no difference between two empty outputs; write them to files"),
    (rf'\${MARK}"?\s+(=|==|!=|-eq|-ne)\s+"?\${MARK}', "a failed command is compared as an empty text; use same or different"),
    (rf'\bsame\s{WORDS}"\${COUNT}"\s+"\${COUNT}"', "two failed commands both count 0; use same_count"),
    (r"(?<!\|)\|\s*(cksum|md5sum|sha\d+sum)\b", "empty output has a sum too; use checksum"),
]
# End-to-end scripts run with pipefail, unlike the shells that they start with `bash -c`.
EARLY_END = re.compile(r"(?<!\|)\|\s*(grep -\w*[qm]|head (?!-[nc] -))")
EARLY_END_ADVICE = "if the reader ends first, SIGPIPE fails the pipeline; use contains, sed -n 1p or head <(...)"
AWK = re.compile(r"""\bawk\b(?:'[^']*'|"(?:\\.|[^"\\])*"|\\\n|[^\n'"|;])*""")
UNSEEDED_ADVICE = "awk may seed rand() with the time, so each run has other rows; begin with srand(1)"


def unseeded(script):
    """Returns the first line of each awk program that draws numbers without a fixed seed."""
    return [script.count("\n", 0, call.start()) + 1 for call in AWK.finditer(script)
            if re.search(r"\brand\(\)", call[0]) and not re.search(r"srand\([^)]", call[0])]


def commands(script):
    """Yields each line that is no comment, joined with its continuation lines, and the number of its first line."""
    text, first = "", 1
    for number, line in enumerate(script.split("\n"), 1):
        if line.endswith("\\"):
            text += line[:-1]
            continue
        text += line
        if not text.lstrip().startswith("#"):
            yield first, text
        text, first = "", number + 1


def mark_of(parentheses):
    return COUNT if ENDS_WITH_COUNT.search(parentheses[1]) else ANY


def complaints(command, has_pipefail):
    """Applies the rules at each depth of parentheses, from the inside out."""
    found, replaced = set(), 1
    if has_pipefail and EARLY_END.search(command.split("bash -c")[0]):
        found.add(EARLY_END_ADVICE)
    while replaced:
        found |= {advice for pattern, advice in RULES if re.search(pattern, command)}
        command, replaced = INNERMOST.subn(mark_of, command)
    return sorted(found)


def main(paths):
    verdict = 0
    for path in map(Path, paths):
        for script in sorted(path.rglob("*.sh")) if path.is_dir() else [path]:
            text = script.read_text(encoding="utf-8", errors="replace")
            found = [(number, advice) for number, command in commands(text)
                     for advice in complaints(command, "e2e" in script.parts)]
            for number, advice in found + [(number, UNSEEDED_ADVICE) for number in unseeded(text)]:
                print(f"{script}:{number}: {advice}")
                verdict = 1
    return verdict


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

#!/usr/bin/env python3
"""Finds messages in C files that are cut into scraps, which grep cannot find.

    tests/lint/scraps.py FILE...

A scrap is a line with nothing but a few words of a string that goes on in the next line. Exit code 1: findings.
"""
import re
import sys

LONGEST_SCRAP = 30  # characters
SCRAP = re.compile(rf'^ *"(?:\\.|[^"\\\n]){{1,{LONGEST_SCRAP - 1}}} "\n(?= *")', re.MULTILINE)


def scraps(text):
    """Returns the numbers of the lines that are scraps."""
    return [text.count("\n", 0, found.start()) + 1 for found in SCRAP.finditer(text)]


def main(paths):
    verdict = 0
    for path in paths:
        with open(path, encoding="utf-8") as file:
            for line in scraps(file.read()):
                print(f"{path}:{line}: a message is cut into scraps; join this line with the next one")
                verdict = 1
    return verdict


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

"""Starts valgrind's callgrind, and reads its profiles."""

import re
from collections import Counter
from pathlib import Path


def command(profile: str = "profile", calls_of: str | None = None) -> list[str]:
    """What stands before the program. With `calls_of`, call N of that function gets the file PROFILE.N."""
    words = ["valgrind", "-q", "--tool=callgrind", "--fair-sched=yes", "--vgdb=no", f"--callgrind-out-file={profile}"]
    words += ["--compress-strings=no", "--compress-pos=no"]
    return words + ([f"--toggle-collect={calls_of}", f"--dump-after={calls_of}"] if calls_of else [])


def is_complete(profile: Path) -> bool:
    return profile.exists() and b"\ntotals:" in profile.read_bytes()


def is_libc(path: str) -> bool:
    return Path(path).name.startswith(("libc.so", "libc-"))


def functions(profile: Path, program: Path, sources: str | None = None) -> Counter[str]:
    """The instructions of each function of the program and of the C library.

    Other libraries are left out, so that their versions do not matter. With `sources`, only the functions whose source
    file matches this regular expression count, together with their calls of the C library.
    """
    counts: Counter[str] = Counter()
    now = {"ob": "", "fl": "", "fn": ""}
    call: dict[str, str] = {}
    for line in profile.read_text(errors="replace").splitlines():
        key, _, value = line.partition("=")
        if key in now:
            now[key] = value
        elif key in ("cob", "cfn", "calls"):
            call[key] = value
        elif line[:1].isdigit():  # a source line and its own cost, or that of the call which was just described
            if sources:
                counted = bool(re.search(sources, now["fl"])) and (not call or is_libc(call.get("cob", "")))
            else:
                counted = not call and (now["ob"] == str(program) or is_libc(now["ob"]))
            if counted:
                counts[call.get("cfn", now["fn"])] += sum(map(int, line.split()[1:]))
            call = {}
    return counts

#!/usr/bin/env python3
"""Counts the instructions of some fixed workloads under valgrind, and compares them with a stored table.

The counts do not depend on the machine's load. The check fails if one differs by more than 2 %. A gain fails too,
because a table that lacks it would hide the next loss. If the table is for another compiler, build type or
instruction set, the check says so and ends with code 77, which means "skipped".
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.dont_write_bytecode = True
from workloads import TOP, WORKLOADS, Bench, Counts, write_data  # noqa: E402

# The table may be off by this much already, so any change of 5 % still exceeds it.
TOLERANCE = 0.02
SKIPPED = 77


def environment(folder: Path) -> dict[str, str]:
    """Of the user's variables only the paths pass, so no other can change the counts."""
    # Valgrind counts each byte of `rep movsb` and `rep stosb` as an instruction.
    tunables = ":".join(f"glibc.cpu.x86_rep_{name}_threshold={2**40}" for name in ("movsb", "stosb"))
    paths = {name: os.environ[name] for name in ("PATH", "LD_LIBRARY_PATH") if name in os.environ}
    own = {"HOME": str(folder), "TMPDIR": str(folder), "OPENBLAS_NUM_THREADS": "1", "GLIBC_TUNABLES": tunables}
    own["HWLOC_PLUGINS_PATH"] = str(folder / "no-plugins")  # loading them would take each rank seconds
    return paths | own


def describe(bench: Bench) -> dict[str, str]:
    """What the counts depend on. Valgrind shows every processor that has AVX2 as the same one."""
    version = json.loads(bench.run("valgrind", "--tool=none", "-q", bench.mtps, "version", "--json"))
    assertions = "with" if b"__assert_fail" in bench.mtps.read_bytes() else "without"
    return {
        "compiler": version["compiler"],
        "build type": f"{version['build_type']} {assertions} assertions",
        "instruction set": version["cpu"].rpartition(", ")[2],
    }


def measure(programs: Path, folder: Path, name: str, n_functions: int) -> dict[str, int]:
    (folder / name).mkdir()
    counts: Counts = WORKLOADS[name](Bench(programs, folder / name, environment(folder)))
    for row, functions in counts.items():
        if not functions:
            sys.exit(f"error: {row}: nothing was counted\nhint: the build needs -g, and workloads.py today's names")
        for function, count in functions.most_common(n_functions):
            print(f"    {row}: {count:>12,}  {function}")
    return {row: sum(functions.values()) for row, functions in counts.items()}


def compare(row: str, count: int, stored: int | None) -> bool:
    if not stored:
        print(f"{row:<14} {count:>12,}  is not in the table", flush=True)
        return False
    change = count / stored - 1
    verdict = "" if abs(change) <= TOLERANCE else "SLOWER" if change > 0 else "FASTER"
    print(f"{row:<14} {count:>12,} {stored:>12,} {100 * change:>+7.2f} %  {verdict}".rstrip(), flush=True)
    return not verdict


def check(args: argparse.Namespace, folder: Path) -> int:
    programs = args.build.resolve() / "bin"
    build = describe(Bench(programs, folder, environment(folder)))
    table = json.loads(args.table.read_text()) if args.table.exists() or not args.write else {}
    if table.get("build") != build:
        if not args.write:
            stored, own = (", ".join(b.values()) for b in (table["build"], build))
            print(f"skipped: the table is for {stored}, but this build is {own}")
            print("hint: make a table of your own with --write --table FILE before your change")
            return SKIPPED
        table = {"build": build, "instructions": {}}
    write_data(folder)
    print(f"{'workload':<14} {'instructions':>12} {'table':>12} {'change':>9}")
    same = True
    for name in args.workloads or WORKLOADS:
        for row, count in measure(programs, folder, name, args.functions).items():
            same &= compare(row, count, table["instructions"].get(row))
            table["instructions"][row] = count
    if args.write:
        args.table.write_text(json.dumps(table, indent=2) + "\n")
    elif not same:
        print("error: the counts differ from the table", file=sys.stderr)
        print("hint: --functions 20 shows where they go; --write stores a gain or an intended loss", file=sys.stderr)
    return int(not (same or args.write))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("workloads", nargs="*", metavar="WORKLOAD", help=f"of {', '.join(WORKLOADS)} (default: all)")
    parser.add_argument("--build", type=Path, default=TOP / "build/tests", help="its folder (default: build/tests)")
    parser.add_argument("--table", type=Path, default=Path(__file__).with_name("table.json"), help="another table")
    parser.add_argument("--write", action="store_true", help="store the counts in the table")
    parser.add_argument("--functions", type=int, default=0, metavar="N", help="also print the N largest functions")
    args = parser.parse_args()
    for name in set(args.workloads) - set(WORKLOADS):
        parser.error(f"{name} is not a workload")
    if not shutil.which("valgrind"):
        print("skipped: valgrind is not installed")
        return SKIPPED
    # The number of parsing threads follows that of the cores.
    cores = sorted(os.sched_getaffinity(0))
    os.sched_setaffinity(0, {cores[os.getpid() % len(cores)]})
    try:
        with tempfile.TemporaryDirectory(prefix="mtps-instructions-") as folder:
            return check(args, Path(folder))
    except subprocess.CalledProcessError as failure:
        sys.exit(f"{failure.stderr}error: this command failed: {' '.join(map(str, failure.cmd))}")
    except OSError as failure:
        sys.exit(f"error: {failure}")


if __name__ == "__main__":
    sys.exit(main())

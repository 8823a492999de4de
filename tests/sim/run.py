#!/usr/bin/env python3
"""Simulates a followed job in a faulty world, and checks the rules of rules.py (docs/internals/testing.md).

    run.py 1-1000 --brief                    name the seeds that fail
    run.py 1-1000 --only backfill            only the seeds that have this fault
    run.py 17                                print the story of one seed
    run.py 17 --without kills --keep /tmp/s  leave out a fault, and keep the files

Each seed draws a writer, a configuration and up to four faults. The real program is started from cron, or keeps running,
and a preloaded library makes time jump. A simple reference implementation knows every row and event. Every sound row must
be learnt once with the right labels and counters, served versions must stay good, and the job must recover by itself.

To simulate a new feature of --follow, add a field of Setup that turns it on, its expected result in plain.py, and a check
in the rules. A new fault is a function with @fault. It marks each row that it affects with the outcomes that are then allowed.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import os
import resource
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from typing import NamedTuple

sys.dont_write_bytecode = True

import rules
from evidence import Evidence
from job import Hang, Program
from world import World

MAX_HELD_BACK = 0.01  # of the healthy passes of all seeds
_MEMORY_FOLDER = "/dev/shm"  # A job syncs several files for each pass.


class Outcome(NamedTuple):
    seed: int
    summary: str
    story: list
    verdict: rules.Verdict


def simulate(seed, program, args):
    """The outcome, or None if the seed is not one of those that were asked for."""
    with contextlib.ExitStack() as stack:
        if args.keep:
            root = os.path.join(args.keep, str(seed))
            os.makedirs(root)
        else:
            has_memory = os.access(_MEMORY_FOLDER, os.W_OK) and shutil.disk_usage(_MEMORY_FOLDER).free > 2**30
            root = stack.enter_context(tempfile.TemporaryDirectory(dir=_MEMORY_FOLDER if has_memory else None))
        world = World(seed, os.path.realpath(root), program, args.without)
        stack.callback(world.job.close)
        s = world.setup
        summary = [s.writer, "cron" if s.cron else "running", *(f.name for f in world.faults)]
        if not set(args.only) <= set(summary):
            return None
        try:
            world.play()
            verdict = rules.judge(world, Evidence(world))
        except Hang as hang:
            verdict = rules.Verdict([rules.Breach(4, "hang", str(hang))], 0, 0)
        except Exception:
            verdict = rules.Verdict([rules.Breach(0, "error of the simulation", traceback.format_exc())], 0, 0)
    return Outcome(seed, " ".join(summary), [str(s), *world.story], verdict)


def report(outcome, tells_story):
    breaches = outcome.verdict.breaches
    print(f"seed {outcome.seed} {'FAILS' if breaches else 'passes'}: {outcome.summary}")
    for line in outcome.story if tells_story else ():
        print("  " + line)
    for (rule, kind), same in itertools.groupby(sorted(breaches, key=lambda b: b[:2]), key=lambda b: b[:2]):
        first, *more = same
        print(f"  rule {rule}, {kind}: {first.text}" + (f" (and {len(more)} more)" if more else ""), flush=True)


def find_mpirun(mtps):
    """As find_mpirun of tests/lib/mpi.sh. Without one, all seeds use one process."""
    found = subprocess.run([mtps, "launch", "--print-mpirun"], capture_output=True, text=True, check=False)
    path = found.stdout.strip()
    if not path:
        return None
    if "HYDRA" in subprocess.run([path, "--version"], capture_output=True, text=True, check=True).stdout:
        return [path]
    settings = ["OMPI_MCA_orte_allowed_exit_without_sync=1", "PRTE_MCA_prte_allowed_exit_without_sync=1"]
    settings += ["OMPI_MCA_btl_tcp_if_include=lo", "OMPI_MCA_mpi_yield_when_idle=1"]
    settings += ["HWLOC_PLUGINS_PATH=/nonexistent"]
    without_ssh = [] if shutil.which("ssh") else ["--mca", "plm_rsh_agent", "false"]
    return ["env", *settings, path, "--allow-run-as-root", "--oversubscribe", "--bind-to", "none", *without_ssh]


def find_program(build, mtps=None, library=None):
    build = os.path.abspath(build)
    mtps = os.path.abspath(mtps or f"{build}/bin/mtps")
    library = os.path.abspath(library or f"{build}/serve/libmtps_infer.so")
    preload = [f"{build}/tests/libmtps_faults.so", f"{build}/tests/sim/libmtps_sim_clock.so"]
    for path in (mtps, library, *preload):
        if not os.path.exists(path):
            sys.exit(f"error: sim: {path} is missing\nhint: tests/full.sh -L sim builds it")
    return Program(mtps, library, ":".join(preload), find_mpirun(mtps))


def seed_range(text):
    first, _, last = text.replace("..", "-").partition("-")
    return range(int(first), int(last or first) + 1)


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("seeds", type=seed_range, nargs="+", help="such as 17, or 1-1000")
    add("--build", default="build/tests", help="the build folder (default: %(default)s)")
    add("--mtps", help="another program than the build's, such as a release")
    add("--library", help="the libmtps_infer.so of that program")
    add("--jobs", type=int, default=2 * len(os.sched_getaffinity(0)), help="seeds at a time")
    add("--seconds", type=float, default=float("inf"), help="begin no more seeds after this long")
    add("--brief", action="store_true", help="print no stories")
    add("--only", action="append", default=[], metavar="NAME", help="skip the seeds without this fault or writer")
    add("--without", action="append", default=[], metavar="FAULT", help="leave out a fault, to narrow a failure down")
    add("--keep", metavar="DIR", help="leave the files of each seed in DIR/SEED")
    return parser.parse_args()


def outcomes(args, program):
    """In the order of the seeds."""
    end, running = time.monotonic() + args.seconds, collections.deque()
    with concurrent.futures.ProcessPoolExecutor(args.jobs) as pool:
        for seed in itertools.chain(*args.seeds):
            if time.monotonic() > end:
                break
            running.append(pool.submit(simulate, seed, program, args))
            if len(running) >= 8 * args.jobs:
                yield running.popleft().result()
        while running:
            yield running.popleft().result()


def main():
    args = parse_arguments()
    is_alone = sum(map(len, args.seeds)) == 1
    failed, n_seeds, healthy, held_back = [], 0, 0, 0
    for outcome in filter(None, outcomes(args, find_program(args.build, args.mtps, args.library))):
        n_seeds += 1
        healthy += outcome.verdict.healthy_passes
        held_back += outcome.verdict.held_back
        if outcome.verdict.breaches:
            failed.append(outcome.seed)
        if outcome.verdict.breaches or is_alone:
            report(outcome, not args.brief)
        elif outcome.verdict.held_back:
            print(f"seed {outcome.seed} holds back {outcome.verdict.held_back} healthy passes: {outcome.summary}")
    seconds = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    print(f"{n_seeds - len(failed)} of {n_seeds} seeds pass, in {seconds:.0f} s of processor time")
    print(f"{held_back} of {healthy} healthy passes were held back ({held_back / max(healthy, 1):.2%})")
    if failed:
        print(f"to run one alone: {sys.argv[0]} --build {args.build} {failed[0]}")
    holds_too_many = healthy >= 10 / MAX_HELD_BACK and held_back > MAX_HELD_BACK * healthy
    return 1 if failed or holds_too_many else 0


if __name__ == "__main__":
    sys.exit(main())

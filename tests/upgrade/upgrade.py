"""Gives a release and this tree's program the same inputs, and lists the differences that intended.py does not explain.

The exit code is 1 if there is one, if an outcome is worse, or if a seed could not be compared. SEEDS is FIRST..LAST or one seed.
"""

import argparse
import collections
import concurrent.futures
import functools
import json
import multiprocessing
import os
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from pathlib import Path

import configurations
import differences
import intended
import lockstep
import outcomes
import seasons
from record import Release
from seeds import seed_range
from team import children_seconds

SCENARIOS = {"season": seasons.scenario, "configuration": configurations.scenario}
LIBRARIES = ("serve/libmtps_infer.so", "lib*/libmtps_infer.so*", "lib/*/libmtps_infer.so*")


def find_release(parser, program, packages):
    """The scoring library is that of the wheel, or of the program's build or installation."""
    path = Path(shutil.which(program) or parser.error(f"{program} is not a program")).resolve()
    if not Path(packages, "mtps_infer").is_dir():
        parser.error(f"{packages} lacks the package mtps_infer; name serve/python of a source tree, or site-packages")
    libraries = [*Path(packages).glob("mtps_infer/libmtps_infer.so*"), *(p for name in LIBRARIES for p in path.parents[1].glob(name))]
    if not libraries:
        parser.error(f"neither {packages} nor {path.parents[1]} has libmtps_infer.so; build it")
    version = subprocess.check_output([path, "--version"], text=True).split()[1]
    return Release(str(path), version, os.path.abspath(packages), os.path.abspath(libraries[0]))


def arguments():
    parser = argparse.ArgumentParser(prog="tests/upgrade.sh", description=__doc__)
    parser.add_argument("program", help="the release's mtps")
    parser.add_argument("packages", help="the folder with its Python packages, such as serve/python")
    for kind in SCENARIOS:
        parser.add_argument(f"--{kind}s", dest=kind, type=seed_range, nargs="+", default=[], metavar="SEEDS")
    parser.add_argument("--new", nargs=2, metavar=("PROGRAM", "PACKAGES"), help="compare these instead of this tree's",
                        default=[os.environ["MTPS"], os.path.join(os.environ["TOP"], "serve/python")])
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="seeds at a time (default: one for each core)")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep the files and transcripts, and print every difference")
    parser.add_argument("--tolerance", type=float, default=0, metavar="X",
                        help="for releases whose bits differ: leave out digests, and scores and metrics within X")
    args = parser.parse_args()
    args.seeds = list(dict.fromkeys((kind, seed) for kind in SCENARIOS for seeds in getattr(args, kind) for seed in seeds))
    if not args.seeds:
        parser.error("give --configurations or --seasons")
    args.releases = find_release(parser, args.program, args.packages), find_release(parser, *args.new)
    args.is_last_release = args.releases[0].version == intended.RELEASE
    return args


def compare_seed(kind, seed, args):
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(args.keep or scratch).resolve() / f"{kind}-{seed}"
        steps = lockstep.compare(SCENARIOS[kind], seed, args.releases, folder, bool(args.keep))
        replay = functools.partial(lockstep.records, SCENARIOS[kind], seed, args.releases, folder / "replay", False)
        judge = outcomes.Judge(replay, intended.PRICES if args.is_last_release else [])
        judge.judge([(name, *pair) for name, pair in steps.items()])
        return steps, judge.faults, judge.remarks


class Report:
    def __init__(self, args):
        self.args = args
        self.intended = intended.INTENDED if args.is_last_release else []
        self.steps, self.failing_steps, self.reasons = (collections.Counter() for _ in range(3))
        self.wrong_seeds = collections.defaultdict(list)
        self.n_facts = 0

    def unintended(self, step, old, new):
        """Also gives the reasons for the other differences."""
        rest, reasons = [], set()
        for d in differences.between(old.facts, new.facts):
            if entry := next((entry for entry in self.intended if entry.excuses(step, d.name, old, new)), None):
                reasons.add(entry.reason)
            elif d.size >= self.args.tolerance:
                rest.append(d)
        return rest, reasons

    def count(self, step, old):
        """Two programs that fail alike prove little, so the summary says how often that may have happened."""
        name = step.rstrip("0123456789 ")
        self.steps[name] += 1
        self.failing_steps[name] += bool(old.failures())
        self.n_facts += len(old.facts)

    def add(self, kind, seed, steps, faults, remarks):
        lines, excused = [f"  worse in {fault}" for fault in faults], collections.defaultdict(list)
        for step, (old, new) in steps.items():
            rest, reasons = self.unintended(step, old, new)
            self.count(step, old)
            self.reasons.update(reasons)
            for reason in sorted(reasons):
                excused[reason].append(step)
            if rest:
                lines.append(f"  {step} {json.dumps(old.drawn, ensure_ascii=False)}")
                lines += [f"    {line}" for line in differences.lines(rest, bool(self.args.keep))]
        if lines:
            self.wrong_seeds[kind].append(seed)
        verdict = "WORSE" if faults else "DIFFERS" if lines else "ok"
        print(f"{verdict:7} {kind} {seed}: {', '.join(steps)}", *lines, *(f"  {remark}" for remark in remarks),
              *(f"  intended in {', '.join(where)}: {reason}" for reason, where in excused.items()), sep="\n", flush=True)

    def finish(self):
        print("\nsteps (and those in which the release refuses something):",
              ", ".join(f"{step} {n} ({self.failing_steps[step]})" for step, n in sorted(self.steps.items())))
        for entry in self.intended:
            print(f"intended in {self.reasons[entry.reason]} steps: {entry.reason}")
        print(f"{sum(map(len, self.wrong_seeds.values()))} of {len(self.args.seeds)} seeds have other differences or worse outcomes; "
              f"{self.n_facts} facts were compared in {children_seconds() + time.process_time():.0f} processor seconds")
        if self.wrong_seeds:
            print("repeat them with", *(f"--{kind}s {' '.join(map(str, sorted(seeds)))}" for kind, seeds in self.wrong_seeds.items()),
                  "--keep FOLDER")
        return not self.wrong_seeds


def main():
    args = arguments()
    report = Report(args)
    configurations.draw_only([json.loads(subprocess.check_output([args.releases[0].program, "config", "schema"]))])
    print(*(f"{release.program} ({release.version})" for release in args.releases), sep=" -> ", flush=True)
    # Each Python step imports the packages anew. They are compiled once, and not into their own folders.
    sys.dont_write_bytecode, sys.pycache_prefix = False, os.path.join(tempfile.gettempdir(), "bytecode")
    pool = concurrent.futures.ProcessPoolExecutor(args.jobs, multiprocessing.get_context("fork"))
    try:
        jobs = {pool.submit(compare_seed, kind, seed, args): (kind, seed) for kind, seed in args.seeds}
        for job in concurrent.futures.as_completed(jobs):
            kind, seed = jobs.pop(job)
            if job.exception():
                print(f"BROKEN  {kind} {seed}:", *traceback.format_exception(job.exception()), flush=True)
                report.wrong_seeds[kind].append(seed)
            else:
                report.add(kind, seed, *job.result())
    finally:
        pool.shutdown(cancel_futures=True)
    return report.finish()


if __name__ == "__main__":
    sys.exit(not main())

"""Operates mtps through seeded seasons of nights on untidy logs, and checks what is served.

    MTPS=path/to/mtps season.py SEED|FIRST-LAST... [--with KIND...] [--without KIND...]

The test knows none of mtps's rules. Sound nights must be published and broken ones not, the served counts and erasures must
be right, and each task's AUC must stay near that of training from scratch.

Each seed draws a world and a story of these kinds:

{kinds}

The same model also runs without any event, which gives the processor time of a tidy night. The exit code is 1 if a question
gets a wrong answer; times are only reported. With --keep, FOLDER/SEED/untidy/commands.txt has each command and its messages.
"""

import argparse
import json
import os
import shutil
import sys
import tempfile
from collections import Counter
from pathlib import Path

import pandas as pd
import story as stories
import world as worlds
from exports import day_of
from questions import TASKS, live
from story import NIGHTS
from team import Team

DAY_ROWS, MOST_TIME = 3000, 1.3


def parser_of_options(description):
    kinds = "\n".join(f"    {group}: {' '.join(names)}" for group, names in stories.KINDS.items())
    parser = argparse.ArgumentParser(description=description.format(kinds=kinds),
                                     formatter_class=argparse.RawTextHelpFormatter)
    names = {"nargs": "+", "default": [], "metavar": "KIND", "choices": sum(stories.KINDS.values(), ())}
    parser.add_argument("seeds", nargs="*")
    parser.add_argument("--with", dest="wanted", **names, help="every season has these kinds")
    parser.add_argument("--without", dest="unwanted", **names, help="no season has these")
    parser.add_argument("--only", action="store_true", help="draw no everyday fault, mishap, change or option")
    parser.add_argument("--no-tidy", action="store_true", help="leave out the tidy nights, and so the times")
    parser.add_argument("--may-cost", type=float, default=0.005, metavar="AUC",
                        help="how far a hot start may fall behind training from scratch (default: 0.005)")
    parser.add_argument("--old", nargs="+", default=[], type=os.path.abspath, metavar="MTPS",
                        help="earlier releases, which begin the seasons with an upgrade")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="for every training")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep all files in this folder")
    parser.add_argument("--results", type=Path, metavar="FILE", help="add the seasons to this file, and report all of it")
    return parser


def program_under_test():
    return os.path.abspath(shutil.which(os.environ.get("MTPS", "mtps")) or sys.exit("no program: set MTPS"))


def time_ratios(untidy, tidy):
    """The first night trains from scratch, and the second may learn its validation rows, so the third is a usual one."""
    last = untidy.story.settled_nights()[-1]
    if "draft" in tidy.story:
        shutil.copy(untidy.folder / "m.yaml", tidy.folder)
    for night in range(last - 2, last + 1):
        tidy.prepare(night)
        tidy.train(night)
    return [round(untidy.seconds[last] / tidy.seconds[last], 2)]


def one_season(world, story, folder, args):
    def team(name, its_story):
        old = args.old[story.seed % len(args.old)] if args.old else None
        made = Team(world, its_story, folder / name, program_under_test(), old)
        made.sets = args.set
        return made

    untidy = team("untidy", story)
    answers = live(untidy, args.may_cost)
    is_whole, against = len(answers.auc) == NIGHTS, {}
    if answers.gains:
        against["training from scratch"] = pd.DataFrame(answers.gains).mean().to_dict()
    times = time_ratios(untidy, team("tidy", story.tidy())) if is_whole and not args.no_tidy else []
    return {"seed": story.seed, "kinds": sorted(story.kinds), "codes": answers.codes, "asked": answers.asked,
            "faults": answers.faults, "against": against, "times": times}


def report(seasons):
    asked, wrong = Counter(), Counter(fault[0] for season in seasons for fault in season["faults"])
    for season in seasons:
        asked.update(season["asked"])
    print(f"\n{len(seasons)} seasons")
    for question, n in sorted(asked.items()):
        print(f"  {question}: {n - wrong[question]} of {n}")
    if len(times := pd.Series([ratio for season in seasons for ratio in season["times"]], dtype=float)):
        print(f"  a night takes at most {MOST_TIME} times as long as a tidy one: {(times <= MOST_TIME).sum()} of {len(times)}"
              f" (median {times.median():.2f}, most {times.max():.2f})")
    table = pd.DataFrame([{"reference": reference, "kind": kind, **auc} for season in seasons
                          for reference, auc in season["against"].items() for kind in ["all", *season["kinds"]]])
    order = ["all", *sum(stories.KINDS.values(), ())]
    for reference, part in table.groupby("reference") if len(seasons) >= 5 and len(table) else ():
        tasks = [task for task in TASKS if task in part]
        print(f"\nAUC against '{reference}', with its standard error\n{'':24}seasons", *(f"{t:>16}" for t in tasks))
        for kind in order:
            if (own := part[part["kind"] == kind]).shape[0] > 1:
                cells = (f"{own[t].mean():+.4f} ± {own[t].sem():.4f}" if own[t].count() > 1 else "" for t in tasks)
                print(f"{kind:24}{len(own):7}", *(f"{cell:>16}" for cell in cells))
    return not wrong


def run(args, world_of_seed):
    os.environ.update(OMP_NUM_THREADS="1", OPENBLAS_NUM_THREADS="1")
    unwanted = {*args.unwanted, *([] if args.old else ["upgrade"])}
    if args.only:
        unwanted |= {kind for group in ("everyday", "mishap", "change", "option") for kind in stories.KINDS[group]}
    seasons = []
    for seed in (s for text in args.seeds for s in range(int(text.split("-")[0]), int(text.split("-")[-1]) + 1)):
        story = stories.draw(seed, args.wanted, unwanted)
        with tempfile.TemporaryDirectory() as scratch:
            folder = Path(args.keep or scratch).resolve() / str(seed)
            shutil.rmtree(folder, ignore_errors=True)
            seasons.append(one_season(world_of_seed(seed), story, folder, args))
        print(f"season {seed}: {story}; exit codes", *("-" if c is None else c for c in seasons[-1]["codes"]),
              *(f"(time {ratio})" for ratio in seasons[-1]["times"]), flush=True)
        for question, night, details in seasons[-1]["faults"]:
            print(f"  WRONG in night {night}: {question}: {details}", flush=True)
        if args.results:
            with open(args.results, "a") as results:
                print(json.dumps(seasons[-1]), file=results)
    if args.results:
        seasons = [json.loads(line) for line in args.results.read_text().splitlines()]
    return 0 if report(seasons) else 1


if __name__ == "__main__":
    sys.exit(run(parser_of_options(__doc__).parse_args(), lambda seed: worlds.generate(seed, day_of(NIGHTS) + 2, DAY_ROWS)))

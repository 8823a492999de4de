#!/usr/bin/env python3
"""Runs an unedited draft through a week of a sound log, in the shell and in Python, and prints all warnings.

The log is cut into days of equal size. The exit code is 1 if a warning comes that --true does not match,
or if one of --true does not come. MTPS_PROGRAM names the program, and the package mtps must be importable."""

import argparse
import contextlib
import io
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import warnings

import mtps
import pandas as pd

FIRST_DAYS = 4  # the draft and the first model have these
# A key that is ignored gets an ordinary line, which counts as a warning here.
WARNING = re.compile(r"^(?:warning: |error: |\S+ W \S+ +\S+ +|(?=.* is ignored ))(.*)", re.M)
SHELL_ADVICE = re.compile(r"`mtps |(?<!\S)--[a-z]|data\.train\.files|files in data\.train|hot_start\.from")


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("log", help="a CSV or TSV file, which may be compressed with zstd")
    parser.add_argument("--time", required=True, help="the column that orders the rows")
    parser.add_argument("--where", help="keeps a part of the log, such as 'user_id %% 10 == 0'")
    parser.add_argument("--columns", nargs="+", help="keeps only these columns")
    parser.add_argument("--label", nargs="+", default=[], help="as for mtps init; without labels, the draft is a feed")
    parser.add_argument("--added", metavar="NAME=LABEL", help="the task that is added on the last day")
    parser.add_argument("--nights", type=int, default=7)
    parser.add_argument("--true", nargs="+", default=[], metavar="REGEX", help="the warnings that this log deserves")
    parser.add_argument("--folder", help="keeps the files there")
    return parser.parse_args()


def read_days(args):
    """The first days as one table, a table for each night and for the added task, and the last test."""
    text = subprocess.run(["zstd", "-dcf", args.log], check=True, capture_output=True).stdout
    log = pd.read_csv(io.BytesIO(text), sep="\t" if ".tsv" in args.log else ",", usecols=args.columns)
    log = log.query(args.where, engine="python") if args.where else log
    log = log.sort_values(args.time, kind="stable")
    day = (log[args.time].rank(method="min") - 1) * (FIRST_DAYS + args.nights + 2) // len(log)
    return [rows for _, rows in log.groupby(day.clip(lower=FIRST_DAYS - 1))]


def program(step, *words):
    done = subprocess.run([mtps.program.find(), *words], capture_output=True, text=True, check=False)
    if done.returncode > (words[0] == "retrain"):  # a model that is held back counts as a warning
        sys.exit(f"{step}: exit code {done.returncode}\n{done.stderr}")
    return [(step, text) for text in WARNING.findall(done.stderr)]


def shell_week(args, days):
    os.mkdir("log")
    for i, rows in enumerate(days):
        rows.to_csv(f"day{i}.csv", index=False)
    shutil.copy("day0.csv", "log")
    labels = ["--label", *args.label] if args.label else []
    yield from program("init", "init", "--quick", "--data", "log", "-o", "draft.yaml", *labels)
    yield from program("train", "train", "draft.yaml", "--run-dir", "first")
    for i in range(len(days) - 1 - (not args.added)):
        draft = ["draft.yaml", *[f"--set=tasks.{args.added}"] * (i > args.nights)]
        if i:
            shutil.copy(f"day{i}.csv", "log")
        for way, options in ("hot", ["--hot"]), ("scratch", []):
            if way == "scratch" and i not in (args.nights - 1, args.nights):
                continue  # such a night is dear, and depends only on the one before it
            places = ["--test", f"day{i + 1}.csv", "--runs", way, "--publish", f"{way}-bundles"]
            yield from program(f"retrain {way} {i}", "retrain", *draft, *places, *options)
    if args.added:
        keys = "hot_start={from: first, mode: all}", "data.train.files=day1.csv", f"tasks.{args.added}"
        start = [f"--set={key}" for key in keys]
        yield from program("train added", "train", "draft.yaml", "--run-dir", "added", *start)


def call(step, method, *arguments, **options):
    with warnings.catch_warnings(record=True) as caught, contextlib.redirect_stderr(io.StringIO()) as printed:
        warnings.simplefilter("always")
        method(*arguments, **options)
    return [(step, text) for text in (*printed.getvalue().splitlines(), *(str(w.message) for w in caught))]


def python_week(args, days):
    model = mtps.Estimator(label=args.label or None, quick=True)
    yield from call("fit", model.fit, days[0])
    for i in range(1, args.nights + 1):
        yield from call(f"partial_fit {i}", model.partial_fit, days[i])
    if args.added:
        yield from call("add_task", model.add_task, days[-2], label=args.added)


def report(said, is_true):
    """Prints warnings that differ only in numbers once, and returns whether all are true."""
    kinds = {}
    for step, text in said:
        kinds.setdefault(re.sub(r"\d[\d.]*", "", text), []).append((step, text))
    for kind in kinds.values():
        steps, texts = zip(*kind)  # noqa: B905 (Python 3.9)
        print("true" if all(map(is_true, texts)) else "UNEXPECTED", f"({', '.join(steps)}): {texts[0]}", flush=True)
    return all(is_true(text) for _, text in said)


def main():
    args = parse_arguments()
    days = read_days(args)
    print(f"{len(days[0])} rows at first, and about {len(days[1])} a day")

    def is_true(text):
        return any(re.search(pattern, text) for pattern in args.true)

    os.environ["MTPS_PROGRAM"] = os.path.abspath(mtps.program.find())
    with tempfile.TemporaryDirectory() as scratch:
        pathlib.Path(args.folder or scratch).mkdir(exist_ok=True)
        os.chdir(args.folder or scratch)
        is_quiet = report(in_shell := list(shell_week(args, days)), is_true)
        in_python = list(python_week(args, days))
        is_quiet &= report(in_python, lambda text: is_true(text) and not SHELL_ADVICE.search(text))
    missing = [x for x in args.true if not any(re.search(x, text) for _, text in in_shell + in_python)]
    for pattern in missing:
        print("MISSING:", pattern)
    return 0 if is_quiet and not missing else 1


if __name__ == "__main__":
    sys.exit(main())

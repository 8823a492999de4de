#!/usr/bin/env python3
"""Preparing a log with 10 counters and 2 lists of 50, against the same in DuckDB and polars.

usage: counters.py [MTPS] [--rows N] [--cores N] [--rounds N] [--keep FOLDER]

The Python that runs this script needs numpy, polars and duckdb. Each program reads the log as CSV.
mtps then writes its prepared data, with every id hashed. The peers write the columns as Parquet,
and mtps prepares that in a step that is timed apart. All run on the same cores, and each figure is
the shortest wall time of the rounds. The peers' imports are not timed.

The peers are spared what would cost them most: no two rows have the same time, nothing is missing,
the priors are given, and the log is short enough for a half-life to be a running sum of powers.
Their values are compared with each other in full, and with those of mtps in the last rows.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time

import numpy as np

T0, HOUR, DAY = 1_699_999_200_000, 3_600_000, 86_400_000  # milliseconds
CHECKED_ROWS = 5000
NUMBERS = {
    "shown": {"of": "user"},
    "since": {"of": "user", "gives": "seconds"},
    "in_visit": {"of": "user", "gap": "30 min"},
    "clicks_today": {"of": "user", "where": "click", "window": "1 d"},
    "played": {"of": "user", "sum": "play"},
    "user_rate": {"of": "user", "mean": "click", "prior": 0.3, "half_life": "1 d"},
    "video_heat": {"of": "video", "half_life": "1 d"},
    "video_rate": {"of": "video", "mean": "click", "prior": 0.3},
    "video_play": {"of": "video", "mean": "play", "prior": 20, "window": "1 d"},
    "author_shown": {"of": ["user", "author"]},
}
LISTS = {
    "last_shown": {"of": "user", "last": 50, "value": "video"},
    "last_clicked": {"of": "user", "last": 50, "value": "video", "where": "click"},
}
COLUMNS = ["t", "user", "video", "author", "click", *NUMBERS, *LISTS]

SQL = f"""
with log as (
    select *, pow(2, (t - {T0}) / {DAY}) as weight, t - (t // {HOUR} - 24) * {HOUR} as reach
    from read_csv('log.csv')),
by_user as (
    select *,
        count(*) over earlier as shown,
        (t - lag(t) over ordered) / 1000 as since,
        coalesce(sum(click) over (ordered range between reach preceding and 1 preceding), 0)::int as clicks_today,
        coalesce(sum(play) over earlier, 0)::bigint as played,
        (coalesce(sum(click * weight) over earlier, 0) / weight + 3)
            / (coalesce(sum(weight) over earlier, 0) / weight + 10) as user_rate,
        coalesce(sum(click) over earlier, 0)::int as clicks,
        coalesce(sum(click) over (ordered rows unbounded preceding), 0)::int as click_number
    from log
    window ordered as (partition by user order by t),
        earlier as (ordered rows between unbounded preceding and 1 preceding)),
by_video as (
    select *,
        coalesce(sum(weight) over earlier, 0) / weight as video_heat,
        (coalesce(sum(click) over earlier, 0) + 3) / (count(*) over earlier + 10) as video_rate,
        (coalesce(sum(play) over today, 0) + 200) / (count(*) over today + 10) as video_play,
        row_number() over (partition by user, author order by t) - 1 as author_shown,
        shown - max(case when since is null or since > 1800 then shown end)
            over (partition by user order by t rows unbounded preceding) as in_visit
    from by_user
    window ordered as (partition by video order by t),
        earlier as (ordered rows between unbounded preceding and 1 preceding),
        today as (ordered range between reach preceding and 1 preceding)),
with_lists as (
    select *, coalesce(list(video) over (partition by user order by t
        rows between 50 preceding and 1 preceding), []) as last_shown
    from by_video),
after_click as (
    select user, click_number as clicks, list(video) over (partition by user order by t
        rows 49 preceding) as list
    from by_user where click = 1)
select {", ".join(COLUMNS[:-1])}, coalesce(list, []) as last_clicked
from with_lists left join after_click using (user, clicks)
"""


def with_duckdb(cores):
    import duckdb

    began = time.perf_counter()
    connection = duckdb.connect(config={"threads": cores, "preserve_insertion_order": False})
    connection.sql(f"copy ({SQL}) to 'duckdb.parquet'")
    return time.perf_counter() - began


def with_polars(_cores):
    """Each sort is done once. Sums are differences of running sums, and lists are slices."""
    import polars as pl

    t, click, play, weight, index = map(pl.col, ["t", "click", "play", "weight", "index"])

    def sorted_by(frame, *keys):
        begins = pl.any_horizontal(pl.col(k).ne_missing(pl.col(k).shift()) for k in keys)
        frame = frame.drop("index", strict=False).sort(*keys, "t")
        frame = frame.with_columns(index=pl.int_range(pl.len()))
        return frame.with_columns(first=pl.when(begins).then(index).forward_fill())

    def with_window(frame, key):
        start = ((t // HOUR - 24) * HOUR - T0).clip(0)
        place = pl.col(key) * 2**32
        return frame.with_columns(start=(place + t - T0).search_sorted(place + start))

    def since(first, value):
        running = value.cum_sum() - value
        return running - running.gather(pl.col(first))

    def faded(value, key):
        return (value * weight).cum_sum().shift(fill_value=0).over(key) / weight

    def lists(frame, name, closed):
        rolling = frame.set_sorted("index").rolling("index", period="50i", closed=closed, group_by="user")
        return rolling.agg(pl.col("video").alias(name))[name]

    began = time.perf_counter()
    log = pl.read_csv("log.csv").with_columns(weight=2.0 ** ((t - T0) / DAY))
    log = with_window(sorted_by(log, "video"), "video").with_columns(
        video_heat=faded(1, "video"),
        video_rate=(since("first", click) + 3) / (index - pl.col("first") + 10),
        video_play=(since("start", play) + 200) / (index - pl.col("start") + 10),
    )
    pause = pl.when(index > pl.col("first")).then(t.diff() / 1000)
    log = with_window(sorted_by(log, "user"), "user").with_columns(
        shown=index - pl.col("first"),
        since=pause,
        in_visit=index - pl.when(pause.fill_null(1e9) > 1800).then(index).forward_fill(),
        clicks_today=since("start", click),
        played=since("first", play),
        user_rate=(faded(click, "user") + 3) / (faded(1, "user") + 10),
        author_shown=pl.int_range(pl.len()).over("user", "author"),
        last_click=pl.when(since("first", click) > 0).then(click.cum_sum() - click - 1),
    )
    clicks = log.select("user", "video", "click").filter(click == 1)
    after_click = lists(clicks.with_columns(index=pl.int_range(pl.len())), "last_clicked", "right")
    log = log.with_columns(lists(log, "last_shown", "left"), after_click.gather(log["last_click"]))
    log.select(COLUMNS).write_parquet("polars.parquet", compression="snappy", statistics=False)
    return time.perf_counter() - began


PEERS = {"duckdb": with_duckdb, "polars": with_polars}


def write_log(n_rows):
    """A week in the order of time, with 200 rows for a user on average and skewed videos."""
    import polars as pl

    rng = np.random.default_rng(1)
    video = (rng.random(n_rows) ** 3 * (n_rows // 50)).astype(np.int64)
    log = {
        "t": T0 + np.cumsum(rng.integers(1, 14 * DAY // n_rows, n_rows)),
        "user": (rng.random(n_rows) ** 2 * (n_rows // 200)).astype(np.int64),
        "video": video,
        "author": video * 7919 % (n_rows // 500),
        "click": (rng.random(n_rows) < 0.3).astype(np.int64),
        "play": rng.geometric(0.05, n_rows),
    }
    pl.DataFrame(log).write_csv("log.csv")


def write_config():
    config = {
        "version": 2,
        "name": "counters",
        "data": {
            "train": "log.csv",
            "time": "t",
            "cache": "cache",
            "counters": [{"name": name, **c} for name, c in (NUMBERS | LISTS).items()],
        },
        "features": [
            {"names": ["user", "video", "author"]},
            {"names": list(NUMBERS), "kind": "dense"},
            {"names": list(LISTS), "table": "video", "split": "|"},
        ],
        "tasks": {"click": {"label": "click"}},
        "model": {"type": "lr"},
    }
    with open("job.json", "w", encoding="utf-8") as file:
        json.dump(config, file)


def prepare(mtps, *settings):
    shutil.rmtree("cache", ignore_errors=True)
    command = [mtps, "data", "prepare", "-c", "job.json", "-q", *settings]
    began = time.perf_counter()
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return time.perf_counter() - began


def run_peer(name, cores):
    command = [sys.executable, os.path.abspath(sys.argv[0]), "--peer", name, "--cores", str(cores)]
    return float(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)


def check_values(mtps):
    import polars as pl

    def same(a, b):
        return np.allclose(a.to_numpy().astype(float), b.to_numpy().astype(float), 1e-6, 1e-9, True)

    def joined(lists):
        return lists.cast(pl.List(pl.String)).list.join(" ").fill_null("")

    duck, polar = (pl.read_parquet(f"{name}.parquet").sort("t") for name in PEERS)
    command = [mtps, "data", "head", "-c", "job.json", "--json", "-n", str(CHECKED_ROWS)]
    # The latest rows have the longest histories. The earlier ones count as training rows.
    log = pl.read_csv("log.csv")
    log[:-CHECKED_ROWS].write_csv("earlier.csv")
    log[-CHECKED_ROWS:].write_csv("latest.csv")
    for setting in ["train=earlier.csv", "eval=latest.csv", "eval_counters=continued"]:
        command += ["--set", f"data.{setting}"]
    shown = subprocess.run([*command, "--source", "eval"], check=True, stdout=subprocess.PIPE)
    rows = [row["features"] for row in json.loads(shown.stdout)["rows"]]
    for name in NUMBERS:
        ours = pl.Series([row[name] for row in rows], dtype=pl.Float64, strict=False)
        if not (same(duck[name], polar[name]) and same(ours, polar[name][-CHECKED_ROWS:])):
            sys.exit(f"the values of {name} differ")
    for name in LISTS:
        ours, theirs = [" ".join(row[name] or []) for row in rows], joined(polar[name])
        if not (joined(duck[name]) == theirs).all() or ours != list(theirs[-CHECKED_ROWS:]):
            sys.exit(f"the values of {name} differ")
    print("all values are equal")


def measure(args):
    write_log(args.rows)
    write_config()
    times = {name: [] for name in ["mtps", *PEERS]}
    for _ in range(args.rounds):
        times["mtps"].append(prepare(args.mtps))
        for name in PEERS:
            times[name].append(run_peer(name, args.cores))
    best = {name: min(seconds) for name, seconds in times.items()}
    faster = min(PEERS, key=best.get)
    rest = prepare(args.mtps, "--set", f"data.train.files={faster}.parquet")
    for name, seconds in best.items():
        print(f"{name:7} {seconds:6.2f} s  {1e6 * seconds / args.rows:5.2f} us for a row")
    print(f"ratio to {faster}'s columns alone: {best[faster] / best['mtps']:.2f}")
    print(f"ratio with preparing them ({rest:.2f} s): {(best[faster] + rest) / best['mtps']:.2f}")
    check_values(args.mtps)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("mtps", nargs="?", default="mtps")
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--cores", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=2)
    parser.add_argument("--keep", help="work in this folder, and leave the files there")
    parser.add_argument("--peer", choices=PEERS, help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.peer:
        print(PEERS[args.peer](args.cores))
        return
    args.mtps = os.path.abspath(shutil.which(args.mtps) or args.mtps)
    sys.argv[0] = os.path.abspath(sys.argv[0])
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[: args.cores])
    os.environ.update(POLARS_MAX_THREADS=str(args.cores), MTPS_PYTHON=sys.executable)
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(args.keep or folder)
        measure(args)


if __name__ == "__main__":
    main()

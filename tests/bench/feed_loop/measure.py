#!/usr/bin/env python3
"""Measures the loop of docs/serve/impressions.md in the world of world.py. MTPS names the program.

A feed runs on events for two days. Four copies of it then go on for ten days, and the last five count."""

import argparse
import concurrent.futures
import os
import tempfile
from pathlib import Path

import numpy as np
from application import EXPLORE, Application
from world import Audience, World

MTPS = Path(os.environ.get("MTPS", "build/release/bin/mtps")).resolve()
USERS, ITEMS = 1500, 400
FORK_DAY, COUNTED_DAY, END_DAY = 2, 7, 12
EVENTS, LOOP, GREEDY = "events alone", "the loop", "the loop without exploration"
ORDINARY = "events alone, without exploration"
ARMS = (ORDINARY, EVENTS, LOOP, GREEDY)


def best_new_item(world):
    """Of the items that arrive between the fork and the counted days, the one that would get most likes."""
    new = np.flatnonzero((world.born >= FORK_DAY) & (world.born < COUNTED_DAY))
    likes = sum(world.click(user, new) * world.like(user, new) for user in range(world.n_users))
    return new[np.argmax(likes)]


def best_likes(audience, day):
    users = range(audience.world.n_users)
    return np.mean([audience.true_likes(user, audience.best_list(user, day)) for user in users])


def live_on(feed):
    item = best_new_item(feed.audience.world)
    likes, best, shares = [], [], []
    for day in range(FORK_DAY, END_DAY):
        best.append(best_likes(feed.audience, day))
        own, lists = feed.live_day(day)
        likes.append(own)
        shares.append(lists[item])
    counted = slice(COUNTED_DAY - FORK_DAY, None)
    return {
        "likes per list": np.mean(likes[counted]),
        "by the true tastes": np.mean(best[counted]),
        "lists with the best new item, first day": shares[feed.audience.world.born[item] - FORK_DAY],
        "the same, its best day": max(shares),
        "next day, explored": feed.preview(END_DAY, EXPLORE),
        "next day, best first": feed.preview(END_DAY, None),
    }


def begin(seed, folder):
    feed = Application(MTPS, folder / "start", Audience(World(seed, USERS, ITEMS, END_DAY + 1)))
    feed.draft()
    for day in range(FORK_DAY):
        feed.live_day(day)
    return feed


def go_on(start, name):
    feed = start.fork(start.folder.with_name(name))
    if name in (LOOP, GREEDY):
        feed.go_over_to_impressions()
    if name in (ORDINARY, GREEDY):
        feed.explore = None
    return live_on(feed)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=5)
    seeds = range(1, parser.parse_args().seeds + 1)
    with tempfile.TemporaryDirectory() as work, concurrent.futures.ProcessPoolExecutor() as pool:
        starts = list(pool.map(begin, seeds, [Path(work, str(seed)) for seed in seeds]))
        running = {name: pool.map(go_on, starts, [name] * len(starts)) for name in ARMS}
        results = {name: list(runs) for name, runs in running.items()}
    for name, runs in results.items():
        for figure in runs[0]:
            values = [run[figure] for run in runs]
            print(f"{name}: {figure}: {np.mean(values):.3f} ({' '.join(f'{v:.3f}' for v in values)})")
    ratios = [a["likes per list"] / b["likes per list"] for a, b in zip(results[LOOP], results[ORDINARY], strict=True)]
    print(f"the loop over an ordinary feed: {np.mean(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})")


if __name__ == "__main__":
    main()

"""Cuts the random log of ../data/counter_values.py into deliveries, and writes the jobs that follow it.

usage: counter_kinds.py SEED

files/ has the deliveries. given/ has the same ones, with pandas' columns in place of some counters.
"""

import json
import os
import sys

import numpy as np
import pandas as pd
from counter_values import COUNTERS, EARLY, EXACT, LATE, WAIT, config, random_likes, random_log, write_json
from plain_counters import counter_values, join_events

N_DELIVERIES = 8
GIVEN = EXACT | {name: LATE[name] for name in ("likes", "last_liked")}
EVENTS = {"match": ["video"], "wait": WAIT, "early": EARLY, "flag": "liked"}
JOINS = [{"files": "likes", "format": "csv", "key": "user", "events": EVENTS}]


def write_deliveries(folder, log, cuts):
    os.mkdir(folder)
    for i in range(N_DELIVERIES):
        log[cuts[i] : cuts[i + 1]].sample(frac=1, random_state=i).to_csv(f"{folder}/{i}.csv", index=False)


def followed(counters):
    job = config(counters, "logs", joins=JOINS)
    job["train"] = {"batch_size": 64, "lanes": 2}
    job["cluster"] = {"threads": 1}
    job["guard"] = {"passes": "off", "models": "off"}
    job["checkpoint"] = {"keep": 20}
    job["follow"] = {"complete": "rename", "poll": "50 ms", "min_rows": 1, "pass_rows": 200}
    return job


def witness():
    """Each counter has a table. Its ids spell a row with its value, or are the items of the lists."""
    job = followed(COUNTERS)
    job["features"] = [
        {"name": name} if "last" in c else {"name": f"of_{name}", "expr": f"concat(row, '/', {name})"}
        for name, c in COUNTERS.items()
    ]
    job["model"] = {"type": "lr"}
    return job


def main(seed):
    rng = np.random.default_rng(seed)
    log = random_log(rng)
    # A row without a time stays among its neighbours.
    log = log.loc[log["t"].bfill().ffill().sort_values(kind="stable").index].reset_index(drop=True)
    likes = random_likes(rng, log)
    liked, known = join_events(log, likes, ["user", "video"], WAIT, EARLY)
    joined = log.assign(liked=liked, known=known)
    given = pd.DataFrame(
        {
            name: counter_values(joined, c, known="known" if name in LATE else None, wait=WAIT + EARLY)
            for name, c in GIVEN.items()
        }
    )
    for name in (name for name, c in GIVEN.items() if "last" in c):
        given[name] = given[name].map(json.dumps)

    # Two cuts go through the moment that has the most rows.
    busiest = log.index[log["t"] == log["t"].mode()[0]]
    others = rng.choice(log.index[1:].difference(busiest), N_DELIVERIES - 3, replace=False)
    cuts = sorted([0, busiest[20], busiest[-20], *others, len(log)])
    write_deliveries("files", log, cuts)
    write_deliveries("given", log.join(given), cuts)
    os.mkdir("likes")
    likes.to_csv("likes/0.csv", index=False)
    write_json("witness.json", witness())
    write_json("computed.json", followed(GIVEN))
    given_job = followed(GIVEN)
    for feature in given_job["features"][2:]:
        feature["split"] = "|"
    write_json("given.json", given_job)
    print(*(feature["name"] for feature in witness()["features"]))


if __name__ == "__main__":
    main(int(sys.argv[1]))

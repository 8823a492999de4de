"""Writes a random log with configurations, and compares `mtps data head` with pandas.

usage: counter_values.py MTPS SEED
"""

import importlib.util
import json
import os
import subprocess
import sys

import numpy as np
import pandas as pd
from plain_counters import counter_values, join_events

T0, N_ROWS, N_LATER = 1_700_000_000, 2000, 300
WAIT, EARLY = 120, 10
ODD_IDS = ["a b", "c,d", '["e"]', "f|g", "é", "x" * 300]

# Floating-point sums have no part in these, so a model cannot tell them from pandas' columns.
EXACT = {
    "seen": {"of": "user"},
    "visit": {"of": "user", "gap": 300},
    "since": {"of": ["user", "tab"], "gives": "seconds"},
    "since_click": {"of": "user", "gives": "seconds", "where": "click", "delay": 30, "gap": 900},
    "age": {"of": "video", "gives": "age"},
    "clicking_for": {"of": "user", "gives": "age", "where": "click", "delay": 30, "gap": 400},
    "clicks": {"of": "video", "where": "click > 0", "window": 1200},
    "tab_rows": {"of": "tab", "delay": 60},
    "clicked": {"of": "user", "last": 5, "value": "video", "where": "click"},
    "shown": {"of": "user", "last": 40, "value": "video", "delay": 20},
    "in_visit": {"of": "tab", "last": 3, "value": "video", "gap": 10},
}
OTHERS = {
    "session": {"of": "user", "gives": "session", "gap": 200},
    "heat": {"of": "video", "half_life": 600},
    "demand": {"of": "video", "half_life": 700, "once_per": "user"},
    "variety": {"of": ["user", "tab"], "half_life": 90, "once_per": "video", "where": "click", "delay": 10, "gap": 500},
    "had": {"of": ["user", "video"], "half_life": 300, "gap": 600},
    "played": {"of": "user", "sum": "play"},
    "played_now": {"of": "user", "sum": "play * 2", "gap": 240, "delay": 10},
    "played_lately": {"of": "tab", "sum": "play", "window": 250, "delay": 45},
    "played_fading": {"of": ["tab", "user"], "sum": "play", "half_life": 4},
    "rate": {"of": "video", "mean": "click"},
    "rate_lately": {"of": "user", "mean": "click", "window": 960, "smooth": 3, "prior": 0.25},
    "rate_fading": {"of": "video", "mean": "click", "half_life": 900, "delay": 60},
    "bare_mean": {"of": "user", "mean": "play", "smooth": 0, "where": "tab == 1"},
}
LATE = {
    "like_rate": {"of": "user", "mean": "liked", "half_life": 3000},
    "likes": {"of": "tab", "sum": "liked", "window": 480, "delay": 15},
    "last_liked": {"of": "user", "last": 4, "value": "video", "where": "liked"},
}
COUNTERS = EXACT | OTHERS | LATE


def random_log(rng):
    """Times are few, so that many rows tie; a tenth of all rows have one time and one tab."""
    videos = np.array([f"v{i}" for i in range(30)] + ODD_IDS, dtype=object)
    log = pd.DataFrame(
        {
            "user": rng.integers(0, 40, N_ROWS) ** 2 // 40 * 1.0,
            "video": rng.choice(videos, N_ROWS),
            "tab": rng.integers(0, 2, N_ROWS) * 1.0,
            "t": T0 + 5.0 * rng.integers(0, 900, N_ROWS),
            "click": rng.integers(0, 2, N_ROWS) * 1.0,
            "play": rng.normal(5, 20, N_ROWS).round(3),
        }
    )
    log.loc[rng.random(N_ROWS) < 0.1, ["t", "tab"]] = [T0 + 2000.0, 1.0]
    log = log.sort_values("t", ignore_index=True)
    for column in ("user", "video", "t", "play"):
        log.loc[rng.random(N_ROWS) < 0.03, column] = np.nan
    earlier = log[:-N_LATER].sample(frac=1, random_state=rng.integers(1 << 30))
    log = pd.concat([earlier, log[-N_LATER:]], ignore_index=True)
    return log.assign(row=log.index)


def random_likes(rng, log):
    """Some come too early or too late for their rows. Two strangers make the log cover all rows."""
    likes = log.dropna()[["user", "video", "t"]].sample(frac=0.3, random_state=rng.integers(1 << 30))
    likes["t"] += 5 * rng.integers(-4, 30, len(likes))
    strangers = pd.DataFrame({"user": 99.0, "video": "v0", "t": [T0 - 200.0, T0 + 5000.0]})
    return pd.concat([likes, strangers]).sort_values("t")


def config(counters, train, **data):
    lists = [name for name, c in counters.items() if "last" in c]
    numbers = [name for name, c in counters.items() if "last" not in c and name != "session"]
    pools = ["mean", {"attention": {"target": "video"}}]
    features = [{"names": ["user", "video"]}]
    features += [{"names": numbers, "kind": "dense", "default": -1}]
    features += [{"name": "session"}] if "session" in counters else []
    features += [
        {"name": name, "table": "video", "pool": pools[i % 2], "max_len": 30, "keep": "last"}
        for i, name in enumerate(lists)
    ]
    return {
        "version": 2,
        "name": "job",
        "data": {
            "train": {"files": train},
            "time": "t",
            "counters": [{"name": name, **c} for name, c in counters.items()],
            **data,
        },
        "features": features,
        "tasks": {"click": {"label": "click"}},
        "model": {"type": "dnn", "bottom": {"layers": [4]}},
        "train": {"batch_size": 256, "epochs": 1, "lanes": 4},
    }


def write_json(path, value):
    with open(path, "w", encoding="utf-8") as file:
        json.dump(value, file)


def write_files(log, likes, expected):
    parts = [f"part{i}.csv" for i in range(3)]
    for i, path in enumerate(parts):
        log[:-N_LATER][i::3].to_csv(path, index=False)
    log[-N_LATER:].to_csv("later.csv", index=False)
    log.to_csv("all.csv", index=False)
    log.to_json("all.jsonl", orient="records", lines=True)
    likes.to_csv("likes.csv", index=False)
    events = {"match": ["video"], "wait": WAIT, "early": EARLY, "flag": "liked"}
    joins = [{"files": "likes.csv", "format": "csv", "key": "user", "events": events}]
    job = config(COUNTERS, parts, joins=joins, eval="later.csv", eval_counters="continued")
    write_json("job.json", job)
    write_json("exact.json", config(EXACT, "all.csv"))
    # A column of the files takes the place of the counter with its name.
    given = expected[list(EXACT)].copy()
    for name in (name for name, c in EXACT.items() if "last" in c):
        given[name] = given[name].map(json.dumps)
    log.join(given).to_csv("given.csv", index=False)
    given_config = config(EXACT, "given.csv")
    for feature in given_config["features"][2:]:
        feature["split"] = "|"
    write_json("given.json", given_config)


def head(mtps, *arguments):
    command = [mtps, "data", "head", "-c", "job.json", "--json", "-n", str(N_ROWS), *arguments]
    rows = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)["rows"]
    return pd.DataFrame([row["features"] for row in rows])


def compare(what, got, expected):
    assert len(got) == len(expected), f"{what}: {len(got)} rows, expected {len(expected)}"
    for name, counter in COUNTERS.items():
        for row, value, wanted in zip(expected.index, got[name], expected[name], strict=True):
            if "last" in counter:
                equal = list(value or []) == wanted[-30:]
            else:
                number = np.nan if value is None else float(value)
                tolerance = 0 if name == "session" else 1e-6
                equal = np.isclose(number, wanted, tolerance, 1e-9, equal_nan=True)
            assert equal, f"{what}: row {row} has {name} = {value}, expected {wanted}"


def main(mtps, seed):
    rng = np.random.default_rng(seed)
    log = random_log(rng)
    likes = random_likes(rng, log)
    liked, known = join_events(log, likes, ["user", "video"], WAIT, EARLY)
    joined = log.assign(liked=liked, known=known)
    expected = pd.DataFrame(
        {
            name: counter_values(joined, c, known="known" if name in LATE else None, wait=WAIT + EARLY)
            for name, c in COUNTERS.items()
        }
    )
    write_files(log, likes, expected)
    whole = ["--set", "data.train.files=all.csv"]
    compare("one file", head(mtps, *whole), expected)
    compare("little memory", head(mtps, *whole, "--set", "data.join_memory=100KiB"), expected)
    json_lines = ["--set", "data.train={files: all.jsonl, format: jsonl}"]
    compare("JSON Lines", head(mtps, *json_lines), expected)
    if importlib.util.find_spec("pyarrow"):
        log.to_parquet("all.parquet")
        os.environ["MTPS_PYTHON"] = sys.executable
        compare("Parquet", head(mtps, "--set", "data.train.files=all.parquet"), expected)
    compare("continued", head(mtps, "--source", "eval"), expected[-N_LATER:])


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]))

"""Writes a log of three days, and compares the values that `predict --keep` wrote with pandas.

usage: hot_counters.py write | compare KIND.NAME.kept.csv...

KIND says what the rows of the file may see: `all` of the log, the log without the first two days
of the `erased` user, what is `earlier` than the middle of the second day, or a `coarse` log with
three dates, whose three parts each have rows of all dates.
"""

import json
import sys
from pathlib import Path

import numpy as np
import pandas as pd
from counter_values import EXACT, OTHERS, T0, config, write_json
from plain_counters import counter_values

COUNTERS = EXACT | OTHERS
DAY, ROWS_A_DAY, N_ASKED = 1500, 400, 120
CUT = T0 + DAY + 700


def random_rows(rng, n):
    return pd.DataFrame(
        {
            "user": rng.integers(0, 30, n) ** 2 // 30,
            "video": [f"v{i}" for i in rng.integers(0, 20, n)],
            "tab": rng.integers(0, 2, n),
            "click": rng.integers(0, 2, n),
            "play": rng.normal(5, 20, n).round(3),
        }
    )


def make_log():
    """Many rows have one time, and some are equal. The asked rows come after the log."""
    rng = np.random.default_rng(5)
    n = 3 * ROWS_A_DAY
    log = random_rows(rng, n).assign(t=np.sort(T0 + 5 * rng.integers(0, 3 * DAY // 5, n)))
    log = pd.concat([log, log[::50]]).sort_values("t", ignore_index=True)
    log = log.assign(day=(log.t - T0) // DAY + 1, row=log.index)
    asked = random_rows(rng, N_ASKED).assign(t=T0 + 3 * DAY + 10, day=4)
    return log, asked.assign(row=len(log) + asked.index)


def make_coarse_log():
    """Rows differ in their user, video or page. No counter reads the page."""
    log, asked = make_log()
    log["t"] = T0 + (log.day - 1) * DAY
    log["page"] = log.groupby(["t", "user", "video"]).cumcount()
    log["part"] = np.random.default_rng(6).integers(1, 4, len(log))
    return log, asked.assign(page=0)


def write_coarse(job):
    log, asked = make_coarse_log()
    for part, rows in log.groupby("part"):
        rows.to_csv(f"part{part}.csv", index=False)
    log[(log.part > 1) | (log.user < 9)].iloc[::-1, ::-1].to_csv("mixed.csv", index=False)
    log[log.part == 3].drop(columns="page").to_csv("pageless.csv", index=False)
    pd.concat([log[log.part == 3], log[log.part == 1][:3]]).to_csv("alike.csv", index=False)
    asked.to_csv("ask.csv", index=False)
    write_json("coarse.json", job | {"features": [*job["features"], {"name": "page"}]})


def write():
    log, asked = make_log()
    for day, rows in log.groupby("day"):
        rows.to_csv(f"day{day}.csv", index=False)
    log.to_csv("days.csv", index=False)
    job = config(COUNTERS, "day1.csv")
    job["train"]["batch_size"] = 128
    job["cluster"] = {"threads": 1}
    write_json("job.json", job)
    write_coarse(job)
    Path("kept.txt").write_text(",".join(["row", *COUNTERS]), encoding="utf-8")
    Path("cut.txt").write_text(str(CUT), encoding="utf-8")


def expected_values(kind):
    log, asked = make_coarse_log() if kind == "coarse" else make_log()
    if kind == "earlier":
        log = log[log.t < CUT]
    whole = pd.concat([log, asked], ignore_index=True)
    without_user = whole[(whole.user != 0) | (whole.day > 2)].reset_index(drop=True)
    columns = {}
    for name, counter in COUNTERS.items():
        keeps_users = "user" in counter["of"] or counter.get("once_per") == "user"
        rows = without_user if kind == "erased" and keeps_users else whole
        columns[name] = dict(zip(rows.row, counter_values(rows, counter), strict=True))
    return columns


def compare(path, expected):
    got = pd.read_csv(path, keep_default_na=False, dtype=str)
    assert len(got) >= N_ASKED, f"{path} has {len(got)} rows"
    for name, counter in COUNTERS.items():
        if counter.get("once_per") == "user" and "erased.fe." in path:
            continue  # The followed job has summed up some of the user's rows, and their weight stays.
        for row, text in zip(got.row, got[name], strict=True):
            wanted = expected[name][int(row)]
            if "last" in counter:
                equal = json.loads(text or "[]") == wanted
            else:
                tolerance = 0 if name == "session" else 1e-6
                equal = np.isclose(float(text or "nan"), wanted, tolerance, 1e-9, equal_nan=True)
            assert equal, f"{path}: row {row} has {name} = {text}, expected {wanted}"


def main(command, *paths):
    if command == "write":
        write()
    for kind in ("all", "erased", "earlier", "coarse") if paths else ():
        expected = expected_values(kind)
        own = [path for path in paths if Path(path).name.startswith(kind + ".")]
        assert own, f"no file is of the kind {kind}"
        for path in own:
            compare(path, expected)


if __name__ == "__main__":
    main(*sys.argv[1:])

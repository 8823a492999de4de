#!/usr/bin/env python3
"""Follows a news log hour by hour, and measures the lists that are served before each hour is learnt.

    tests/bench/news.py FOLDER [OPTION...]

FOLDER has the hourly files of the Globo clicks. Options go to `mtps train -c tests/bench/news.yaml`, such as
`--set guard.models=off`. MTPS names the program. The script needs pandas, zstandard and the package mtps_infer.

It prints hit rates at 20, as means over the hours:
  - of the last click of up to 300 sessions an hour, whose earlier clicks are sent as events,
  - of the first click of each reader whom the log has not had before, and
  - of those first clicks in the 20 most clicked articles of the hour before.
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

import mtps_infer
import pandas as pd

HERE = Path(__file__).resolve().parent
MTPS = os.environ.get("MTPS", str(HERE.parents[1] / "build/release/bin/mtps"))
ITEM, TIME, N_SESSIONS = "click_article_id", "click_timestamp", 300


def is_listed(model, target, earlier):
    """The request comes just after the earlier clicks, and has only what the site knew by then."""
    known = earlier[-1] if earlier else target
    context = {name: known[name] for name in model.inputs if name in known and name not in (ITEM, "click_referrer_type")}
    context[TIME] = known[TIME] + 1 if earlier else known["session_start"]
    events = [{name: click[name] for name in model.event_inputs} for click in earlier]
    found = model.recommend(context, 20, events=events or None, exclude=[click[ITEM] for click in earlier])
    return str(target[ITEM]) in {item["id"] for item in found}


def mean(hits):
    return pd.Series(hits, dtype=float).mean()


def measure(versions, clicks, before, readers):
    chosen = clicks.session_id.drop_duplicates().sample(frac=1, random_state=0)[:N_SESSIONS]
    sessions = [rows.to_dict("records")[-20:] for _, rows in clicks[clicks.session_id.isin(chosen)].groupby("session_id")]
    firsts = clicks[~clicks.user_id.isin(readers)].drop_duplicates("user_id")
    with mtps_infer.Model(versions, check_all=False) as model:
        return {
            "last clicks of sessions": mean([is_listed(model, rows[-1], rows[:-1]) for rows in sessions]),
            "first clicks of unknown readers": mean([is_listed(model, row, []) for row in firsts.to_dict("records")]),
            "those in the last hour's top 20": firsts[ITEM].isin(before[ITEM].value_counts().index[:20]).mean(),
        }


def is_learnt(job, number):
    """Waits until the job has dealt with this pass."""
    for line in job.stderr:
        if f"metrics  pass {number}:" in line:
            return True
        if f"pass {number} (" in line and "is set aside" in line:
            return False
    sys.exit("the job has ended")


def follow(job, work, paths):
    hours, learnt, readers, before = [], [], set(), None
    for path in paths:
        clicks = pd.read_csv(path)
        if clicks.empty:
            continue
        if before is not None:
            hours.append(measure(work / "versions", clicks, before, readers))
        (work / "log" / path.name).symlink_to(path.resolve())
        learnt.append(is_learnt(job, len(learnt) + 1))
        readers.update(clicks.user_id)
        before = clicks
    print(pd.DataFrame(hours).astype(float).mean().round(4).to_string())
    print(f"{learnt.count(False)} of {len(learnt)} passes were set aside")


def main(folder, *options):
    with tempfile.TemporaryDirectory() as name:
        work = Path(name)
        (work / "log").mkdir()
        command = [MTPS, "train", "-c", HERE / "news.yaml", "--follow", "--publish", work / "versions", "--run-dir", work / "run"]
        with subprocess.Popen([*command, "--set", f"data.train={work}/log", *options], stderr=subprocess.PIPE, text=True) as job:
            try:
                follow(job, work, sorted(Path(folder).glob("*.csv*")))
            finally:
                job.terminate()
                job.communicate()


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(*sys.argv[1:])

"""The loop of docs/serve/impressions.md, for one seed of tests/bench/feed_loop."""

import os
import sys
from pathlib import Path

sys.path.append(os.environ["TOP"] + "/tests/bench/feed_loop")

import measure
import numpy as np
from application import Server

WHOLE = sys.argv[1:] == ["whole"]
start = measure.begin(1, Path.cwd())
if WHOLE:
    events, loop = (measure.go_on(start, name) for name in (measure.EVENTS, measure.LOOP))
    print(events, loop, sep="\n")
    assert 1.15 * events["likes per list"] < loop["likes per list"] < loop["by the true tastes"]
    assert 0 < 3 * loop["lists with the best new item, first day"] < loop["the same, its best day"]
else:
    feed = start.fork(Path(measure.LOOP).resolve())
    feed.go_over_to_impressions()
    for day in range(measure.FORK_DAY, measure.FORK_DAY + 4):
        print(f"day {day}: {feed.live_day(day)[0]:.3f} true likes per list")

# The served version has chosen the logged rows, so its recall on them must not hold the model back.
log = Path(measure.LOOP, "job.log").read_text()
assert "for the served one" not in log and "counter/history is restarted" not in log, log

with Server(measure.MTPS, Path(measure.LOOP), False) as server:
    rare = "impressions < 100"
    explore = {"new_share": 1, "new_if": rare, "temperature": 1}
    reserved = server.recommend({"user": 7, "top_k": 5, "explore": explore})["items"]
    allowed = server.recommend({"user": 7, "top_k": 1000, "filter": rare})["items"]
    listed = server.recommend({"user": 7, "top_k": 1000})["items"]
# After four days, most items are still rare.
assert 5 < len(allowed) < (measure.ITEMS if WHOLE else len(listed))
assert {"p_click", "p_like"} <= reserved[0]["scores"].keys()
assert {item["id"] for item in reserved} <= {item["id"] for item in allowed}

# The draft draws a reserved place by a softmax of the retrieval scores.
scores = {item["id"]: item["scores"]["next"] for item in allowed}
weights = {item: np.exp(score / np.std([*scores.values()])) for item, score in scores.items()}
expected = weights[reserved[0]["id"]] / sum(weights.values())
assert abs(reserved[0]["probability"] / expected - 1) < 1e-3, (reserved[0], expected)

"""Serves configs/kuairand-histories.yaml from ids alone: histories.py OFFLINE.csv EVERY URL

OFFLINE.csv has the rows after the bundle's, with the scores that the checkpoint gives them in the
whole log. The rows of one user in EVERY are asked for, each with that user's rows as events."""

import collections
import csv
import sys

import mtps_infer
from asking import Server, assert_scores, unranked

MODEL, SERVER = mtps_infer.Model("bundle"), Server(sys.argv[3], "m")
assert sorted(MODEL.inputs) == ["date", "hourmin", "tab", "time_ms", "user_id", "video_id"], MODEL.inputs

by_user = collections.defaultdict(list)
with open(sys.argv[1]) as file:
    for line in csv.DictReader(file):
        by_user[line["user_id"]].append(line)

n_rows = n_moved = 0
for lines in list(by_user.values())[:: int(sys.argv[2])]:
    rows = [{name: int(line[name]) for name in MODEL.inputs} for line in lines]
    want = [{task: float(line[task]) for task in MODEL.tasks} for line in lines]
    assert_scores(MODEL.score(rows, events=rows), want, rows[0])
    user = rows[-1] | {"video_id": None}
    ranking = SERVER.post("rank", user=user, candidates=[rows[-1]["video_id"], 1], events=rows, by="click")["ranking"]
    assert_scores(unranked(ranking)[:1], want[-1:], user)
    n_rows += len(rows)
    n_moved += abs(MODEL.score(rows[-1:])[0]["click"] - want[-1]["click"]) > 1e-4
assert n_moved > 10, "events make no difference"
print(f"{n_rows} rows have their offline scores")

"""from_feed.py FORM: trains and serves a feed, drafts the step to its lists, and lets the job go on."""

import csv
import http.client
import json
import os
import random
import subprocess
import sys
from pathlib import Path

MTPS = os.environ["MTPS"]
START, USERS = 1767225600, 40
JOB = ("follow.stop_when_idle=0", "follow.settle=1ms", "follow.min_rows=1", "cluster.threads=1", "guard.models=off")
BY_HAND = """
version: 2
data:
  train: {files: events, where: 'user != "u3"'}
  group: user
  time: time
  counters: [{name: impressions, of: user, value: item, last: 5}]
features: [{name: item}, {name: impressions, table: item}]
tasks:
  next: {label: 'event != "hide"', retrieve: {item: item, user_side: {of: [impressions]}}}
  good: {label: stars >= 4, retrieve: {}}
"""
draw = random.Random(1)


def mtps(*words, code=0):
    done = subprocess.run([MTPS, *words], capture_output=True, text=True, check=False)
    assert done.returncode == code, (words, done.stderr)
    return done


def write(name, rows, delimiter=","):
    Path(name).parent.mkdir(exist_ok=True)
    with open(name, "w", newline="") as file:
        csv.writer(file, delimiter=delimiter).writerows(rows)


def past(n):
    return [(START + 30 * i, f"u{draw.randrange(USERS)}", draw.randrange(100, 300)) for i in range(n)]


def follow(config, bundle):
    log = mtps("train", "-c", config, "--follow", *(word for key in JOB for word in ("--set", key))).stderr
    mtps("export", "runs/feed", "-o", bundle, "--with-counters", "--with-joins")
    return log


def serve(clock):
    """Gives the time, the user, the item and the request's id of each listed item."""
    command = [MTPS, "serve", "--bundle", "feed=before", "--port", "0", "--json", "--log-lists", "served"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as server:
        try:
            link = http.client.HTTPConnection(json.loads(server.stdout.readline())["url"].removeprefix("http://"))
            shown = []
            for i in range(USERS):
                body = {"user": f"u{i}", "top_k": 6, "log": {clock: START + 200000 + i} if clock else {}}
                link.request("POST", "/v1/models/feed:recommend", json.dumps(body), {"Content-Type": "application/json"})
                answer = json.load(link.getresponse())
                shown += [(f"u{i}", int(item["id"]), answer["request_id"]) for item in answer["items"]]
            link.close()
        finally:
            server.terminate()
    rows = [json.loads(line) for path in Path("served").rglob("*.jsonl") for line in path.read_text().splitlines()]
    times = {row["request_id"]: row[clock] if clock else row["served_at"] // 1000 for row in rows}
    return [(times[row[2]] + 2, *row) for row in shown]


def step(labels, n_learnt):
    """`labels` has each task's expected label for every listed item."""
    Path("next").mkdir()
    logs = ("--data", "served/feed", "--actions", "actions")
    said = mtps("init", "--from-feed", "feed.yaml", *logs, "-o", "next/step.yaml").stderr
    assert not ("keep_seen: true" in Path("feed.yaml").read_text() and "lists will leave out" in said), said
    head = mtps("data", "head", "-c", "next/step.yaml", "-n", "1000", "--json").stdout
    for task, want in labels.items():
        assert [row["tasks"][task] == 1 for row in json.loads(head)["rows"]] == want, task
    log = follow("next/step.yaml", "after")
    assert all("no such counter" in line for line in log.splitlines() if "is restarted" in line), log
    stats = mtps("data", "stats", "-c", "next/step.yaml", "--json").stdout
    assert json.loads(stats)["rows"] == n_learnt, stats


def odd():
    like, header = 'like "it\'s" ${x} #1: \\', ["event time", "user: id", "item-id", "event's type"]
    write("events/0.csv", [header, *((*row, draw.choice(["click", like])) for row in past(2400))], ";")
    write("items.csv", [("item-id", "main topic"), *((i, f"t{i % 5}") for i in range(100, 300))])
    mtps("init", "--data", "events", "--join", "items.csv:item-id", "--goal", like, "--quick", "-o", "feed.yaml")
    follow("feed.yaml", "before")
    shown = serve(header[0])
    kinds = [draw.choice(["click", like, "skip", None]) for _ in shown]
    events = [(*row, kind) for row, own in zip(shown, kinds, strict=True) if own for kind in ("Item Shown", own)]
    write("actions/0.csv", [(*header[:3], "list", header[3]), *events, (shown[-1][0] + 700, "", "", "", "")])
    labels = {"next": [k in ("click", like) for k in kinds], "p_like_it_s_x": [k == like for k in kinds]}
    step(labels, len(events) // 2)
    write("users.csv", [header[1:2], ["u1"]])
    assert len(mtps("recommend", "--bundle", "after", "-i", "users.csv").stdout.splitlines()) > 1
    write("users.csv", [["who"], ["u1"]])
    assert "has no column 'user: id'" in mtps("recommend", "--bundle", "after", "-i", "users.csv", code=64).stderr


def news():
    rows = [(t, user, 100 + (t - START) // 600 + item % 4, draw.choice(["ios", "web"])) for t, user, item in past(4000)]
    write("events/0.csv", [("time", "user_id", "item_id", "device"), *rows])
    mtps("init", "--data", "events", "--quick", "-o", "feed.yaml")
    assert "last_device" in Path("feed.yaml").read_text()
    follow("feed.yaml", "before")
    shown = serve("time")
    names = ("timestamp", "user_id", "item_id", "request_id", "device")
    events = [dict(zip(names, (*row, "ios"), strict=True)) for row in shown[::4]] + [{"timestamp": shown[-1][0] + 700}]
    Path("actions").mkdir()
    Path("actions/0.jsonl").write_text("".join(json.dumps(event) + "\n" for event in events))
    step({"p_next": [i % 4 == 0 for i in range(len(shown))]}, len(shown))


def untimed():
    write("events/0.tsv", [row[1:] for row in past(600)], "\t")
    mtps("init", "--data", "events", "--columns", "user,item", "--quick", "-o", "feed.yaml")
    follow("feed.yaml", "before")
    shown = serve(None)
    write("actions/0.csv", [("time", "user", "item", "request_id"), *shown[::4], (shown[-1][0] + 700, "", "", "")])
    step({"p_next": [i % 4 == 0 for i in range(len(shown))]}, len(shown))


def by_hand():
    header = ("time", "user", "item", "event", "stars")
    write("events/0.csv", [header, *((*row, "rate", draw.randint(1, 5)) for row in past(600))])
    Path("feed.yaml").write_text(BY_HAND)
    follow("feed.yaml", "before")
    rated = [(row, draw.randint(0, 5)) for row in serve("time")]
    events = [(*row, *e) for row, stars in rated for e in (("display", ""), ("rate" if stars else "hide", stars))]
    write("actions/0.csv", [(*header[:3], "request_id", *header[3:]), *events, (events[-1][0] + 700, *[""] * 5)])
    labels = {"next": [stars > 0 for _, stars in rated], "p_good": [stars >= 4 for _, stars in rated]}
    step(labels, sum(row[1] != "u3" for row, _ in rated))


Path(sys.argv[1]).mkdir()
os.chdir(sys.argv[1])
globals()[sys.argv[1]]()

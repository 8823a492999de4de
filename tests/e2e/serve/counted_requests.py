"""Requests with ids alone, against counters that are computed here from their definitions.

    counted_requests.py make              writes the log and the configuration
    counted_requests.py check BUNDLE URL  asks the bundle, also through the server at URL
    counted_requests.py file CSV          checks the scores that `mtps predict` gave later.csv
    counted_requests.py kept CSV          checks the counters that it kept of that file

The reference scores come from the bundle `bare`, which has no states and is sent every value."""

import csv
import functools
import json
import math
import os
import random
import sys

import mtps_infer
from asking import Server, as_columns, as_rows, assert_scores, raises, tensors, unranked

T0, WAIT, N_HELD = 1_700_000_000, 120, 1500
AUTHOR = {f"v{v}": f"a{v % 5}" for v in range(30)}
COUNTERS = [
    {"name": "shown", "of": ["user"]},
    {"name": "shown_now", "of": ["user"], "gap": 200},
    {"name": "known_for", "of": ["user"], "gives": "age"},
    {"name": "since", "of": ["user", "tab"], "gives": "seconds"},
    {"name": "of_author", "of": ["user", "author"], "window": 2400},
    {"name": "played", "of": ["user"], "sum": "play", "half_life": 600},
    {"name": "clicked", "of": ["user"], "last": 4, "value": "video", "where": "click"},
    {"name": "user_rate", "of": ["user"], "mean": "click", "smooth": 3, "prior": 0.4, "delay": 30},
    {"name": "likes", "of": ["user"], "last": 3, "value": "author", "where": "liked"},
    {"name": "like_rate", "of": ["user"], "mean": "liked", "smooth": 2, "prior": 0.2},
    {"name": "video_shown", "of": ["video"]},
    {"name": "video_rate", "of": ["video"], "mean": "click", "smooth": 5},
    {"name": "video_trend", "of": ["video"], "half_life": 900},
    {"name": "video_age", "of": ["video"], "gives": "age"},
    {"name": "author_trend", "of": ["user", "author"], "mean": "click", "smooth": 1, "prior": 0.5, "half_life": 900, "delay": 30},
    {"name": "author_rate", "of": ["author"], "mean": "click", "smooth": 1, "prior": 0.5, "window": 4800},
]
NUMBERS = [c["name"] for c in COUNTERS if "last" not in c]
CONFIG = {
    "version": 2,
    "data": {
        "train": "log",
        "time": "t",
        "joins": [
            {"files": "videos.csv", "key": "video"},
            {"files": "likes", "key": "row", "events": {"wait": WAIT, "flag": "liked"}},
        ],
        "counters": COUNTERS,
    },
    "features": [
        {"names": ["user", "video", "author", "tab"]},
        {"names": NUMBERS, "kind": "dense", "transform": ["log1p", "standardize"]},
        {"name": "clicked", "split": " ", "table": "video", "pool": {"attention": {"target": "video", "layers": [4]}}},
        {"name": "likes", "split": " ", "table": "author", "pool": "mean"},
        {"name": "both", "kind": "dense", "expr": "user_rate * video_rate"},
        {"name": "lift", "kind": "dense", "expr": "log(author_trend / 0.5) + coalesce(tab, 2) * log1p(video_age)"},
        {"name": "often", "expr": "min(video_shown, 55)"},
    ],
    "tables": {"default": {"dim": 4, "init": {"normal": 0.3}}},
    "tasks": {"click": {"label": "click"}},
    "ranking": {"scores": {"feed": "click / (1 + video_trend / 10)"}},
    "model": {"type": "dnn", "bottom": {"layers": [16]}},
    "train": {"batch_size": 64},
}


def make_log():
    """Rows come in pages of one user and one time, and the held rows end inside a page."""
    rng, rows, time = random.Random(5), [], T0
    while len(rows) < N_HELD + 400:
        time += rng.randrange(1, 25)
        user, tab = f"u{rng.randrange(8 if len(rows) < N_HELD else 9)}", rng.randrange(2)
        ends_held = N_HELD - 4 <= len(rows) < N_HELD
        for _ in range(8 if ends_held else rng.randrange(1, 4)):
            liked = rng.random() < 0.3
            rows.append({
                "row": len(rows), "t": time, "user": user, "video": f"v{rng.randrange(30)}", "tab": tab,
                "click": int(rng.random() < 0.5), "play": rng.randrange(40) / 4,
                "liked": int(liked), "liked_time": time + rng.randrange(WAIT) if liked else None,
            })  # fmt: skip
    return rows


LOG = make_log()
HELD, LATER = LOG[:N_HELD], LOG[N_HELD:]
assert HELD[-1]["t"] == LATER[0]["t"]
FIRST_CLICKS = [row["click"] for row in HELD if row["t"] <= HELD[999]["t"]]  # they give the learnt prior


def write(path, names, rows):
    os.makedirs(os.path.dirname(path) or ".", exist_ok=True)
    with open(path, "w", newline="") as file:
        writer = csv.DictWriter(file, names, extrasaction="ignore", lineterminator="\n")
        writer.writeheader()
        writer.writerows(rows)


def make():
    for first in range(0, N_HELD, 500):
        write(f"log/{first:04}.csv", ["row", "t", "user", "video", "tab", "click", "play"], HELD[first : first + 500])
    likes = [{"row": row["row"], "t": row["liked_time"]} for row in LOG if row["liked"]]
    write("likes/0.csv", ["row", "t"], sorted([{"t": T0}, *likes], key=lambda like: like["t"]))
    write("videos.csv", ["video", "author"], [{"video": v, "author": a} for v, a in AUTHOR.items()])
    write("later.csv", ["t", "user", "video", "tab"], LATER[20:])
    write("held.csv", ["t", "user", "video", "tab"], HELD[-50:])
    with open("counted.yaml", "w") as file:
        json.dump(CONFIG, file)


# ---- the definitions ----


def joined(row):
    return {"author": AUTHOR.get(row.get("video"))} | row


def is_late(counter):
    return "liked" in (counter.get("where"), counter.get("mean"))


def known_at(counter, row):
    if is_late(counter):
        return (row.get("liked_time") or row["t"]) + 2**-19 if row["liked"] else row["t"] + WAIT
    return row["t"] + counter.get("delay", 0)


def group_of(counter, rows, asked):
    same = [row for row in map(joined, rows) if all(row[name] == asked[name] for name in counter["of"])]
    return [row for row in same if row[counter["where"]]] if "where" in counter else same


@functools.cache
def held_group(name, *ids):
    counter = next(counter for counter in COUNTERS if counter["name"] == name)
    return group_of(counter, HELD, dict(zip(counter["of"], ids, strict=True)))


def is_new_like(counter, held, row):
    return row["liked"] and max(known_at(counter, old) for old in held) < min(known_at(counter, row), row["t"] + WAIT)


def seen_events(counter, asked, sent):
    """The times and values of what a row sees, oldest first. `sent` are rows that the bundle lacks."""
    rows = held_group(counter["name"], *(asked[name] for name in counter["of"]))
    further = group_of(counter, sent, asked) if "user" in counter["of"] else []
    if is_late(counter) and rows:
        further = [row for row in further if row["t"] > rows[-1]["t"] or is_new_like(counter, rows, row)]
    column = counter.get("value") or counter.get("sum") or counter.get("mean")
    events = sorted((known_at(counter, row), row[column] if column else 1) for row in rows + further)
    return [event for event in events if event[0] < asked["t"]]


def weight(counter, known, time):
    if "window" in counter:
        step = counter["window"] / 24
        return int(time // step - known // step <= 24)
    return 0.5 ** ((time - known) / counter["half_life"]) if "half_life" in counter else 1


def value(counter, asked, sent):
    if any(asked.get(name) is None for name in counter["of"]):
        return [] if "last" in counter else None
    events, time = seen_events(counter, asked, sent), asked["t"]
    if "gap" in counter:
        times = [known for known, _ in events] + [time]
        events = events[max((i for i in range(1, len(times)) if times[i] - times[i - 1] > counter["gap"]), default=0) :]
    if counter.get("gives") == "age":
        return time - events[0][0] if events else 0
    if "gives" in counter:
        return time - events[-1][0] if events else None
    if "last" in counter:
        return [item for _, item in events[-counter["last"] :]]
    n = sum(weight(counter, known, time) for known, _ in events)
    total = sum(weight(counter, known, time) * number for known, number in events)
    if "mean" not in counter:
        return total
    return (total + counter["smooth"] * counter.get("prior", sum(FIRST_CLICKS) / len(FIRST_CLICKS))) / (n + counter["smooth"])


def whole(row, sent=()):
    """The row with the values of all counters, but without its time."""
    asked = joined(row)
    return {c["name"]: value(c, asked, sent) for c in COUNTERS} | {k: v for k, v in asked.items() if k != "t"}


# ---- the checks ----


def user_of(row):
    return {name: row[name] for name in ("user", "tab", "t")}


class Checker:
    def __init__(self, bundle, url):
        self.bundle = bundle
        self.model, self.bare, self.server = mtps_infer.Model(bundle), mtps_infer.Model("bare"), Server(url, "m")

    def values(self, rows, events, want):
        for shown, expected in zip(self.model.features(rows, events), want, strict=True):
            for counter in COUNTERS:
                got, should = shown[counter["name"]]["value"], expected[counter["name"]]
                close = isinstance(got, float) and should is not None and math.isclose(got, should, rel_tol=2e-7, abs_tol=1e-6)
                assert got == should or close, (counter["name"], got, should, rows[0])

    def request(self, user, candidates, events=(), lacking=(), time=None):
        """`lacking` are those of the events that the bundle does not hold."""
        events, rows = list(events), [user | candidate for candidate in candidates]
        want = [whole({"t": time} | row, lacking) for row in rows]
        self.values(rows, events, want)
        server, columns = self.server, as_columns(events) or []
        answers = {
            "score": self.model.score(rows, events=events),
            "rank": unranked(self.model.rank(user, candidates, events=events)),
            ":predict": server.post("predict", context=user, instances=candidates, events=events)["predictions"],
            "columns": as_rows(server.post("predict", inputs=as_columns(rows), events=columns)["outputs"]),
            "tensors": server.infer(rows, events),
            ":rank": unranked(server.post("rank", user=user, candidates=candidates, events=events)["ranking"]),
        }
        scores = self.bare.score(want)
        for what, got in answers.items():
            assert_scores(got, scores, (what, user))

    def later_rows(self):
        """Each request has all its user's rows that the bundle lacks, also its own and later ones,
        and some that it holds. The candidates include the videos of these."""
        for row in LATER[4:30:3] + LATER[30::23]:
            lacking = [event for event in LATER if event["user"] == row["user"] and event["t"] <= row["t"] + 60]
            events = [event for event in HELD[-120:] if event["user"] == row["user"]] + lacking
            random.Random(row["row"]).shuffle(events)
            candidates = [{"video": event["video"]} for event in lacking[-3:]] + [{"video": "v1"}, {"video": "new"}]
            self.request(user_of(row), candidates, events, lacking)
            self.request(user_of(row), candidates)  # events are not kept

    def other_forms(self):
        row, videos = LATER[-1], [{"video": f"v{v}"} for v in range(4)]
        user, timeless = user_of(row), {"user": row["user"], "tab": 1}
        like = user | {"t": row["t"] - 1, "video": "unseen", "author": "a4", "click": 1, "play": 3, "liked": 1}
        self.request(user, videos, [like], [like])
        self.request(timeless, videos, time=HELD[-1]["t"] + 2e-7)
        self.request(timeless, videos, [like], [like], time=like["t"] + 2**-19 + 2e-7)
        self.request(timeless, [video | {"t": row["t"] + 500 * i} for i, video in enumerate(videos)])
        self.request({"video": "v3", "tab": 0, "t": row["t"]}, [{"user": f"u{u}"} for u in range(9)], [like], [like])
        self.request({"t": row["t"]}, videos)
        ids = [video["video"] for video in videos]
        assert self.model.rank(timeless, ids) == self.model.rank(timeless, videos)
        assert self.server.post("rank", user=timeless, candidates=ids) == self.server.post("rank", user=timeless, candidates=videos)

    def late_labels(self):
        """Whatever a client says of a like, the row counts as the join of training would leave it."""
        user, videos = user_of(LATER[-1]), [{"video": "v1"}]
        row = user | {"t": user["t"] - 2 * WAIT - 9, "video": "v2", "click": 1, "play": 3}
        like, no_like = {"liked": 1, "liked_time": row["t"] + WAIT}, {"liked": 0}
        for sent, meant in [
            ({}, no_like),
            (like, like),
            ({"liked_time": like["liked_time"]}, like),
            (like | {"liked_time": row["t"] + WAIT + 1}, no_like),
            (like | {"liked_time": row["t"] - 1}, no_like),
        ]:
            self.request(user, videos, [row | sent], [row | meant])
        timeless = {"user": user["user"], "tab": 1}
        self.request(timeless, videos, [row | like], [row | like], time=like["liked_time"] + 2**-19 + 2e-7)

    def likes_after_export(self):
        """The bundle holds a row without a like, and the like of a later row. The list of likes gets
        the new one. The rate has counted the row already, and does not count it again."""
        n_checked = 0
        for row in HELD[-200:]:
            likes = [like for like in HELD if like["user"] == row["user"] and like["liked"]]
            if row["liked"] or row["t"] > likes[-1]["t"] or row["t"] + WAIT <= max(like["liked_time"] for like in likes):
                continue
            asked = user_of(row) | {"t": LATER[-1]["t"], "video": "v1"}
            want = whole(asked)
            want["likes"] = [*want["likes"][1:], AUTHOR[row["video"]]]
            self.values([asked], [row | {"liked": 1, "liked_time": row["t"] + WAIT}, *likes[-3:]], [want])
            n_checked += 1
        assert n_checked

    def sent_values(self):
        user, videos = user_of(LATER[-1]), [{"video": "v1"}, {"video": "v2"}]
        self.request(user | {"shown": 7, "clicked": ["v9", "v3"]}, [{"video": "v1", "video_rate": 0.9}, {"video": "v2", "author": "a0"}])
        self.request(user | {"video_shown": 3}, videos)
        self.request(user, videos)
        assert self.model.features([user | {"shown": ""}])[0]["shown"]["missing"]

    def cache(self):
        """A row at the very time of a video's latest one sees less, and the cache must know that."""
        last = HELD[-1]
        user, videos = user_of(last), [{"video": last["video"]}, {"video": "v1"}]
        for time in last["t"] + 1, last["t"], last["t"] + 9, last["t"]:
            rows = [user | {"t": time} | video for video in videos]
            assert_scores(unranked(self.model.rank(user | {"t": time}, videos)), self.model.score(rows), time)
        before, after = (self.model.features([rows[0] | {"t": last["t"] + step}])[0]["video_shown"] for step in (0, 1))
        assert before["value"] < after["value"]

    def many_candidates(self):
        """More groups than the smallest cache holds pass through it, and a few rows cannot wait for their chunk."""
        user, events = user_of(LATER[-1]), [LATER[-1] | {"t": LATER[-1]["t"] - 50, "liked": 0, "liked_time": None}]
        videos = [f"new{i}" if i % 3 else f"v{i * 7 % 30}" for i in range(700)]
        small = mtps_infer.Model(self.bundle, rank_cache=0)
        for sent in [], events:
            known = {video: whole(user | {"video": video}, sent) for video in [*AUTHOR, "new"]}
            want = [known.get(video, known["new"]) | {"video": video} for video in videos]
            candidates = [{"video": video} for video in videos]
            for i in range(5, len(videos), 97):
                candidates[i]["video_age"] = want[i]["video_age"] = i
            scores = self.bare.score(want)
            for model in small, self.model, self.model:
                assert_scores(unranked(model.rank(user, candidates, events=sent)), scores, "rank")
                assert_scores(model.score([user | candidate for candidate in candidates], events=sent), scores, "score")

    def errors(self):
        refuses, event = self.server.refuses, LATER[0]
        for wrong, part in [
            ({"t": None}, "event 1: t: an event needs its time"),
            ({"user": None}, "event 1: user: an event needs its user"),
            ({"t": "soon"}, "event 1: t: 'soon'"),
            ({"liked": 1, "liked_time": "soon"}, "event 1: liked_time: 'soon'"),
            ({"play": "long"}, "event 1: data.counters, played: 'long'"),
            ({"clik": 1}, "1: clik: the log has no such column"),
        ]:
            refuses(part, "rank", candidates=[], events=[event, event | wrong])
            raises(part, self.model.score, [{}], events=[event, event | wrong])
        refuses("row 1: t: 'soon'", "predict", instances=[{}, {"t": "soon"}])
        refuses("user: t: 'soon'", "rank", user={"t": "soon"}, candidates=[{}])
        refuses("events: clik: the log has no such", "infer", inputs=tensors([{"tab": 1}]) + tensors([{"clik": 1}], "events."))
        raises("with its counters", self.bare.score, [dict.fromkeys(self.bare.inputs)], events=[event])
        self.request(user_of(LATER[-1]), [{"video": "v1"}])  # nothing is left of a refused request

    def names(self):
        assert sorted(self.model.inputs) == ["t", "tab", "user", "video"]
        assert sorted(self.model.optional_inputs) == sorted(["author", *(c["name"] for c in COUNTERS)])
        assert sorted(self.model.event_inputs) == ["author", "click", "liked", "liked_time", "play", "t", "tab", "user", "video"]
        described = self.server.get("v2/models/m")
        for member in "inputs", "optional_inputs", "event_inputs":
            assert [tensor["name"] for tensor in described[member]] == getattr(self.model, member)


def check(bundle, url):
    checker = Checker(bundle, url)
    for step in (checker.names, checker.later_rows, checker.other_forms, checker.late_labels, checker.likes_after_export,
                 checker.sent_values, checker.cache, checker.many_candidates, checker.errors):  # fmt: skip
        step()


def check_file(path):
    with open(path) as file:
        got = [{name: float(text) for name, text in row.items()} for row in csv.DictReader(file)]
    rows = [user_of(row) | {"video": row["video"]} for row in LATER[20::10]]
    assert_scores(got[::10], mtps_infer.Model("bare").score([whole(row) for row in rows]), path)


def check_kept(path):
    with open(path) as file:
        kept = list(csv.DictReader(file))
    for got, row in zip(kept[::10], LATER[20::10], strict=True):
        want = whole(row)
        assert json.loads(got["clicked"] or "[]") == want["clicked"], (got, want)
        for name in "shown", "since", "video_rate", "video_trend":
            is_right = got[name] == "" if want[name] is None else math.isclose(float(got[name]), want[name], rel_tol=1e-6)
            assert is_right, (name, got, want)


if __name__ == "__main__":
    {"make": make, "check": check, "file": check_file, "kept": check_kept}[sys.argv[1]](*sys.argv[2:])

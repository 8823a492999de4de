"""blend_scores.py data | scores URL: the steps of blend_scores.sh."""

import random
import sys
from pathlib import Path

from asking import Server, assert_scores, unranked

END, HOUR, DAY = 1_700_000_000, 3600, 86400
N_LOGGED = 150
# The last items of the table share their slots in the scorer's cache with the logged ones.
N_SLOTS, N_SHARING = 1 << 16, 30


def make_data():
    draw = random.Random(1).randrange
    rows = (f"u{draw(20)},{draw(N_LOGGED)},{END - draw(240) * HOUR},{'aAb'[draw(3)]},{draw(2)},{draw(9) - 2}\n" for _ in range(2000))
    Path("log.csv").write_text("user,item,time,shop,bought,price\n" + "".join(rows))
    items = (f"{i},{i % 7 or ''},{int(not N_LOGGED <= i < N_SLOTS)}\n" for i in range(N_SLOTS + N_SHARING))
    Path("items.csv").write_text("item,brand,offered\n" + "".join(items))


def compare(server, user, **members):
    items = server.post("recommend", user=user, top_k=500, filter="offered == 1", **members)["items"]
    ids, scores = [item["id"] for item in items], [item["scores"] for item in items]
    assert len(ids) == N_LOGGED + N_SHARING
    assert scores == sorted(scores, key=lambda own: -own["feed"])
    wanted = server.post("predict", instances=[user | {"item": item} for item in ids], **members)["predictions"]
    assert_scores(scores, wanted, ("recommend", user, members))
    ranked = server.post("rank", user=user, candidates=[{"item": item} for item in ids], **members)["ranking"]
    assert_scores(unranked(ranked), wanted, ("rank", user, members))
    return dict(zip(ids, scores, strict=True))


def compare_own_values(server, name, values):
    candidates = [{"item": item, name: value} for item, value in enumerate(values)]
    wanted = server.post("predict", instances=[{"user": "u1"} | candidate for candidate in candidates])["predictions"]
    assert_scores(unranked(server.post("rank", user={"user": "u1"}, candidates=candidates)["ranking"]), wanted, name)


def check_scores(url):
    server = Server(url, "m")
    for time in (None, END + 2 * HOUR, END, END - 2 * DAY, END + 4 * DAY + HOUR, END + 70 * DAY):
        compare(server, {"user": "u1", "shop": "A", "time": time})
    for name in ("u2", "stranger"):
        events = [{"user": name, "item": item, "time": END + 60 * i, "bought": 1} for i, item in enumerate((3, 3, N_SLOTS + 1, 7), 1)]
        for time in (None, END + 150):
            user = {"user": name, "shop": "b", "time": time}
            assert compare(server, user, events=events)["3"]["by_had"] > compare(server, user)["3"]["by_had"]
    assert all(scores["by_had"] is None and scores["by_rate"] is None for scores in compare(server, {}).values())
    compare(server, {"user": "u3", "visits": 7.5})
    compare(server, {"user": "u3"}, params={"w": -2})
    server.refuses("had is not grouped by the item alone", "recommend", user="u1", filter="had == 0")
    compare_own_values(server, "demand", [None, 4, 0.5])
    compare_own_values(server, "time", [None, END + DAY, END + 3 * DAY])


{"data": make_data, "scores": check_scores}[sys.argv[1]](*sys.argv[2:])

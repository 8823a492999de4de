"""The data of new_videos.sh, and its figures computed without mtps."""

import collections
import csv
import json
import sys

import numpy as np

TOPICS, USERS, OLD, NEW = 8, 200, 400, 720  # The new videos lie in two blocks of 1,024 items.
START, LATER = 1_700_000_000, 1_710_000_000


def read(path):
    with open(path) as file:
        return list(csv.DictReader(file))


def write(path, header, rows):
    with open(path, "w") as file:
        csv.writer(file, lineterminator="\n").writerows([header.split(), *rows])


def name(video):
    return f"{'old' if video < OLD else 'new'}{video}"


def make():
    rng = np.random.default_rng(1)
    vectors = 1 + rng.normal(size=(TOPICS, 72))[np.arange(OLD + NEW) % TOPICS] + 0.4 * rng.normal(size=(OLD + NEW, 72))
    write("videos.csv", "video_id content", ((name(v), x.round(4).tolist()) for v, x in enumerate(vectors)))
    write("users.csv", "user_id time", ((f"u{u}", LATER) for u in range(USERS)))
    write("once.csv", "id click", ((f"i{i}", i % 2) for i in range(1000)))

    def views(each, first, end):
        liked = [rng.choice(range(first + u % TOPICS, end, TOPICS), each, replace=False) for u in range(USERS)]
        return rng.permutation([(f"u{u}", name(v)) for u in range(USERS) for v in liked[u]])

    def shown(n, videos):
        for u, v in zip(rng.integers(USERS, size=n), rng.integers(videos, size=n), strict=True):
            yield f"u{u}", name(v), int(rng.random() < 0.1 + 0.4 * (v % 2) + 0.4 * (u % 4 == v % 4))

    write("views.csv", "user_id video_id time", ((*row, START + 2000 * i) for i, row in enumerate(views(20, 0, OLD))))
    write("later_views.csv", "user_id video_id time", ((*row, LATER) for row in views(4, OLD - 80, OLD + NEW)))
    write("shown.csv", "user_id video_id click", shown(6000, OLD))
    write("later_shown.csv", "user_id video_id click", shown(2500, OLD + NEW))

    short = 0.5 + rng.normal(size=(60, 6))
    counts = np.ceil(np.exp(1.5 + 0.7 * short[:40, 0] + 0.5 * rng.normal(size=40))).astype(int)
    write("short.csv", "video_id content", enumerate(short.round(4).tolist()))
    write("uneven.csv", "user_id video_id", ((u, v) for v, n in enumerate(counts) for u in range(n)))
    write("unseen.csv", "user_id video_id", ((0, v) for v in range(40, 60)))


def close(found, expected, tolerance=1e-4):
    assert abs(found - expected) <= tolerance, (found, expected)


def hidden():
    own, witness = ({row["id"]: float([*row.values()][-1]) for row in read(f"{t}.csv")} for t in ("id", "witness"))
    close(sum(weight == 2 for weight in own.values()), 300, 50)
    for row in read("once.csv"):
        logit = 0 if own[row["id"]] == 2 else 2
        close(witness[row["id"]], int(row["click"]) - 1 / (1 + np.exp(-logit)))


def unit(x):
    return x / max(np.linalg.norm(x), 1e-30)


def ridge():
    x = np.array([unit(np.array(json.loads(row["content"]))) for row in read("short.csv")])
    y = np.log1p(np.bincount([int(row["video_id"]) for row in read("uneven.csv")]))
    old = x[: len(y)] - x[: len(y)].mean(0)
    expected = 0.5 * x[len(y) :] @ np.linalg.solve(old.T @ old + 2 * np.eye(6), old.T @ y)
    assert expected.std() > 0.1
    for row, score in zip(read("popular.csv"), expected, strict=True):
        close(float(row["next"]), score, 0.02)
        close(float(row["later"]), score, 0.02)


def by_user(rows):
    videos = collections.defaultdict(list)
    for row in rows:
        videos[row["user_id"]].append(row["video_id"])
    return videos


def cosine_after(rows):
    raw = {row["video_id"]: np.array(json.loads(row["content"])) for row in read("videos.csv")}
    mean = np.mean([*raw.values()], 0)
    vectors = {video: unit(x - mean) for video, x in raw.items()}
    tastes = {user: unit(sum(vectors[v] for v in videos)) for user, videos in by_user(rows).items()}
    return lambda user, video: tastes[user] @ vectors[video]


def reported(run, task):
    with open(f"{run}/result.json") as file:
        return json.load(file)["eval"][task]


def recall(*runs):
    cosine, lists = cosine_after(read("views.csv")), by_user(read("scores.csv"))
    targets = by_user(row for row in read("later_views.csv") if "new" in row["video_id"])
    nearest = {u: sorted(videos, key=lambda v, u=u: -cosine(u, v)) for u, videos in lists.items()}
    for found in (reported(run, "next") for run in runs):
        assert (found["new_items.items"], found["new_items.users"]) == (NEW, len(targets)), found
        for metric, order in ("recall@20", lists), ("cosine.recall@20", nearest):
            close(found[f"new_items.{metric}"], np.mean([np.isin(t, order[u][:20]).mean() for u, t in targets.items()]))
    assert np.mean([int(v[3:]) % TOPICS == int(u[1:]) % TOPICS for u in lists for v in lists[u][:20]]) > 0.9


def drawn(temperature):
    scores = collections.defaultdict(dict)
    for row in read("scores.csv"):
        scores[row["user_id"]][row["video_id"]] = float(row["next"])
    scales = {user: float(temperature) * np.std([*own.values()]) for user, own in scores.items()}
    ranks, counted, expected = [0, 5, 20, 60], np.zeros(NEW), np.zeros(NEW)
    for row in read("drawn.csv"):
        left = scores[row["user_id"]]
        weights = np.exp(np.array([*left.values()]) / scales[row["user_id"]])
        rank = [*left].index(row["video_id"])
        close(float(row["probability"]) * weights.sum() / weights[rank], 1, 1e-3)
        counted[rank] += 1
        expected[: len(left)] += weights / weights.sum()
        del left[row["video_id"]]
    assert counted.sum() == 10 * USERS
    for count, mean in zip(np.add.reduceat(counted, ranks), np.add.reduceat(expected, ranks), strict=True):
        close(count, mean, 4 * mean**0.5)


def auc(run):
    rows, found = read("later_shown.csv"), reported(run, "click")
    cosine = cosine_after(row for row in read("shown.csv") if row["click"] == "1")
    is_new, clicked = np.array([("new" in row["video_id"], row["click"] == "1") for row in rows]).T
    model = np.array([float(row["click"]) for row in read("predicted.csv")])
    rival = np.array([cosine(row["user_id"], row["video_id"]) for row in rows])
    assert found["new_items.rows"] == is_new.sum() and found["new_items.auc"] > 0.65, found
    for metric, x in ("auc", model), ("cosine.auc", rival):
        close(found[f"new_items.{metric}"], (1 + np.sign(x[is_new & clicked, None] - x[is_new & ~clicked]).mean()) / 2)


{f.__name__: f for f in (make, hidden, ridge, recall, drawn, auc)}[sys.argv[1]](*sys.argv[2:])

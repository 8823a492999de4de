#!/usr/bin/env python3
"""Generates the log of a short-video app for week.yaml: a week, and the two days after it.

It writes FOLDER/days/01.csv to 09.csv and FOLDER/videos.csv, and needs numpy.
"""
import argparse
from pathlib import Path

import numpy as np

WEEK, LIST, DAY_MS, FIRST_MS = 7, 6, 86_400_000, 1_740_787_200_000


def write_csv(path, columns):
    """The numbers of a column must have equally many digits."""
    widths = [len(str(v.max())) for v in columns.values()]
    text = np.full((sum(widths) + len(widths), len(next(iter(columns.values())))), ord(","), np.uint8)
    at = 0
    for column, width in zip(columns.values(), widths, strict=True):
        values = column
        for digit in reversed(range(width)):
            rest = values // 10
            text[at + digit] = values - 10 * rest + ord("0")
            values = rest
        at += width + 1
    text[-1] = ord("\n")
    path.write_bytes(",".join(columns).encode() + b"\n" + text.T.tobytes())


def generate(folder, rows, frequent, days=WEEK + 2):
    """A week has `rows` rows in requests of six videos. There is a user for 25 rows of a day, and a
    new video for 50. Both follow Zipf's law, and a video's demand halves each day. The label
    `follow` begins on day 9. One user, such as a logged-out one, gets the share `frequent` of the requests."""
    rng = np.random.default_rng(1)
    requests = rows // WEEK // LIST
    n = requests * LIST
    users, daily, oldest = n // 25, n // 50, 10
    videos = daily * (days + oldest)

    def zipf(count, size, head):
        return (head * ((1 + count / head) ** rng.random(size) - 1)).astype(np.int64)

    author, category = zipf(videos // 5, videos, 20), zipf(40, videos, 3)
    appeal = rng.normal(0, .6, videos) + rng.normal(0, .4, videos)[author]
    seconds = 10 + zipf(89, videos, 10)
    keen, favourite = rng.normal(0, .6, (4, users)), zipf(40, users, 3)
    user_ids, video_ids = 10**8 + 7 * rng.permutation(users), 10**9 + 3 * rng.permutation(videos)
    (folder / "days").mkdir(parents=True)
    write_csv(folder / "videos.csv", dict(video_id=video_ids, author_id=10**7 + author,
                                          category_id=100 + category, duration=seconds))
    for day in range(days):
        user = zipf(users, requests, users / 30)
        if frequent:
            user[rng.random(requests) < frequent] = 0
        user = user.repeat(LIST)
        age = np.minimum(rng.geometric(.5, n) - 1, oldest)
        video = (day + oldest - age) * daily + zipf(daily, n, daily / 100)
        logit = appeal[video] + (category[video] == favourite[user]) - .1 * age

        def label(k, bias, logit=logit, user=user):
            return (rng.logistic(size=n) < logit + keen[k][user] + bias).astype(np.int64)

        columns = dict(
            request_id=(10**11 + day * requests + np.arange(requests)).repeat(LIST),
            time_ms=(FIRST_MS + day * DAY_MS + np.sort(rng.integers(0, DAY_MS, requests))).repeat(LIST),
            user_id=user_ids[user], video_id=video_ids[video], tab=zipf(5, requests, 1).repeat(LIST),
            click=label(0, -.6), finish=label(1, -.7 - seconds[video] / 40), like=label(2, -3.5))
        if day >= WEEK + 1:
            columns["follow"] = label(3, -4.5)
        write_csv(folder / f"days/{day + 1:02}.csv", columns)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--rows", type=int, default=1_000_000, help="of the week")
    parser.add_argument("--frequent", type=float, default=0, help="the share of the most frequent user")
    args = parser.parse_args()
    generate(args.folder, args.rows, args.frequent)


if __name__ == "__main__":
    main()

#!/usr/bin/env python3
"""Replays eleven days of KuaiRand-Pure with the mishaps of tests/e2e/outcomes/season, and asks the same questions.

    MTPS=path/to/mtps kuairand_nights.py SEED|FIRST-LAST... --log FILE --videos FILE [--with KIND...]

The files are a standard log and video_features_basic_pure.csv. The next day's labels stand for the truth, so a model
can seem better or worse by chance. The kinds are:

{kinds}
"""

import sys
from pathlib import Path

import pandas as pd

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e/outcomes/season"))
import season
from world import World


def read(log_file: str, videos_file: str) -> World:
    log = pd.read_csv(log_file).sort_values("time_ms").drop_duplicates(["user_id", "video_id"], ignore_index=True)
    rows = pd.DataFrame({
        "day": log["date"].rank(method="dense").astype(int).cummax() - 1, "time": log["time_ms"] // 1000,
        "user_id": "u" + log["user_id"].astype(str), "video_id": "v" + log["video_id"].astype(str),
        "network": "tab" + log["tab"].astype(str), "duration": (log["duration_ms"] // 1000).clip(lower=1),
        "click": log["is_click"], "like": log["is_like"] * log["is_click"], "share": log["long_view"],
        "watch": (log["play_time_ms"] / 1000).round(1),
    })
    rows = rows.assign(**{f"true_{task}": rows[task] for task in ("click", "like", "share", "watch")})
    videos = pd.read_csv(videos_file)
    topics = videos["tag"].astype(str).str.split(",").str[0]
    return World(rows, pd.DataFrame({"video_id": "v" + videos["video_id"].astype(str), "topic": topics, "born": 0}), 0)


if __name__ == "__main__":
    parser = season.parser_of_options(__doc__)
    parser.add_argument("--log", required=True)
    parser.add_argument("--videos", required=True)
    args = parser.parse_args()
    world = read(args.log, args.videos)
    sys.exit(season.run(args, lambda _: world))

"""What really happens on a short-video site: each impression, with its true probabilities.

Videos come and fade, and tastes drift. Nothing here knows how the rows are logged.
"""

from dataclasses import dataclass

import numpy as np
import pandas as pd

DAY, MIDNIGHT = 86_400, 1_740_960_000
N_TOPICS, RANK = 8, 3


@dataclass
class World:
    rows: pd.DataFrame  # in the order of time; no user sees a video twice
    videos: pd.DataFrame
    watch_spread: float  # log(watch) is normal around log(true_watch), with this deviation


def sigmoid(logit):
    return 1 / (1 + np.exp(-logit))


def generate(seed, n_days, day_rows):
    """Videos live for about a week. Most users have few rows, so a model overfits if it repeats them."""
    rng = np.random.default_rng([seed, 1])
    born = np.arange(-10, n_days).repeat(max(2, day_rows // 250))
    joins = np.arange(-40, n_days).repeat(max(3, day_rows // 10))
    activity = rng.lognormal(0, 1.2, joins.size)
    topic, duration = rng.integers(N_TOPICS, size=born.size), rng.integers(8, 90, born.size)
    style = rng.normal(size=(N_TOPICS, RANK))
    appeal = rng.normal(0, 0.7, (3, born.size)) + rng.normal(0, 0.4, (3, N_TOPICS))[:, topic]
    taste, keen = rng.normal(size=(joins.size, RANK)), rng.normal(0, 0.7, (3, joins.size))
    days = []
    for day in range(n_days):
        n = day_rows * 5 // 4  # repeated pairs are dropped below
        taste = 0.99 * taste + (1 - 0.99**2) ** 0.5 * rng.normal(size=taste.shape)
        active = activity * (joins <= day) * (day - joins < 60) * 0.96 ** np.abs(day - joins)
        demand = (born <= day) * (day - born < 20) * 0.87 ** np.abs(day - born)
        user = rng.choice(joins.size, n, p=active / active.sum())
        video = rng.choice(born.size, n, p=demand / demand.sum())
        on_wifi = rng.random(n) < 0.6
        own = appeal[:, video] + keen[:, user]
        interest = own[0] + 0.2 * (taste[user] * style[topic[video]]).sum(1) + 0.5 * on_wifi
        p_click, p_like = sigmoid(interest - 0.8), sigmoid(0.5 * interest + 0.8 * own[1] - 1.5)
        p_share, click = sigmoid(0.6 * interest + 0.7 * own[2] - 2.8), rng.random(n) < p_click
        usual_watch = duration[video] * np.exp(0.4 * interest - 1.2)
        days.append(pd.DataFrame({
            "day": day, "time": MIDNIGHT + day * DAY + np.sort(rng.integers(DAY, size=n)),
            "user_id": np.char.add("u", user.astype(str)), "video_id": np.char.add("v", video.astype(str)),
            "network": np.where(on_wifi, "wifi", "mobile"), "duration": duration[video],
            "click": 1 * click, "like": click * 1 * (rng.random(n) < p_like), "share": 1 * (rng.random(n) < p_share),
            "watch": (usual_watch * np.exp(rng.normal(0, 0.6, n))).round(1),
            "true_click": p_click, "true_like": p_click * p_like, "true_share": p_share, "true_watch": usual_watch,
        }))
    rows = pd.concat(days).drop_duplicates(["user_id", "video_id"], ignore_index=True)
    videos = pd.DataFrame({"video_id": [f"v{i}" for i in range(born.size)], "topic": topic, "born": born})
    return World(rows, videos, 0.6)

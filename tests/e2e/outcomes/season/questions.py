"""Asks the served version, after each night, what its users would notice. The answers come from the world alone."""

import json
from dataclasses import dataclass, field
from statistics import NormalDist

import numpy as np
import pandas as pd
from exports import day_of
from team import TWEEDIE_POWER

TASKS = ("click", "like", "share", "watch")
INPUTS = ["time", "user_id", "video_id", "topic", "duration", "length", "network"]
PATIENCE = 3  # nights with sound input and no new model, after which a person would step in
N_LISTS = 12
QUANTILES = np.array([NormalDist().inv_cdf((i + 0.5) / 32) for i in range(32)])


@dataclass
class Answers:
    codes: list = field(default_factory=list)
    faults: list = field(default_factory=list)  # (question, night, details)
    asked: dict = field(default_factory=dict)  # how often each question was asked
    auc: list = field(default_factory=list)  # of each task, after each night

    def ask(self, question, night, is_right, details=""):
        self.asked[question] = self.asked.get(question, 0) + 1
        if not is_right:
            self.faults.append((question, night, details))

    def final_auc(self):
        return pd.DataFrame(self.auc[-2:]).mean().to_dict()


def log_loss(truth, score):
    score = np.clip(score, 1e-7, 1 - 1e-7)
    return -truth * np.log(score) - (1 - truth) * np.log1p(-score)


def watch_loss(team, rows, score):
    """The task's own loss, as a mean over the watch times that could have happened."""
    y = rows["true_watch"].to_numpy()[:, None] * np.exp(team.world.watch_spread * QUANTILES)
    duration, p = np.maximum(rows["length"].to_numpy(), 1e-9)[:, None], score[:, None]
    error, mean, delta, power = np.abs(y - p), np.maximum(p, 1e-9), team.huber_delta, TWEEDIE_POWER
    return {
        "mse": lambda: error**2,
        "huber": lambda: np.where(error < delta, error**2 / 2, delta * (error - delta / 2)),
        "log_mse": lambda: (np.log1p(y) - np.log1p(p)) ** 2,
        "tweedie": lambda: (y ** (2 - power) / (1 - power) / (2 - power) - y * mean ** (1 - power) / (1 - power)
                            + mean ** (2 - power) / (2 - power)),
        "weighted_logistic": lambda: y * np.log1p(1 / mean) + np.log1p(mean),
        "completion": lambda: log_loss(np.minimum(y / duration, 1), p / duration),
    }[team.loss]()


def true_losses(team, rows, scores):
    return {task: float(np.mean(watch_loss(team, rows, scores[task].to_numpy()) if task == "watch" else
                                log_loss(rows[f"true_{task}"].to_numpy(), scores[task].to_numpy())))
            for task in TASKS if task in scores}


def true_auc(rows, scores, task):
    """The AUC that endless labels would give. For an amount, it is the share of pairs in the right order."""
    truth, score = rows[f"true_{task}"].to_numpy(), scores[task].to_numpy()
    if task == "watch":
        signs = [np.sign(truth - np.roll(truth, k)) * np.sign(score - np.roll(score, k)) for k in range(50, 2050, 50)]
        return float(np.mean(signs) / 2 + 0.5)
    _, level = np.unique(score, return_inverse=True)
    positives, negatives = np.bincount(level, truth), np.bincount(level, 1 - truth)
    return float(positives @ (negatives.cumsum() - negatives / 2) / positives.sum() / negatives.sum())


def tomorrow(team, night):
    """The requests describe their videos, because no version has tomorrow's uploads."""
    rows = team.world.rows[team.world.rows["day"] == day_of(night) + 1].merge(team.world.videos, how="left")
    rows["length"] = rows["duration"]
    rows[["true_watch", "length"]] *= team.exports.unit(day_of(night))
    return rows


def ask_verdict(team, night, answers, code, rows, old, new):
    before, after = true_losses(team, rows, old), true_losses(team, rows, new)
    ratios = {task: round(after[task] / before[task], 4) for task in before}
    if max(ratios.values()) <= 1:
        answers.ask("a truly better model is published", night, code == 0, ratios)
    if max(ratios.values()) >= 1.05:
        answers.ask("a model that is 5 % worse is refused", night, code == 1, ratios)


def counted_rows(team, has_test):
    """A late row may have left a rolling export before any night could read it."""
    exports = team.exports
    log = exports.present if "anew" in team.story else exports.history[exports.history.index.isin(team.delivered)]
    rows = pd.concat([log, exports.test[: None if has_test else 0]])
    return rows[rows["user_id"] != team.erased]


def ask_counts(team, night, answers, rows, requests):
    """A row with a wrong clock may count or not. So may an erased user's rows, in the counts of videos."""
    served = team.table("predict", "served", requests[INPUTS].assign(time=requests["time"].max()),
                        "--keep", "video_views,video_likes,user_clicks")
    exports = team.exports
    unsure = pd.concat([rows, exports.rows[exports.rows["user_id"] == team.erased]])
    for name, key, label in (("video_views", "video_id", None), ("video_likes", "video_id", "like"),
                             ("user_clicks", "user_id", "click")):
        low, high = (requests[key].map(part.groupby(key)[label].sum() if label else part[key].value_counts()).fillna(0)
                     for part in (rows[~rows["has_wrong_clock"]], unsure if key == "video_id" else rows))
        got = served[name].fillna(0).to_numpy()
        is_wrong = (got < low - 1e-3) | (got > high + 1e-3)
        answers.ask("the served counts are those of the log", night, not is_wrong.any(),
                    f"{name} of {is_wrong.sum()} ids: {got[is_wrong].sum():.0f} for {low[is_wrong].sum():.0f}")


def lists_of(team, users, time):
    lists = team.table("recommend", "served", pd.DataFrame({"user_id": users, "time": time}), "--top-k", "10000")
    return set(zip(lists["user_id"], lists["video_id"], strict=True))


def ask_seen(team, night, answers, rows, time):
    users = rows.loc[rows["day"] == rows["day"].max(), "user_id"].unique()[:N_LISTS]
    videos = team.exports.videos.loc[lambda v: v["born"] <= day_of(night), "video_id"]
    rows = rows[rows["user_id"].isin(users)]
    unseen = {(user, video) for user in users for video in videos} - set(zip(rows["user_id"], rows["video_id"], strict=True))
    odd = rows[rows["has_wrong_clock"]]
    listed = lists_of(team, users, time) - set(zip(odd["user_id"], odd["video_id"], strict=True))
    answers.ask("a feed lists exactly the unseen videos", night, listed == unseen,
                f"{len(listed - unseen)} are seen, and {len(unseen - listed)} are missing")


def ask_removals(team, night, answers, rows):
    if team.erased:
        # An unknown id gets small random weights, so strangers differ a little.
        users = [team.erased, *(f"stranger{k}" for k in range(40))]
        scores = team.table("predict", "served", rows[INPUTS].iloc[[0] * len(users)].assign(user_id=users)).filter(TASKS)
        distance = (scores.iloc[0] - scores[1:].mean()).abs()
        answers.ask("an erased user is a stranger", night, (distance <= 5 * scores[1:].std() + 1e-6).all(),
                    distance.to_dict())
    if team.taken_down:
        listed = {video for _, video in lists_of(team, ["nobody"], rows["time"].min())}
        answers.ask("a removed video is in no list", night, listed and team.taken_down not in listed)


def live_night(team, night, answers, is_asked):
    team.prepare(night)
    rows, exports, today = tomorrow(team, night), team.exports, day_of(night)
    is_asked = is_asked and team.program_of(night) == team.program
    has_sound_test = not (exports.is_broken(today) and today == exports.mishap_day)
    old = team.table("predict", "served", rows[INPUTS]) if is_asked and team.version() else None
    done = team.train(night)
    answers.codes.append(done and done.returncode)
    assert team.version(), f"night {night} has published nothing: {done.stderr}"
    scores = team.table("predict", "served", rows[INPUTS])
    answers.auc.append({task: true_auc(rows, scores, task) for task in TASKS if task in scores})
    if not done or not is_asked:
        return
    code, is_sound = done.returncode, not exports.is_broken(today)
    comparison = json.loads(done.stdout).get("comparison", {}) if done.stdout.startswith("{") else {}
    if is_sound:
        waits = all(answers.codes[-PATIENCE:]) and not any(exports.is_broken(today - k) for k in range(PATIENCE))
        answers.ask("a night needs no person", night, code in (0, 1) and not waits, done.stderr.strip()[-400:])
    # The truth has no order of videos, so it cannot tell whether a feed's recall has fallen.
    is_feed_refused = comparison.get("tasks", {}).get("next", {}).get("verdict") == "worse"
    candidate = team.folder / "runs/current/candidate"
    if old is not None and has_sound_test and not is_feed_refused and (code == 0 or code == 1 and candidate.exists()):
        new = team.table("predict", candidate, rows[INPUTS]) if code else scores
        ask_verdict(team, night, answers, code, rows, old, new)
    ask_removals(team, night, answers, rows)
    if code == 0 and is_sound and team.has_counters:
        counted = counted_rows(team, "count-test" in team.story and not comparison.get("doubted_labels"))
        ask_counts(team, night, answers, counted, rows[-1000:].reset_index())
        if "feed" in team.story:
            ask_seen(team, night, answers, counted, rows["time"].min())


def live(team, n_nights, is_asked=True):
    answers = Answers()
    try:
        for night in range(1, n_nights + 1):
            live_night(team, night, answers, is_asked)
    except AssertionError as error:
        answers.ask("every other command succeeds", len(answers.auc) + 1, False, str(error).strip()[-600:])
    return answers

"""Asks the served version, after each night, what its users would notice. The answers come from the world alone."""

import json
from dataclasses import dataclass, field
from statistics import NormalDist

import numpy as np
import pandas as pd
from exports import day_of
from story import NIGHTS
from team import TWEEDIE_POWER

TASKS = ("click", "like", "share", "watch")
INPUTS = ["time", "user_id", "video_id", "topic", "duration", "length", "network"]
N_LISTS, N_SEEDS = 12, 3
QUANTILES = np.array([NormalDist().inv_cdf((i + 0.5) / 32) for i in range(32)])


@dataclass
class Answers:
    codes: list = field(default_factory=list)
    faults: list = field(default_factory=list)  # (question, night, details)
    asked: dict = field(default_factory=dict)  # how often each question was asked
    auc: list = field(default_factory=list)  # of each task, after each night
    gains: list = field(default_factory=list)  # of each task's AUC over training from scratch, in the settled nights

    def ask(self, question, night, is_right, details=""):
        self.asked[question] = self.asked.get(question, 0) + 1
        if not is_right:
            self.faults.append((question, night, details))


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
        # A model's factor is about the ratio of the mean to the geometric mean, and this loss is taken before it.
        "log_mse": lambda: (np.log1p(y) - np.log1p(p / np.exp(team.world.watch_spread**2 / 2))) ** 2,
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


def comparison_of(done):
    return json.loads(done.stdout).get("comparison", {}) if done.stdout.startswith("{") else {}


def tomorrow(team, night):
    """A bundle takes `topic` from its own side table, so it scores tomorrow's uploads without one."""
    rows = team.world.rows[team.world.rows["day"] == day_of(night) + 1].merge(team.world.videos, how="left")
    rows["length"] = rows["duration"]
    rows[["true_watch", "length"]] *= team.exports.unit(night)
    if team.story.has_begun("retired-column", night):
        rows["network"] = np.nan
    return rows


def aucs(rows, scores):
    return {task: true_auc(rows, scores, task) for task in TASKS if task in scores}


def loss_ratios(team, rows, old, new):
    before, after = true_losses(team, rows, old), true_losses(team, rows, new)
    return {task: round(after[task] / before[task], 4) for task in before}


def ask_verdict(team, night, answers, done, rows, old, served):
    """The truth has no order of videos, so it cannot tell whether a feed's recall has fallen."""
    ratios = loss_ratios(team, rows, old, served)
    answers.ask("the served model is not 5 % worse than the one before", night, max(ratios.values()) < 1.05, ratios)
    candidate = team.folder / "runs/current/candidate"
    is_feed_refused = comparison_of(done).get("tasks", {}).get("next", {}).get("verdict") == "worse"
    if done.returncode not in (0, 1) or not team.story.is_sound(night) or is_feed_refused:
        return
    if done.returncode and candidate.exists():
        ratios = loss_ratios(team, rows, old, team.table("predict", candidate, rows[INPUTS]))
    if max(ratios.values()) <= 1:
        answers.ask("a truly better model is published", night, not done.returncode, ratios)


def ask_auc(team, night, answers, rows, may_cost):
    """If the first seed is ahead, further ones tell how much a training varies by chance."""
    def gains(attempt):
        scratch = aucs(rows, team.table("predict", team.from_scratch(night, attempt), rows[INPUTS]))
        return {task: round(answers.auc[-1].get(task, 0.5) - auc, 4) for task, auc in scratch.items()}

    found = [gains(0)]
    if min(found[0].values()) < -may_cost:
        found += [gains(attempt) for attempt in range(1, N_SEEDS)]
    table = pd.DataFrame(found)
    answers.gains.append(found[0])
    answers.ask("the AUC is that of training from scratch", night,
                (table.mean() + 2 * table.std().fillna(0)).min() >= -may_cost, found)


def ask_table(team, night, answers, code, old, served):
    """A removal changes a few scores. After a lost or withdrawn run, it may also bring back another model."""
    share = np.isclose(old["click"], served["click"], atol=1e-4).mean()
    may_differ = any(team.story.has_begun(kind, night) for kind in ("damaged-run", "rollback"))
    answers.ask("a broken side table is not served", night, code and (share > 0.9 or may_differ),
                f"exit code {code}, and {1 - share:.0%} of the scores have changed")


def counted_rows(team, has_test):
    """A late row may have left a rolling export before any night could read it."""
    exports = team.exports
    log = exports.present if "anew" in team.story else team.delivered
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
    if team.taken_down and not team.story.breaks("cut-table", night):  # nothing tells it from the videos that are cut off
        listed = {video for _, video in lists_of(team, ["nobody"], rows["time"].min())}
        answers.ask("a removed video is in no list", night, listed and team.taken_down not in listed)


def live_night(team, night, answers, may_cost):
    team.prepare(night)
    rows, story = tomorrow(team, night), team.story
    is_asked = team.program_of(night) == team.program
    old = team.table("predict", "served", rows[INPUTS]) if is_asked and team.version() else None
    done = team.train(night)
    answers.codes.append(done and done.returncode)
    assert team.version(), f"night {night} has published nothing: {done.stderr}"
    scores = team.table("predict", "served", rows[INPUTS])
    answers.auc.append(aucs(rows, scores))
    if not done or not is_asked:
        return
    code, message = done.returncode, done.stderr.strip()[-400:]
    if story.is_sound(night):
        answers.ask("a night with sound input ends without an error", night, code in (0, 1), message)
    if old is not None and story.is_sound(night) and story.is_sound(night - 1):
        answers.ask("of two nights with sound input, one is published", night, not all(answers.codes[-2:]), message)
    if old is not None:
        ask_verdict(team, night, answers, done, rows, old, scores)
    if story.breaks("cut-table", night) or story.breaks("blank-table", night):
        ask_table(team, night, answers, code, old, scores)
    ask_removals(team, night, answers, rows)
    if code == 0 and story.is_sound(night) and team.has_counters:
        counted = counted_rows(team, "count-test" in story and not comparison_of(done).get("doubted_labels"))
        ask_counts(team, night, answers, counted, rows[-1000:].reset_index())
        if "feed" in story:
            ask_seen(team, night, answers, counted, rows["time"].min())
    if "hot" in story and night in story.settled_nights():
        ask_auc(team, night, answers, rows, may_cost)


def live(team, may_cost):
    answers = Answers()
    try:
        for night in range(1, NIGHTS + 1):
            live_night(team, night, answers, may_cost)
    except AssertionError as error:
        answers.ask("every other command succeeds", len(answers.auc) + 1, False, str(error).strip()[-600:])
    return answers

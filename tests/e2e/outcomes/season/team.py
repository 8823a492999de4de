"""Operates mtps for a season: writes the model's file, runs the same command every night, and lives through the story."""

import json
import os
import shutil
import subprocess
from pathlib import Path

import pandas as pd
from exports import LIKE_WAIT, Exports, day_of

COUNTERS = [
    {"name": "video_views", "of": "video_id"},
    {"name": "video_likes", "of": "video_id", "sum": "like", "delay": "15 min"},
    {"name": "user_clicks", "of": "user_id", "sum": "click", "delay": "5 min"},
    {"name": "video_rate", "of": "video_id", "mean": "click", "half_life": "2 d", "delay": "5 min", "prior": 0.4},
    {"name": "user_rate", "of": "user_id", "mean": "click", "delay": "5 min", "prior": 0.4},
]
HUBER_DELTA, TWEEDIE_POWER = 5, 1.5


def retrain_command(program):
    """Up to release 0.7.0, a script beside the program does this job."""
    if not subprocess.run([program, "retrain", "--help"], capture_output=True, check=False).returncode:
        return [program, "retrain", "-q", "--json"]
    scripts = (up / place / "launch/retrain.sh" for up in Path(program).parents for place in ("share/mtps", "."))
    return ["env", f"MTPS={program}", next(script for script in scripts if script.exists())]


class Team:
    def __init__(self, world, story, folder, program, old=None):
        folder.mkdir(parents=True)
        self.world, self.story, self.folder, self.program = world, story, folder, program
        self.commands = {p: retrain_command(p) for p in {program, old} - {None}}
        self.old = old if "upgrade" in story else None
        self.exports = Exports(world, story, folder)
        self.first_unlearnt = {}  # for each version, the first day that its chain lacks
        self.delivered = pd.Index([])  # the rows that were in the files of a published night
        self.erased = self.taken_down = self.published_day = None
        self.loss, self.huber_delta = story.of("loss"), HUBER_DELTA
        self.has_counters = "counters" in story or "feed" in story
        self.sets = []  # for every training

    def run(self, *words, must=True):
        words = [str(word) for word in words]
        done = subprocess.run(words, cwd=self.folder, capture_output=True, text=True, check=False, timeout=900,
                              stdin=subprocess.DEVNULL, env={**os.environ, "MTPS_VERBOSE": "0"})
        with open(self.folder / "commands.txt", "a") as journal:
            print("$", *words, f"\n{done.stderr}exit code {done.returncode}", file=journal)
        assert not must or not done.returncode, f"{' '.join(words[1:])} ends with {done.returncode}: {done.stderr}"
        return done

    def table(self, command, bundle, rows, *options):
        """What `mtps predict` or `mtps recommend` answers."""
        rows.to_csv(self.folder / "requests.csv", index=False)
        self.run(self.program, command, "-q", bundle, "-i", "requests.csv", "-o", "answers.csv", *options)
        return pd.read_csv(self.folder / "answers.csv")

    def version(self):
        return max((int(path.name) for path in self.folder.glob("served/[0-9]*") if path.name.isdigit()), default=0)

    # ---- the model

    def has_changed(self, night, *kinds):
        return night >= self.story.change_night and self.story.of("change") in kinds

    def data_keys(self):
        data = {"train": "log", "user": "user_id", "joins": [{"files": "videos.csv", "key": "video_id"}]}
        if "untimed-export" not in self.story:
            data["time"] = "time"
        if "event-log" in self.story:
            events = {"match": ["video_id"], "wait": f"{LIKE_WAIT} s", "flag": "like"}
            data["joins"].append({"files": "likes", "key": "user_id", "events": events})
        if self.has_counters:
            data["counters"] = COUNTERS
        return data

    def written_model(self, night):
        story = self.story
        features = [{"names": ["user_id", "video_id", "topic"], "kind": "id"},
                    {"name": "duration", "kind": "dense", "transform": ["log1p", "standardize"]}]
        watch = {"label": "watch", "loss": self.loss} | {
            "huber": {"huber_delta": HUBER_DELTA}, "tweedie": {"tweedie_power": TWEEDIE_POWER},
            "completion": {"duration": "length"}}.get(self.loss, {})
        config = {"version": 2, "data": self.data_keys(), "features": features,
                  "tasks": {"click": {"label": "click"}, "like": {"label": "like"}, "watch": watch},
                  "model": {"type": "share_bottom", "bottom": {"layers": [32]}, "towers": {"layers": [16]}}}
        if self.has_counters:
            config["publish"] = {"with_counters": "always"}
            features.append({"names": [c["name"] for c in COUNTERS[:3]], "kind": "dense",
                             "transform": ["log1p", "standardize"]})
            features.append({"names": [c["name"] for c in COUNTERS[3:]], "kind": "dense", "transform": ["standardize"]})
        if self.has_changed(night, "new-column"):
            features.append({"name": "network", "kind": "id"})
        if "funnel" in story:
            config["model"]["funnel"] = ["click", "like"]
        if "feed" in story:
            config["tasks"]["next"] = {"retrieve": {
                "item": "video_id", "catalogue": "table", "negatives": 16,
                "user_side": {"of": ["user_id"], "layers": [8]}, "item_side": {"of": ["video_id", "topic"], "layers": [8]}}}
        return config

    def draft(self, program):
        self.run(program, "init", "--quick", "--data", "log", "--join", "videos.csv:video_id",
                 "--label", "click", "like", "watch", "-o", "m.yaml")
        self.loss, self.huber_delta = (
            json.loads(self.run(self.program, "config", "get", "m.yaml", f"tasks.watch.{key}").stdout)
            for key in ("loss", "huber_delta"))

    def settings(self, night):
        sets = ["cluster.threads=1", "model.members=1", f"seed={self.story.seed}", *self.sets]
        if "sampled-negatives" in self.story:
            sets += ["data.negatives={keep: 0.5, tasks: [click, like]}"]
        if self.has_changed(night, "new-task", "new-task-with-history"):
            sets.append("tasks.share={label: share}")
        if self.has_changed(night, "new-task", "new-column") and self.exports.lacks_columns():
            sets.append(f"data.optional_columns=[{self.exports.young_columns()[0]}]")
        return [word for setting in sets for word in ("--set", setting)]

    # ---- the night

    def busiest(self, column, today):
        """The id has no rows after the last published day, and its earlier rows stay in the files."""
        rows = self.exports.rows
        name = rows.loc[rows["day"] == today - 2, column].mode()[0]
        self.exports.rows = rows[(rows[column] != name) | (rows["day"] <= self.published_day)]
        return name

    def act(self, night):
        """What happens during the day before this night."""
        story, today = self.story, day_of(night)
        if night == story.mishap_night + 1 and "rollback" in story and self.version() > 1:
            shutil.rmtree(self.folder / f"served/{self.version()}")
        if night == story.change_night and "erasure" in story:
            self.erased = self.busiest("user_id", today)
            run = "followed" if "followed" in story else "runs/served"
            self.run(self.program_of(night), "forget", run, "--id", f"user_id={self.erased}")
        if night == story.change_night and "take-down" in story:
            self.taken_down = self.busiest("video_id", today)
            self.exports.videos = self.exports.videos[self.exports.videos["video_id"] != self.taken_down]
        if night == story.mishap_night + 1 and "damaged-run" in story:
            newest = max(self.folder.glob("runs/served/checkpoints/step-*"))
            os.truncate(max(newest.rglob("*.h5"), key=lambda path: path.stat().st_size), 1000)

    def program_of(self, night):
        return self.old if self.old and night <= self.story.mishap_night else self.program

    def prepare(self, night):
        self.act(night)
        lags = 2 * ("damaged-run" in self.story and night == self.story.mishap_night + 1)
        lags += 1 * (self.exports.is_broken(day_of(night) - 1) and not self.exports.is_broken(day_of(night)))
        self.exports.export(day_of(night), self.first_unlearnt.get(self.version(), 0) - lags)
        if "draft" not in self.story:
            (self.folder / "m.yaml").write_text(json.dumps(self.written_model(night), indent=1))
        elif night == 1:
            self.draft(self.program_of(night))

    def train(self, night):
        """Returns the finished command, or None in a missed night."""
        if night == self.story.mishap_night and "missed-night" in self.story:
            return None
        if "followed" in self.story:
            words = [self.program, "train", "-q", "--follow", "--run-dir", "followed", "--set", "follow.complete=rename",
                     "--set", "follow.stop_when_idle=0"]
        else:
            words = [*self.commands[self.program_of(night)], "--test", "test.csv", "--runs", "runs"]
            words += [f"--{kind}" for kind in ("hot", "count-test") if kind in self.story]
            # Earlier releases refuse a first test that has late positives.
            words += ["--force"] * (night == 1 and self.program_of(night) == self.old)
        before = self.version()
        done = self.run(*words, "-c", "m.yaml", "--publish", "served", *self.settings(night), must=False)
        if not done.returncode:
            self.published_day = day_of(night)
            self.delivered = self.delivered.union(self.exports.present.index)
        if self.version() > before:
            earlier = self.first_unlearnt.get(before, 0)
            self.first_unlearnt[self.version()] = earlier if done.returncode else day_of(night)
        return done

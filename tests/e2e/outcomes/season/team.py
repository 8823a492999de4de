"""Operates mtps for a season: writes the model's file, runs the same command every night, and lives through the story."""

import json
import math
import os
import resource
import shutil
import subprocess
from pathlib import Path

import pandas as pd
from exports import LIKE_WAIT, NEW_COLUMNS, Exports, day_of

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


def children_seconds():
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])


class Team:
    def __init__(self, world, story, folder, program, old=None):
        folder.mkdir(parents=True)
        self.world, self.story, self.folder, self.program = world, story, folder, program
        self.commands = {p: retrain_command(p) for p in {program, old} - {None}}
        self.old = old if "upgrade" in story else None
        self.exports = Exports(world, story, folder)
        self.first_unlearnt = {}  # for each version, the first day that its chain lacks
        self.first_owed = math.inf  # the first day that must be delivered again, after a repair or a lost run
        self.delivered = None  # each row as the last published night had it
        self.delivered_before = {}  # the same before each version, for a rollback
        self.seconds = {}  # of the processor, for each night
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
                  "model": {"type": "share_bottom", "bottom": {"layers": [32]}, "towers": {"layers": [16]}},
                  "train": {"batch_size": 128}}
        if self.has_counters:
            config["publish"] = {"with_counters": "always"}
            features.append({"names": [c["name"] for c in COUNTERS[:3]], "kind": "dense",
                             "transform": ["log1p", "standardize"]})
            features.append({"names": [c["name"] for c in COUNTERS[3:]], "kind": "dense", "transform": ["standardize"]})
        if story.has_begun("new-column", night) or ("retired-column" in story and not story.has_begun("retired-column", night)):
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
        story = self.story
        sets = ["cluster.threads=1", "model.members=1", f"seed={story.seed}", *self.sets]
        if "sampled-negatives" in story:
            sets += ["data.negatives={keep: 0.5, tasks: [click, like]}"]
        if story.has_begun("new-task", night) or story.has_begun("new-task-with-history", night):
            sets.append("tasks.share={label: share}")
        if lacking := [name for kind, name in NEW_COLUMNS.items() if story.has_begun(kind, night) and self.exports.lacks(name)]:
            sets.append(f"data.optional_columns=[{', '.join(lacking)}]")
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
        if story.begins("rollback", night) and self.version() > 1:
            self.delivered = self.delivered_before.get(self.version(), self.delivered)
            shutil.rmtree(self.folder / f"served/{self.version()}")
        if story.begins("erasure", night):
            self.erased = self.busiest("user_id", today)
            run = "followed" if "followed" in story else "runs/served"
            self.run(self.program_of(night), "forget", run, "--id", f"user_id={self.erased}")
        if story.begins("take-down", night):
            self.taken_down = self.busiest("video_id", today)
            self.exports.videos = self.exports.videos[self.exports.videos["video_id"] != self.taken_down]
        if story.begins("damaged-run", night):
            newest = max(self.folder.glob("runs/served/checkpoints/step-*"))
            os.truncate(max(newest.rglob("*.h5"), key=lambda path: path.stat().st_size), 1000)
            self.first_owed = 0
        for kind in ("lost-clicks", "inverted-clicks", "lost-likes"):
            self.first_owed = min([self.first_owed, *self.exports.broken_days(kind, night)])

    def program_of(self, night):
        return self.old if self.old and not self.story.has_begun("upgrade", night - 1) else self.program

    def prepare(self, night):
        self.act(night)
        self.exports.export(night, min(self.first_unlearnt.get(self.version(), 0), self.first_owed))
        if "draft" not in self.story:
            (self.folder / "m.yaml").write_text(json.dumps(self.written_model(night), indent=1))
        elif not (self.folder / "m.yaml").exists():
            self.draft(self.program_of(night))

    def retrain(self, night, runs, served, *options):
        counts = ["--count-test"] * ("count-test" in self.story)
        return self.run(*self.commands[self.program_of(night)], "-c", "m.yaml", "--test", "test.csv", "--runs", runs,
                        "--publish", served, *counts, *self.settings(night), *options, must=False)

    def from_scratch(self, night, attempt):
        """Publishes what tonight's files give without a hot start, with another seed in each attempt. Returns the folder."""
        folder = f"scratch-{night}-{attempt}"
        done = self.retrain(night, f"{folder}/runs", f"{folder}/served", "--set", f"seed={self.story.seed + 1000 * attempt}")
        assert not done.returncode, f"a training from scratch ends with {done.returncode}: {done.stderr}"
        return f"{folder}/served"

    def train(self, night):
        """Returns the finished command, or None in a missed night."""
        if self.story.begins("missed-night", night):
            return None
        before, began = self.version(), children_seconds()
        if "followed" in self.story:
            done = self.run(self.program, "train", "-q", "--follow", "--run-dir", "followed", "--set", "follow.complete=rename",
                            "--set", "follow.stop_when_idle=0", "-c", "m.yaml", "--publish", "served", *self.settings(night),
                            must=False)
        else:
            # Earlier releases refuse a first test that has late positives.
            forces = night == 1 and self.program_of(night) == self.old
            done = self.retrain(night, "runs", "served", *["--hot"] * ("hot" in self.story), *["--force"] * forces)
        self.seconds[night] = children_seconds() - began
        if not done.returncode:
            self.published_day = day_of(night)
            self.delivered_before.setdefault(self.version(), self.delivered)
            rows = pd.concat([self.delivered, self.exports.present])
            self.delivered = rows[~rows.index.duplicated(keep="last")]
            if self.story.is_sound(night):
                self.first_owed = math.inf
        if self.version() > before:
            earlier = self.first_unlearnt.get(before, 0)
            self.first_unlearnt[self.version()] = earlier if done.returncode else day_of(night)
        return done

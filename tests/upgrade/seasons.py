"""The seasons of tests/e2e/outcomes/season with some more habits. Each night is a step."""

import functools
import random

import questions
import story as stories
import world as worlds
from exports import Exports, day_of, write
from record import Failed
from team import Team

DAY_ROWS = 2000
HABITS = {"short list": 0.4, "added feature": 0.5, "automatic batch": 0.4, "two epochs": 0.2, "expiring events": 0.7}


class ExpiringExports(Exports):
    """The event log keeps three days, while all views stay."""

    def like_files(self, rows):
        return dict(sorted(super().like_files(rows).items())[-3:])


class RecordedTeam(Team):
    def __init__(self, seed, folder):
        dice = random.Random(f"{seed} habits")
        # Ten seasons would often have no event log otherwise. lockstep.py draws the upgrades.
        story = stories.draw(seed, ["event-log"] * (seed % 3 == 0), {"upgrade"})
        super().__init__(worlds.generate(seed, day_of(stories.NIGHTS) + 2, DAY_ROWS), story, folder, None)
        self.program, self.commands = "mtps", {"mtps": ["mtps", "retrain", "--json"]}
        impossible = {"expiring events": "event-log" not in story, "short list": "draft" in story,
                      "added feature": "draft" in story or "followed" in story, "two epochs": "followed" in story}
        self.habits = [habit for habit, chance in HABITS.items() if dice.random() < chance and not impossible.get(habit)]
        self.feature_night = dice.randint(3, stories.NIGHTS)
        self.sets = ["train.epochs=2"] * ("two epochs" in self.habits)
        if "expiring events" in self.habits:
            self.exports = ExpiringExports(self.world, story, folder)
        self.record, self.is_stuck = None, False

    def traits(self):
        return {"story": str(self.story), "habits": self.habits}

    def run(self, _, *words, must=True):
        done = self.record.mtps(*(str(word) for word in words if word != "-q"))
        if must and done.returncode:
            raise Failed
        return done

    def table(self, *arguments):
        answers = super().table(*arguments)
        self.record.note_table((self.folder / "answers.csv").read_text())
        return answers

    def draft(self, program):
        super().draft(program)
        self.record.note_draft("m.yaml")

    def written_model(self, night):
        config = super().written_model(night)
        if "short list" in self.habits:
            config["data"]["joins"].append({"files": "promoted.csv", "key": "video_id"})
            config["features"].append({"name": "campaign", "kind": "id"})
        if "added feature" in self.habits and night >= self.feature_night:
            config["features"].append({"name": "band", "expr": "floor(duration / 10)", "kind": "id"})
        if "automatic batch" in self.habits:
            del config["train"]["batch_size"]
        return config

    def promote(self, night, dice):
        """A side table that matches few rows, and whose length changes every day."""
        videos = self.exports.videos.loc[lambda v: v["born"] <= day_of(night), ["video_id"]]
        chosen = videos.sample(frac=dice.uniform(0.1, 0.25), random_state=night)
        write(self.folder / "promoted.csv", chosen.assign(campaign=chosen.index % 3))


def live_night(night, team, dice):
    record = team.record
    if "short list" in team.habits:
        team.promote(night, dice)
    record.has_sound_input = team.story.is_sound(night)
    team.prepare(night)
    version = team.version()
    if not (done := team.train(night)):
        return
    record.is_published = not done.returncode and team.version() > version  # a refused night may still publish a removal
    record.note_versions("served")
    record.note_run("followed" if "followed" in team.story else "runs/current")
    team.is_stuck = not team.version()
    rows = questions.tomorrow(team, night)
    counts = ["--keep", "video_views,video_likes,user_clicks"] * team.has_counters
    record.note("true AUC", questions.aucs(rows, team.table("predict", "served", rows[questions.INPUTS], *counts)))
    if "feed" in team.story:
        team.table("recommend", "served", rows[["user_id", "time"]][:questions.N_LISTS])


def scenario(seed, folder):
    return RecordedTeam(seed, folder), {f"night {n}": functools.partial(live_night, n) for n in range(1, stories.NIGHTS + 1)}

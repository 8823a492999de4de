"""Writes a world's log as an untidy pipeline would: `log`, `test.csv`, `videos.csv` and perhaps `likes`."""

import numpy as np
import pandas as pd
from world import DAY

FIRST_DAYS, WINDOW = 3, 4
LIKE_DELAYS = (0.6, 0.25, 0.15)  # the shares that arrive after 0, 1 and 2 days
LIKE_WAIT = 600
NEW_COLUMNS = {"new-task": "share", "new-column": "network"}


def day_of(night):
    """The day that has just ended, and is this night's test. Days count from 0, and nights from 1."""
    return FIRST_DAYS + night - 1


def write(path, rows):
    """Leaves an unchanged file alone."""
    path.parent.mkdir(exist_ok=True)
    text = rows.to_csv(index=False)
    if not path.exists() or path.read_text() != text:
        path.write_text(text)


class Exports:
    def __init__(self, world, story, folder):
        self.story, self.folder, self.videos = story, folder, world.videos
        self.days = {kind: day_of(night) for kind, night in story.nights.items()}
        # A new column is logged two days before the model uses it.
        self.young_columns = {column: self.days[kind] - 2 for kind, column in NEW_COLUMNS.items() if kind in story}
        self.rows = self.as_recorded(world.rows, np.random.default_rng([story.seed, 2]))
        self.history = self.present = self.test = None  # the rows of all nights, and of tonight's files
        self.written = {}

    def as_recorded(self, rows, rng):
        def few(n):
            return rng.random(len(rows)) < n * (rows["day"].max() + 1) / len(rows)

        rows = rows.assign(arrives=rows["day"], has_wrong_clock=False, like_delay=0)
        if "late-rows" in self.story:
            rows["arrives"] += few(15) * rng.integers(1, 3, len(rows))
        if "wrong-clocks" in self.story:
            shift = few(3) * rng.choice([-9, -3, 3, 9], len(rows)) * 3600
            shift += few(0.5) * rng.choice([-30, 10], len(rows)) * 365 * DAY
            rows = rows.assign(time=rows["time"] + shift, has_wrong_clock=shift != 0)
        rows["is_placeholder"] = few(2) & ("placeholders" in self.story)
        rows["is_fraud"] = few(6) & (rows["like"] == 0) & (rows["arrives"] < self.days.get("corrected-labels", 0) - 1)
        delay = rng.choice(len(LIKE_DELAYS), len(rows), p=LIKE_DELAYS)
        if "late-labels" in self.story:
            rows["like_delay"] = delay
        if "late-positives" in self.story:
            is_late = (rows["like"] == 1) & (delay == 2)
            own = rows[is_late].assign(arrives=lambda r: r["arrives"] + 1, watch=np.nan, share=np.nan, click=np.nan,
                                       is_placeholder=False)
            if "funnel" in self.story:
                own["click"] = 1
            rows = pd.concat([rows.assign(like=rows["like"] * ~is_late), own], ignore_index=True)
        return rows

    def unit(self, night):
        return 1000 if self.story.has_begun("other-unit", night) else 1

    def broken_days(self, kind, night):
        first = self.days.get(kind)
        return range(first, first + 1 + (kind == "lost-likes")) if self.story.breaks(kind, night) else ()

    def as_logged(self, night):
        today = day_of(night)
        rows = self.rows[self.rows["arrives"] <= today].copy()
        rows["like"] *= rows["day"] + rows["like_delay"] <= today
        rows["length"] = rows["duration"]  # in the unit of the watch time
        rows[["watch", "length"]] *= self.unit(night)
        rows.loc[rows["is_placeholder"], "watch"] = 2147483647
        if self.story.has_begun("corrected-labels", night):
            rows.loc[rows["is_fraud"], "click"] = 0
        for kind, label in (("lost-clicks", "click"), ("lost-likes", "like"), ("inverted-clicks", "click")):
            if days := self.broken_days(kind, night):
                rows.loc[rows["arrives"].isin(days), label] = 1 - rows[label] if kind == "inverted-clicks" else 0
        for column, first in self.young_columns.items():
            rows.loc[rows["arrives"] < first, column] = np.nan
        return rows

    def columns(self, day):
        names = ["time", "user_id", "video_id", "duration", "click", "watch"]
        names += ["length"] * ("completion" in self.story and "draft" not in self.story)
        names += ["like"] * ("event-log" not in self.story) + ["share"] * ("new-task-with-history" in self.story)
        names += ["network"] * (day < self.days.get("retired-column", 0))
        return names + [column for column, first in self.young_columns.items() if day >= first]

    def lacks(self, column):
        return "export" not in self.story.of("arrival") and self.present["arrives"].min() < self.young_columns[column]

    def day_files(self, night):
        """Spark gives a file another name whenever it writes it again."""
        story, parts = self.story, {}
        for day, rows in self.present.groupby("arrives"):
            is_doubled = story.has_begun("doubled-day", night) and day == self.days["doubled-day"] - 1
            name = f"{day:03}" + "-repaired" * int(is_doubled and not story.breaks("doubled-day", night))
            if story.has_begun("compaction", night) and day < self.days["compaction"] - 1:
                name = "000-compacted"
            if story.has_begun("renamed-files", night) and day < self.days["renamed-files"]:
                name += "-moved"
            copies = 2 if is_doubled and story.breaks("doubled-day", night) else 1
            parts.setdefault(name, []).extend([rows[self.columns(day)]] * copies)
        return {self.folder / f"log/{name}.csv": pd.concat(days) for name, days in parts.items()}

    def video_table(self, night):
        videos = self.videos.loc[self.videos["born"] <= day_of(night), ["video_id", "topic"]]
        if self.story.breaks("blank-table", night):
            videos = videos.assign(topic=np.nan)
        return videos[: len(videos) * 6 // 10] if self.story.breaks("cut-table", night) else videos

    def write_days(self, files):
        """Writes the files whose rows have changed, and deletes those that are not named."""
        for path in self.written.keys() - files.keys():
            path.unlink()
        for path, rows in files.items():
            if not rows.equals(self.written.get(path)):
                write(path, rows)
        self.written = files

    def like_files(self, rows):
        """A line without ids tells how far the event log has come."""
        files = {}
        for day, part in rows.groupby("arrives"):
            likes = part.loc[part["like"] == 1, ["time", "user_id", "video_id"]]
            likes = likes.assign(time=likes["time"] + likes.index % LIKE_WAIT)
            own_day = part.loc[~part["has_wrong_clock"] & (part["day"] == day), "time"]
            beats = pd.DataFrame({"time": [own_day.min() - 1, own_day.max() + LIKE_WAIT + 1]})
            files[self.folder / f"likes/{day:03}.csv"] = pd.concat([beats[:1], likes, beats[1:]], ignore_index=True)
        return files

    def export(self, night, first_unlearnt):
        """With only the new file, the team keeps a day's file until a published model has it."""
        today, arrival, rows = day_of(night), self.story.of("arrival"), self.as_logged(night)
        is_test = (rows["arrives"] == today) & ("followed" not in self.story)
        self.history, self.test = rows[~is_test], rows[is_test]
        first = {"folder": 0, "event-log": 0, "new-file": first_unlearnt}.get(arrival, today - WINDOW)
        self.present = self.history[self.history["day" if "export" in arrival else "arrives"] >= first]
        if "export" in arrival:
            files = {self.folder / "log/export.csv": self.present.sort_values("time", kind="stable")[self.columns(today)]}
        else:
            files = self.day_files(night)
        newest = self.folder / "test.csv" if self.story.begins("error-page", night) else max(files)
        files[self.folder / "test.csv"] = self.test[self.columns(today)]
        files[self.folder / "videos.csv"] = self.video_table(night)
        self.write_days(files | (self.like_files(rows) if arrival == "event-log" else {}))
        if self.story.breaks("error-page", night):
            newest.write_text("<html>\n<h1>503 Service Unavailable</h1>\n</html>\n")
            self.written[newest] = None
